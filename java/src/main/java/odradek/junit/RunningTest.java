package odradek.junit;

import java.time.Duration;
import java.util.Locale;
import java.util.function.Supplier;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.opentest4j.TestAbortedException;

/** One test's turn at a broker, from before its {@code @BeforeEach} methods until after its {@code @AfterEach} methods. */
final class RunningTest {
    final Broker broker;
    final ExtensionContext context;
    /** Whether a service cannot serve the next test. */
    boolean needsNewServices;
    boolean hasEnded;

    private Duration quiet;
    private boolean hasBegun;
    private boolean isReported;

    /** Waits until no other test uses the broker. */
    RunningTest(Broker broker, ExtensionContext context) throws InterruptedException {
        this.broker = broker;
        this.context = context;
        broker.process.runningTest.acquire();
    }

    /** Lets the broker prepare the test, and judge the services at its end. */
    void begin(Steps steps) {
        var method = context.getRequiredTestMethod().getName();
        var shown = context.getDisplayName();
        var title = context.getRequiredTestClass().getSimpleName() + "." + method + (shown.startsWith(method + "(") ? "" : " " + shown);
        // Without a limit, the broker gives a service more time for its first join.
        var timeoutMs = broker.timeout.equals(Broker.DEFAULT_TIMEOUT) ? null : broker.timeout.toMillis();
        var idle = steps.idle().withMethodsOf(context.getRequiredTestInstances().getAllInstances());
        idle.answering(broker.http, broker.http.route("POST /test/begin").with("title", title).with("timeoutMs", timeoutMs)
                .with("services", steps.services().isEmpty() ? null : String.join(",", steps.services()))
                .with("between", steps.between() == Between.DEFAULT ? null : steps.between().name().toLowerCase(Locale.ROOT))
                .with("strict", steps.isStrict()));
        broker.process.idle = idle;
        quiet = steps.quiet();
        hasBegun = true;
    }

    /** Adds the report to the test's failure, if it has failed and lacks the report. */
    void report() {
        if (isReported || !hasFailed()) return;
        isReported = true;
        attachReport(context.getExecutionException().orElseThrow(), broker, broker::report);
    }

    /** Throws if a service has crashed, or a strict test is in doubt. Only the first call has an effect. */
    void end() {
        if (hasEnded) return;
        hasEnded = true;
        try {
            report();
            if (hasBegun && !broker.isClosed()) judgeServices();
        } finally {
            broker.process.idle = IdleServices.NONE;
            broker.process.runningTest.release();
        }
    }

    private void judgeServices() {
        var result = broker.process.idle.answering(broker.http, broker.http.route("POST /test/end").with("failed", hasFailed())
                .with("quietMs", quiet == null ? null : quiet.toMillis()));
        needsNewServices = result.flag("needsRestart");
        var failure = result.text("failure");
        if (failure == null) return;
        var report = result.text("report");
        throw new AssertionError(isReported || report == null ? failure : failure + "\n\n" + report);
    }

    private boolean hasFailed() {
        return context.getExecutionException().filter(failure -> !(failure instanceof TestAbortedException)).isPresent();
    }

    /** Adds the report to the failure of a {@code @BeforeAll} method, if the broker has seen activity. */
    static void reportSetUp(Throwable failure, Broker broker) {
        attachReport(failure, broker, () -> broker.http.route("POST /test/summary").with("failed", true).send().text("report"));
    }

    /** A suppressed exception is part of the stack trace in every report, and leaves the failure's type and message alone. */
    private static void attachReport(Throwable failure, Broker broker, Supplier<String> text) {
        if (broker.isClosed() || failure instanceof TestAbortedException) return;
        OdradekException report;
        try {
            report = new OdradekException(text.get());
            if (report.getMessage() == null) return;
        } catch (OdradekException unreachable) {
            report = unreachable;
        }
        report.setStackTrace(new StackTraceElement[0]);
        failure.addSuppressed(report);
    }
}
