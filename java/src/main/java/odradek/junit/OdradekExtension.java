package odradek.junit;

import static org.junit.platform.commons.support.AnnotationSupport.findAnnotation;
import static org.junit.platform.commons.support.AnnotationSupport.findRepeatableAnnotations;

import java.time.Duration;
import java.util.Arrays;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/** Starts the broker of a class, prepares it for each test, and passes it as a parameter. */
final class OdradekExtension implements BeforeAllCallback, BeforeEachCallback, AfterTestExecutionCallback, AfterEachCallback,
        AfterAllCallback, LifecycleMethodExecutionExceptionHandler, ParameterResolver {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(Odradek.class);

    @Override
    public void beforeAll(ExtensionContext context) {
        if (!usesSpring(context)) fixtureOf(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) throws InterruptedException {
        begin(fixtureOf(context), context);
    }

    /** Moves a test that has begun to its new broker, if {@code @DirtiesContext} has replaced the context since then. */
    static void followNewContext(RunningTest test) throws InterruptedException {
        if (test.hasEnded || !test.broker.isClosed()) return;
        test.end();
        begin(SpringSupport.fixtureOf(test.context), test.context);
    }

    private static void begin(Fixture fixture, ExtensionContext context) throws InterruptedException {
        var broker = fixture.broker;
        var test = new RunningTest(broker, context);
        context.getStore(NAMESPACE).put(RunningTest.class, test);
        if (usesSpring(context)) SpringListeners.TEST.set(test);
        // After EmbeddedKafkaBroker.destroy() the remaining tests run without a broker.
        if (broker.isClosed()) return;
        fixture.publishAddress();
        var annotation = fixture.options.annotation();
        var resets = !annotation.clear() && fixture.options.resets() && !usesSpring(context);
        var isStrict = annotation.strict().length == 0 ? null : Boolean.valueOf(annotation.strict()[0]);
        var idle = IdleServices.NONE;
        for (var service : fixture.idleAtCommit) idle = idle.with(service, () -> true);
        var hasIdle = !idle.withMethodsOf(context.getRequiredTestInstances().getAllInstances()).functions().isEmpty();
        if (!fixture.services.isEmpty() || annotation.between() != Between.DEFAULT || Boolean.TRUE.equals(isStrict) || hasIdle) {
            var between = annotation.between() == Between.DEFAULT && fixture.services.isEmpty() && !resets
                    ? Between.CLEAR : annotation.between();
            var quiet = annotation.quietMs() < 0 ? null : Duration.ofMillis(annotation.quietMs());
            test.begin(new Steps(fixture.services, between, isStrict, quiet, idle));
            return;
        }
        if (resets || annotation.clear()) broker.http.route("POST /test/claim").send();
        if (resets) broker.resetWithNodes();
        else broker.recover();
        if (annotation.clear()) broker.clear();
    }

    @Override
    public void afterTestExecution(ExtensionContext context) {
        context.getStore(NAMESPACE).get(RunningTest.class, RunningTest.class).report();
    }

    @Override
    public void afterEach(ExtensionContext context) {
        var test = context.getStore(NAMESPACE).remove(RunningTest.class, RunningTest.class);
        if (test != null) test.end();
    }

    @Override
    public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        try {
            RunningTest.reportSetUp(failure, fixtureOf(context).broker);
        } catch (IllegalStateException withoutContext) {
            // Spring could not load the context, so there is no broker to report on.
        }
        throw failure;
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
