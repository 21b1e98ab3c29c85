import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Runs the tests that the arguments of run.sh choose, and stores the results and the log of each. */
public final class Suite {
    static final Path FOLDER = Path.of(System.getProperty("suite"));
    static final ObjectMapper JSON = new ObjectMapper();
    /** Many tests race with the cluster, or measure rates. After a failure they run again at the end, one at a time. */
    private static final int ATTEMPTS = setting("ATTEMPTS", 3);
    private static final int JOBS_PER_HOST = 4;
    private static final int BATCH_SIZE = 45;
    public static boolean onApache;

    private final boolean resumes;
    private final NotPassing listed;
    private final Report report;
    private final Map<TestMethod, List<Result>> results = new ConcurrentHashMap<>();

    private Suite(boolean resumes) throws IOException {
        this.resumes = resumes;
        listed = new NotPassing(onApache ? List.of() : Files.readAllLines(FOLDER.resolve("not-passing.txt")));
        report = new Report(listed);
    }

    public static void main(String[] arguments) {
        List<String> selectors = new ArrayList<>(List.of(arguments));
        onApache = selectors.remove("--apache");
        boolean resumes = selectors.remove("--resume");
        int status = 2;
        try {
            status = new Suite(resumes).run(selectors) ? 0 : 1;
        } catch (IllegalArgumentException error) {
            System.err.println(error.getMessage());
        } catch (Throwable error) {
            error.printStackTrace();
        }
        // Failed tests leave threads behind.
        Runtime.getRuntime().halt(status);
    }

    private static int setting(String name, int otherwise) {
        return System.getenv(name) == null ? otherwise : Integer.parseInt(System.getenv(name));
    }

    private boolean run(List<String> selectors) throws Exception {
        Set<TestMethod> chosen = new LinkedHashSet<>();
        for (String selector : selectors.isEmpty() ? List.of("*") : selectors) {
            List<TestMethod> tests = TestMethod.find(selector);
            if (tests.isEmpty()) throw new IllegalArgumentException("No test with a cluster matches " + selector + ".");
            chosen.addAll(tests);
        }
        Isolation.install();
        for (TestMethod test : chosen) results.put(test, earlierResults(test));
        chosen.removeIf(test -> reportIfSettled(test, 0));
        // The brokers of Apache Kafka in one JVM share their metrics.
        int jobs = Math.min(batchesOf(chosen).size(), setting("JOBS", onApache ? 1 : 8));
        List<Host> hosts = Stream.generate(Host::new).limit((jobs - 1) / JOBS_PER_HOST + 1).toList();
        for (int attempt = 1; !chosen.isEmpty(); attempt++) {
            chosen.removeAll(runAll(batchesOf(chosen), attempt, attempt == 1 ? jobs : 1, hosts));
        }
        boolean areHostsSound = true;
        for (Host host : hosts) areHostsSound &= host.close();
        return report.finish(selectors.isEmpty()) && areHostsSound;
    }

    /** Returns the tests that need no further attempt. */
    private Set<TestMethod> runAll(List<List<TestMethod>> batches, int attempt, int jobs, List<Host> hosts) throws Exception {
        Set<TestMethod> settled = ConcurrentHashMap.newKeySet();
        AtomicInteger threads = new AtomicInteger();
        ThreadLocal<Host> host = ThreadLocal.withInitial(() -> hosts.get(threads.getAndIncrement() % hosts.size()));
        List<Callable<Void>> tasks = batches.stream().<Callable<Void>>map(tests -> () -> {
            for (TestMethod test : tests) {
                runOne(test, attempt, host.get());
                if (reportIfSettled(test, attempt)) settled.add(test);
            }
            return null;
        }).toList();
        for (Future<Void> task : Executors.newFixedThreadPool(jobs).invokeAll(tasks)) task.get();
        return settled;
    }

    /** The tests of a batch run in turn. Some small classes keep state in static fields, so only large ones are split. */
    private static List<List<TestMethod>> batchesOf(Set<TestMethod> tests) {
        List<List<TestMethod>> batches = new ArrayList<>();
        List<TestMethod> batch = null;
        for (TestMethod test : tests) {
            if (batch == null || batch.get(0).type() != test.type() || batch.size() == BATCH_SIZE) {
                batch = new ArrayList<>();
                batches.add(batch);
            }
            batch.add(test);
        }
        // The longest come first, so that no job is idle at the end.
        batches.sort(Comparator.comparing(one -> -one.size()));
        return batches;
    }

    /** Keeps the expected results of earlier attempts. */
    private void runOne(TestMethod test, int attempt, Host host) throws Exception {
        Map<String, Result> expected = results.get(test).stream().filter(result -> !report.isUnexpected(result))
            .collect(Collectors.toMap(Result::name, result -> result));
        Files.createDirectories(fileOf(test, "log").getParent());
        results.put(test, new TestRun(test, attempt, host, fileOf(test, "log")).run().stream()
            .map(result -> expected.getOrDefault(result.name(), result)).toList());
        JSON.writeValue(fileOf(test, "json").toFile(), results.get(test));
    }

    private List<Result> earlierResults(TestMethod test) throws IOException {
        if (listed.excludes(test)) return List.of(new Result(test.name(), Result.Status.DISABLED, "", 1));
        File stored = fileOf(test, "json").toFile();
        return resumes && stored.exists() ? List.of(JSON.readValue(stored, Result[].class)) : List.of();
    }

    private boolean reportIfSettled(TestMethod test, int attempts) {
        List<Result> all = results.get(test);
        List<Result> unexpected = all.stream().filter(report::isUnexpected).toList();
        // A listed case that has passed gets no second chance to fail.
        boolean mayRepeat = attempts == 0
            || attempts < ATTEMPTS && unexpected.stream().allMatch(result -> result.status() == Result.Status.FAILED);
        if (all.isEmpty() || !unexpected.isEmpty() && mayRepeat) return false;
        for (Result result : all) report.add(test, result, fileOf(test, "log"));
        return true;
    }

    private static Path fileOf(TestMethod test, String extension) {
        String file = test.method().getName() + "." + extension;
        return FOLDER.resolve(Path.of("target", onApache ? "apache" : "odradek", test.className(), file));
    }
}
