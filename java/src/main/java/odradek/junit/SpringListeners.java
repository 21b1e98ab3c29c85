package odradek.junit;

import org.springframework.test.annotation.DirtiesContext.HierarchyMode;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.support.AbstractTestExecutionListener;
import org.springframework.test.context.support.DependencyInjectionTestExecutionListener;
import org.springframework.test.context.support.DirtiesContextTestExecutionListener;

/**
 * JUnit orders Spring's extension and ours as the annotations are written. These listeners make that order irrelevant.
 * Spring finds them in META-INF/spring.factories, and calls them in reverse order after a test.
 */
final class SpringListeners {
    /** The test of this thread, if it has the annotation. Spring also calls the listeners in projects that lack JUnit 5. */
    static final ThreadLocal<RunningTest> TEST = new ThreadLocal<>();

    private SpringListeners() {}

    /** Ends a test before Spring resets the mocks that a busy service uses, or closes the context. */
    static final class Innermost extends AbstractTestExecutionListener {
        @Override
        public void beforeTestMethod(TestContext context) throws InterruptedException {
            var test = TEST.get();
            if (test != null) OdradekExtension.followNewContext(test);
        }

        @Override
        public void afterTestMethod(TestContext context) {
            var test = TEST.get();
            if (test != null) test.end();
        }
    }

    /** Does what {@code @DirtiesContext} does, after a test that has left a service unusable. */
    static final class Replacing extends AbstractTestExecutionListener {
        @Override
        public int getOrder() {
            return new DirtiesContextTestExecutionListener().getOrder();
        }

        @Override
        public void afterTestMethod(TestContext context) {
            var test = TEST.get();
            TEST.remove();
            if (test == null || !test.needsNewServices || test.context.getRequiredTestInstance() != context.getTestInstance()) return;
            context.markApplicationContextDirty(HierarchyMode.EXHAUSTIVE);
            context.setAttribute(DependencyInjectionTestExecutionListener.REINJECT_DEPENDENCIES_ATTRIBUTE, true);
        }
    }
}
