package odradek.junit;

import static org.junit.platform.commons.support.AnnotationSupport.findAnnotation;
import static org.junit.platform.commons.support.AnnotationSupport.findRepeatableAnnotations;

import java.util.Arrays;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/** Starts the broker of a class, prepares it for each test, and passes it as a parameter. */
final class OdradekExtension
        implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback, ParameterResolver {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(Odradek.class);

    @Override
    public void beforeAll(ExtensionContext context) {
        if (!usesSpring(context)) brokerOf(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) throws InterruptedException {
        var broker = brokerOf(context);
        broker.runningTest.acquire();
        context.getStore(NAMESPACE).put(Semaphore.class, broker.runningTest);
        broker.recover();
        if (optionsOf(annotated(context)).reset() && !usesSpring(context)) broker.reset();
    }

    @Override
    public void afterEach(ExtensionContext context) {
        var runningTest = context.getStore(NAMESPACE).remove(Semaphore.class, Semaphore.class);
        if (runningTest != null) runningTest.release();
    }

    @Override
    public void afterAll(ExtensionContext context) {
        var broker = context.getStore(NAMESPACE).remove(context.getRequiredTestClass(), Broker.class);
        if (broker != null) broker.close();
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == Broker.class
                && !(usesSpring(context) && SpringSupport.resolves(parameter, context));
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return brokerOf(context);
    }

    private synchronized Broker brokerOf(ExtensionContext context) {
        if (usesSpring(context)) return SpringSupport.brokerOf(context);
        var owner = annotated(context);
        var store = owner.getStore(NAMESPACE);
        var broker = store.get(owner.getRequiredTestClass(), Broker.class);
        if (broker == null) {
            broker = Broker.start(Flags.of(optionsOf(owner), text -> text).toArray(String[]::new));
            store.put(owner.getRequiredTestClass(), broker);
        }
        return broker;
    }

    /** Returns the context of the annotated class, which is an enclosing class for the tests of a nested class. */
    private static ExtensionContext annotated(ExtensionContext context) {
        while (!(context.getElement().orElseThrow() instanceof Class<?>) || optionsOf(context) == null)
            context = context.getParent().orElseThrow();
        return context;
    }

    private static Odradek optionsOf(ExtensionContext context) {
        return findAnnotation(context.getElement(), Odradek.class).orElse(null);
    }

    /** Returns whether a test has Spring's extension. It compares class names, because a project may lack Spring. */
    private static boolean usesSpring(ExtensionContext context) {
        return findRepeatableAnnotations(context.getTestClass(), ExtendWith.class).stream()
                        .flatMap(extensions -> Arrays.stream(extensions.value()))
                        .anyMatch(type -> type.getName().endsWith(".junit.jupiter.SpringExtension"))
                || context.getParent().filter(OdradekExtension::usesSpring).isPresent();
    }
}
