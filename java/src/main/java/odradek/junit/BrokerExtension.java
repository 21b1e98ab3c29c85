package odradek.junit;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;

/**
 * Does for a broker of {@link Broker#start} what {@link Odradek#services} does. It does not close the broker, which
 * several classes can therefore share.
 *
 * <pre>
 * &#64;RegisterExtension
 * static final BrokerExtension eachTest = BrokerExtension.of(broker, "billing");
 * </pre>
 */
public final class BrokerExtension
        implements BeforeEachCallback, AfterTestExecutionCallback, AfterEachCallback, LifecycleMethodExecutionExceptionHandler {
    private final Broker broker;
    private final Steps steps;

    private BrokerExtension(Broker broker, Steps steps) {
        this.broker = broker;
        this.steps = steps;
    }

    /** The services are group ids. Without any, each test begins with a reset, unless {@link #withBetween} says otherwise. */
    public static BrokerExtension of(Broker broker, String... services) {
        return new BrokerExtension(broker, new Steps(List.of(services), Between.DEFAULT, null, null, IdleServices.NONE));
    }

    /** Returns an extension that begins each test with a clear, or with a reset. */
    public BrokerExtension withBetween(Between between) {
        return new BrokerExtension(broker, new Steps(steps.services(), between, steps.isStrict(), steps.quiet(), steps.idle()));
    }

    /** Returns an extension that fails a test which causes a warning that tests may affect each other. */
    public BrokerExtension strict() {
        return strict(true);
    }

    /** With false such a warning fails no test. The default is true if there are services. */
    public BrokerExtension strict(boolean isStrict) {
        return new BrokerExtension(broker, new Steps(steps.services(), steps.between(), isStrict, steps.quiet(), steps.idle()));
    }

    /** Returns an extension that ends a test when nothing has been written for this time. */
    public BrokerExtension withQuiet(Duration quiet) {
        return new BrokerExtension(broker, new Steps(steps.services(), steps.between(), steps.isStrict(), quiet, steps.idle()));
    }

    /** Returns an extension that asks this function as it would an {@link Idle} method. */
    public BrokerExtension withIdle(String service, Callable<Boolean> idle) {
        var all = steps.idle().with(service, idle);
        return new BrokerExtension(broker, new Steps(steps.services(), steps.between(), steps.isStrict(), steps.quiet(), all));
    }

    @Override
    public void beforeEach(ExtensionContext context) throws InterruptedException {
        var test = new RunningTest(broker, context);
        storeOf(context).put(RunningTest.class, test);
        test.begin(steps);
    }

    @Override
    public void afterTestExecution(ExtensionContext context) {
        storeOf(context).get(RunningTest.class, RunningTest.class).report();
    }

    @Override
    public void afterEach(ExtensionContext context) {
        var test = storeOf(context).remove(RunningTest.class, RunningTest.class);
        if (test != null) test.end();
    }

    @Override
    public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        RunningTest.reportSetUp(failure, broker);
        throw failure;
    }

    private ExtensionContext.Store storeOf(ExtensionContext context) {
        return context.getStore(ExtensionContext.Namespace.create(this));
    }
}
