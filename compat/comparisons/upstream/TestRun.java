import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.utils.Utils;
import org.junit.jupiter.api.extension.TestTemplateInvocationContext;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs the cases of one test through JUnit. All threads that the test starts inherit this object. */
public final class TestRun implements TestExecutionListener {
    private static final InheritableThreadLocal<TestRun> CURRENT = new InheritableThreadLocal<>();
    /** Replaces the time limits of the tests, which assume that they have the machine to themselves. */
    private static final long CASE_LIMIT_MS = 300_000;
    private static final Map<String, String> JUNIT_SETTINGS = Map.of(
        "junit.jupiter.params.displayname.default", "{displayName}.{argumentsWithNames}",
        "junit.jupiter.execution.timeout.mode", "disabled",
        "junit.jupiter.extensions.autodetection.enabled", "true");

    final Host host;
    final Path logFile;
    final PrintStream log;
    final Map<Object, Object> globals = new ConcurrentHashMap<>();
    final List<OdradekNode> nodes = new CopyOnWriteArrayList<>();
    volatile boolean isClosing;
    private final TestMethod test;
    private final int attempt;
    private final List<Result> results = new CopyOnWriteArrayList<>();
    private final List<Path> directories = new CopyOnWriteArrayList<>();
    private volatile long caseStartMs = System.currentTimeMillis();
    private volatile boolean hasStartedNode;
    private volatile String missing;
    private volatile String omitted;

    TestRun(TestMethod test, int attempt, Host host, Path logFile) throws IOException {
        this.test = test;
        this.attempt = attempt;
        this.host = host;
        this.logFile = logFile;
        if (attempt == 1) Files.deleteIfExists(logFile);
        log = new PrintStream(new FileOutputStream(logFile.toFile(), true), true);
    }

    public static TestRun current() {
        return CURRENT.get();
    }

    /** Leaves out the cases with combined nodes if the test also has cases with dedicated controllers. */
    public static Stream<TestTemplateInvocationContext> oneLayout(Stream<TestTemplateInvocationContext> cases) {
        var all = cases.toList();
        var dedicated = all.stream().filter(one -> one.getDisplayName(1).contains("Isolated")).toList();
        return (dedicated.isEmpty() ? all : dedicated).stream();
    }

    List<Result> run() throws Exception {
        Thread thread = new Thread(this::launch, test.name());
        thread.start();
        while (thread.isAlive() && System.currentTimeMillis() - caseStartMs < CASE_LIMIT_MS) thread.join(1000);
        List<Result> all = new ArrayList<>(results);
        if (thread.isAlive() || all.isEmpty()) {
            for (StackTraceElement frame : thread.getStackTrace()) log.println("\tat " + frame);
            all.add(new Result(test.name(), Result.Status.FAILED, "a case has not finished", attempt));
            thread.interrupt();
        }
        stopNodes();
        for (Path directory : directories) Utils.delete(directory.toFile());
        log.close();
        return all;
    }

    private void launch() {
        CURRENT.set(this);
        var request = LauncherDiscoveryRequestBuilder.request()
            .selectors(DiscoverySelectors.selectMethod(test.type(), test.method()))
            .configurationParameters(JUNIT_SETTINGS);
        LauncherFactory.create().execute(request.build(), this);
    }

    private boolean hasHaltedNode() {
        return nodes.stream().anyMatch(node -> node.call("hasHalted").asBoolean());
    }

    private void stopNodes() {
        for (OdradekNode node : nodes) node.discard();
        nodes.clear();
    }

    public void nodeStarts() {
        hasStartedNode = true;
        isClosing = false;
    }

    public void clusterCloses() {
        isClosing = true;
    }

    public void removeLater(Path directory) {
        directories.add(directory);
    }

    /** Notes that an assertion was left out. The case goes on, and fails at its end. */
    public void omit(String what) {
        omitted = what;
    }

    /** Returns an Error, which the retry loops of tests do not catch. The case fails even if it does catch it. */
    Error needs(String what) {
        if (missing == null) missing = what;
        return new Error("needs " + what);
    }

    @Override
    public void executionStarted(TestIdentifier id) {
        if (id.isTest()) log.println("=== " + id.getDisplayName() + ", attempt " + attempt);
    }

    @Override
    public void executionSkipped(TestIdentifier id, String reason) {
        finish(id, Result.Status.DISABLED, reason);
    }

    @Override
    public void executionFinished(TestIdentifier id, TestExecutionResult result) {
        Throwable error = result.getThrowable().orElse(null);
        if (error != null) error.printStackTrace(log);
        else if (!id.isTest()) return;

        if (missing != null) finish(id, Result.Status.FAILED, "needs " + missing);
        else if (result.getStatus() == TestExecutionResult.Status.ABORTED) finish(id, Result.Status.DISABLED, "" + error);
        else if (error != null) finish(id, Result.Status.FAILED, describe(error));
        else if (hasHaltedNode()) finish(id, Result.Status.FAILED, "a node has halted");
        else if (omitted != null) finish(id, Result.Status.FAILED, "passes but for its checks of " + omitted);
        else finish(id, hasStartedNode ? Result.Status.PASSED : Result.Status.NO_NODE, "");
    }

    private void finish(TestIdentifier id, Result.Status status, String message) {
        String segment = id.getUniqueIdObject().getLastSegment().getValue();
        String number = segment.startsWith("#") ? "[" + segment.substring(1) + "]" : "";
        results.add(new Result(test.name() + number, status, message.replaceAll("\\s+", " "), attempt));
        // Connect's classes may share a cluster among their cases, and need it to stop their workers.
        boolean keepsNodes = test.module() == KafkaModule.CONNECT;
        if (!keepsNodes) stopNodes();
        globals.remove(KeyPair.class);
        caseStartMs = System.currentTimeMillis();
        hasStartedNode &= keepsNodes;
        missing = null;
        omitted = null;
    }

    /** Begins with the lines of the test that have failed, the innermost first. */
    private static String describe(Throwable error) {
        String lines = Arrays.stream(error.getStackTrace())
            .filter(frame -> frame.getClassName().endsWith("Test"))
            .map(frame -> "line " + frame.getLineNumber()).distinct().collect(Collectors.joining(", "));
        Throwable cause = error;
        while (cause.getCause() != null) cause = cause.getCause();
        return lines + ": " + error + (error.toString().contains(cause.toString()) ? "" : ", caused by " + cause);
    }
}
