package odradek.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Runs {@code odradek --owned}, which ends when its standard input closes, and so also when this JVM is killed. */
final class OwnedProcess {
    private static final int START_SECONDS = 120;
    /** The broker limits its own stop to 35 seconds. */
    private static final int STOP_SECONDS = 45;
    private static final File SETSID = new File("/usr/bin/setsid");
    private static final String IF_IT_CANNOT_RUN =
            ". If ODRADEK_BIN is set, check it. On a Linux without glibc, such as Alpine, " + Executable.USE_NODE + ".";

    private final Process process;
    /** The line of JSON in which the broker has printed its addresses. */
    final Json ready;
    /**
     * Lets one test at a time use this broker, because the preparation of a test would remove the faults and records of a
     * parallel test. Spring tests of different classes can share a broker.
     */
    final Semaphore runningTest = new Semaphore(1);
    /** Those of the running test. */
    volatile IdleServices idle = IdleServices.NONE;
    volatile boolean isStopped;

    OwnedProcess(List<String> flags) {
        var command = new ArrayList<>(List.of(Executable.path(), "start", "--owned"));
        if (flags.stream().noneMatch(flag -> flag.startsWith("--controls"))) command.add("--controls=0");
        if (flags.stream().noneMatch(flag -> flag.startsWith("--log-level"))) command.add("--log-level=error");
        if (flags.stream().noneMatch(flag -> flag.matches("--port.*|(--set=)?listeners=.*"))) command.add("--port=0");
        command.addAll(flags);
        // In its own session the broker outlives a SIGKILL to the process group, and can delete its data.
        if (SETSID.canExecute()) command.add(0, SETSID.getPath());
        var builder = new ProcessBuilder(command).redirectErrorStream(true);
        // The broker would read KAFKA_* and ODRADEK_* as its settings, but they are meant for other programs.
        builder.environment().keySet().removeIf(name -> name.startsWith("KAFKA_") || name.startsWith("ODRADEK_"));
        try {
            process = builder.start();
        } catch (IOException error) {
            throw new OdradekException(error.getMessage() + IF_IT_CANNOT_RUN, error);
        }
        var line = new CompletableFuture<String>();
        var reader = new Thread(() -> readOutput(line), "odradek log");
        reader.setDaemon(true);
        reader.start();
        try {
            ready = Json.parse(line.get(START_SECONDS, TimeUnit.SECONDS));
        } catch (ExecutionException error) {
            stop();
            throw new OdradekException(error.getCause().getMessage());
        } catch (TimeoutException | InterruptedException error) {
            if (error instanceof InterruptedException) Thread.currentThread().interrupt();
            process.destroy();
            throw new OdradekException("the broker has not become ready; the limit is " + START_SECONDS + " s", error);
        }
    }

    /** Completes {@code ready} with the line of JSON, or else with what the broker has printed. Copies the log to stderr. */
    private void readOutput(CompletableFuture<String> ready) {
        var log = new StringBuilder();
        try (var output = process.inputReader(UTF_8)) {
            for (String line; (line = output.readLine()) != null; ) {
                if (line.startsWith("{\"bootstrap\":") && ready.complete(line)) continue;
                if (!ready.isDone()) log.append(line).append('\n');
                System.err.println(line);
            }
        } catch (IOException error) {
            log.append(error);
        }
        if (log.isEmpty()) log.append("the broker has ended with code ").append(process.onExit().join().exitValue());
        var message = log.toString().strip();
        if (message.startsWith("setsid:")) message += IF_IT_CANNOT_RUN;
        if (message.contains("libatomic.so")) message += ". Install the package libatomic1, or libatomic on Fedora and RHEL.";
        ready.completeExceptionally(new OdradekException(message));
    }

    void stop() {
        isStopped = true;
        try {
            process.getOutputStream().close();
            if (!process.waitFor(STOP_SECONDS, TimeUnit.SECONDS)) process.destroyForcibly().waitFor();
        } catch (IOException error) {
            process.destroy();
        } catch (InterruptedException error) {
            // The broker has been told to stop, and needs no further attention.
            Thread.currentThread().interrupt();
        }
    }
}
