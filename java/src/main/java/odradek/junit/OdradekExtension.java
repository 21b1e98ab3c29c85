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
import org.opentest4j.TestAbortedException;

/** Starts the broker of a class, prepares it for each test, and passes it as a parameter. */
final class OdradekExtension
        implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback, ParameterResolver {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(Odradek.class);

    @Override
    public void beforeAll(ExtensionContext context) {
        if (!usesSpring(context)) fixtureOf(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) throws InterruptedException {
        var fixture = fixtureOf(context);
        var broker = fixture.broker;
        broker.runningTest.acquire();
        context.getStore(NAMESPACE).put(Semaphore.class, broker.runningTest);
        // After EmbeddedKafkaBroker.destroy() the remaining tests run without a broker.
        if (broker.isClosed) return;
        fixture.publishAddress();
        var clears = fixture.options.annotation().clear();
        if (!clears && fixture.options.resets() && !usesSpring(context)) broker.resetWithNodes();
        else broker.recover();
        if (clears) broker.clear();
    }

    @Override
    public void afterEach(ExtensionContext context) {
        var runningTest = context.getStore(NAMESPACE).remove(Semaphore.class, Semaphore.class);
        if (runningTest == null) return;
        try {
            context.getExecutionException().ifPresent(failure -> attachReport(failure, fixtureOf(context).broker));
        } finally {
            runningTest.release();
        }
    }

    /** A suppressed exception is part of the stack trace in every report, and leaves the failure's type and message alone. */
    private static void attachReport(Throwable failure, Broker broker) {
        if (broker.isClosed || failure instanceof TestAbortedException) return;
        OdradekException report;
        try {
            report = new OdradekException(broker.report());
        } catch (OdradekException unreachable) {
            report = unreachable;
        }
        report.setStackTrace(new StackTraceElement[0]);
        failure.addSuppressed(report);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        var fixture = context.getStore(NAMESPACE).remove(context.getRequiredTestClass(), Fixture.class);
        if (fixture != null) fixture.close();
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        var type = parameter.getParameter().getType();
        return (type == Broker.class || type.getName().equals(Options.EMBEDDED_KAFKA_BROKER))
                && !(usesSpring(context) && SpringSupport.resolves(parameter, context));
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        var fixture = fixtureOf(context);
        if (parameter.getParameter().getType() == Broker.class) return fixture.broker;
        if (fixture.embeddedKafka == null) throw new OdradekException("an EmbeddedKafkaBroker needs spring-kafka-test 3.1 or newer");
        return fixture.embeddedKafka;
    }

    private synchronized Fixture fixtureOf(ExtensionContext context) {
        if (usesSpring(context)) return SpringSupport.fixtureOf(context);
        var owner = annotated(context);
        var store = owner.getStore(NAMESPACE);
        var fixture = store.get(owner.getRequiredTestClass(), Fixture.class);
        if (fixture == null) {
            var options = Options.of(annotationOf(owner), owner.getRequiredTestClass());
            fixture = new Fixture(options, text -> text);
            store.put(owner.getRequiredTestClass(), fixture);
        }
        return fixture;
    }

    /** Returns the context of the annotated class, which is an enclosing class for the tests of a nested class. */
    private static ExtensionContext annotated(ExtensionContext context) {
        while (!(context.getElement().orElseThrow() instanceof Class<?>) || annotationOf(context) == null)
            context = context.getParent().orElseThrow();
        return context;
    }

    private static Odradek annotationOf(ExtensionContext context) {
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
