package shop;

import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestContextManager;

/** Calls Spring's listeners, and with them those of the jar, as TestNG and JUnit 4 do. They must not throw. */
@ContextConfiguration(classes = OtherRunner.class)
class OtherRunner {
    public static void main(String[] args) throws Exception {
        var manager = new TestContextManager(OtherRunner.class);
        var test = new OtherRunner();
        var method = OtherRunner.class.getMethod("main", String[].class);
        manager.beforeTestMethod(test, method);
        manager.afterTestMethod(test, method, null);
    }
}
