import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Runs scenarios one after another, each with a time limit, and prints TAP, like lib/runner.js. */
final class Runner {
    static final String BOOTSTRAP = System.getenv("BOOTSTRAP_SERVERS");
    private static final long DEADLINE_MS = 60_000;
    private static final String RUN_ID = randomId();
    private static final Map<String, Body> SCENARIOS = new LinkedHashMap<>();
    private static int uniqueNames;

    interface Body {
        void run() throws Exception;
    }

    /** Thrown by a scenario that cannot run in this environment. */
    static final class Skip extends RuntimeException {
        Skip(String reason) {
            super(reason);
        }
    }

    private Runner() {}

    static void scenario(String name, Body body) {
        SCENARIOS.put(name, body);
    }

    /** Returns a name that no earlier run has used, so that a suite can be repeated against the same broker. */
    static synchronized String unique(String prefix) {
        return prefix + "-" + RUN_ID + "-" + ++uniqueNames;
    }

    static void eventually(String what, Callable<Boolean> probe) throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(30);
        while (!probe.call()) {
            if (System.nanoTime() > end) throw new AssertionError("not within 30 s: " + what);
            Thread.sleep(25);
        }
    }

    static void assertEquals(Object expected, Object actual, String what) {
        if (!expected.equals(actual)) {
            throw new AssertionError(what + "\nexpected: " + expected + "\nactual:   " + actual);
        }
    }

    /** Returns the error of the given type that the body throws, itself or as the cause of an ExecutionException. */
    static <T extends Throwable> T assertThrows(Class<T> type, Body body) throws Exception {
        try {
            body.run();
        } catch (Throwable error) {
            Throwable found = error instanceof ExecutionException ? error.getCause() : error;
            if (type.isInstance(found)) return type.cast(found);
            throw new AssertionError("expected " + type.getSimpleName(), error);
        }
        throw new AssertionError("expected " + type.getSimpleName() + ", but nothing was thrown");
    }

    /** Restarts the broker with its data. The signal is SIGTERM or SIGKILL. */
    static void restartBroker(String signal) throws Exception {
        String command = System.getenv("RESTART_COMMAND");
        if (command == null) throw new Skip("RESTART_COMMAND is not set, so this broker cannot be restarted");
        var builder = new ProcessBuilder("bash", "-c", command).inheritIO();
        builder.environment().put("SIGNAL", signal);
        assertEquals(0, builder.start().waitFor(), "exit code of RESTART_COMMAND");
    }

    /** Runs the scenarios whose name contains one of `wanted`, or all, and ends the process. */
    static void run(String suite, String[] wanted) {
        var selected = SCENARIOS.entrySet().stream()
            .filter(entry -> wanted.length == 0 || List.of(wanted).stream().anyMatch(entry.getKey()::contains))
            .toList();
        System.out.println("TAP version 14\n# " + suite + " against " + BOOTSTRAP + "\n1.." + selected.size());
        int passed = 0, failed = 0, skipped = 0;
        for (var entry : selected) {
            String label = (passed + failed + skipped + 1) + " - " + suite + ": " + entry.getKey();
            long started = System.nanoTime();
            Throwable error = failure(entry.getValue());
            String time = " # time=" + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - started) + "ms";
            if (error == null) {
                passed++;
                System.out.println("ok " + label + time);
            } else if (error instanceof Skip) {
                skipped++;
                System.out.println("ok " + label + " # SKIP " + error.getMessage());
            } else {
                failed++;
                System.out.println("not ok " + label + time);
                error.printStackTrace(System.out);
            }
        }
        System.out.println("# " + suite + ": " + passed + " passed, " + failed + " failed, " + skipped + " skipped");
        // A scenario that has exceeded its time limit may still be running.
        Runtime.getRuntime().halt(failed == 0 && !selected.isEmpty() ? 0 : 1);
    }

    private static Throwable failure(Body body) {
        var done = new CompletableFuture<Void>();
        var thread = new Thread(() -> {
            try {
                body.run();
                done.complete(null);
            } catch (Throwable error) {
                done.completeExceptionally(error);
            }
        });
        thread.start();
        try {
            done.get(DEADLINE_MS, TimeUnit.MILLISECONDS);
            return null;
        } catch (ExecutionException error) {
            return error.getCause();
        } catch (InterruptedException | TimeoutException error) {
            var late = new AssertionError("not finished after " + DEADLINE_MS + " ms; it is at:");
            late.setStackTrace(thread.getStackTrace());
            thread.interrupt();
            return late;
        }
    }

    private static String randomId() {
        byte[] bytes = new byte[3];
        new SecureRandom().nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }
}
