import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;

/** Kafka Streams in a process of its own, which is killed while it counts. */
final class StreamsScenario {
    private static final String LOG = "-Dorg.slf4j.simpleLogger.";
    private static final List<String> LINES = Collections.nCopies(100, "to be or not to be");

    private StreamsScenario() {}

    static void register() {
        Runner.scenario("streams: a word count with exactly_once_v2 is right after its process was killed",
            StreamsScenario::wordCount);
    }

    private static void wordCount() throws Exception {
        String from = Clients.newTopic("lines", 2);
        String to = Clients.newTopic("counts", 2);
        String id = Runner.unique("word-count");
        Path state = Files.createTempDirectory("odradek-streams-");
        Process process = start(id, state.toString(), from, to);
        try (var results = Clients.consumer(Map.of("isolation.level", "read_committed"))) {
            results.assign(List.of(new TopicPartition(to, 0), new TopicPartition(to, 1)));
            results.seekToBeginning(results.assignment());
            Map<String, Long> counts = new HashMap<>();
            Clients.produce(from, LINES);
            readCounts(results, counts, Map.of("to", 200L, "be", 200L, "or", 100L, "not", 100L));
            Clients.produce(from, LINES);
            process.destroyForcibly().waitFor();
            Clients.produce(from, LINES);
            process = start(id, state.toString(), from, to);
            readCounts(results, counts, Map.of("to", 600L, "be", 600L, "or", 300L, "not", 300L));
        } finally {
            process.destroyForcibly().waitFor();
            try (var files = Files.walk(state)) {
                files.sorted(Collections.reverseOrder()).map(Path::toFile).forEach(File::delete);
            }
        }
    }

    private static Process start(String... args) throws Exception {
        var command = new ProcessBuilder(ProcessHandle.current().info().command().orElseThrow(), "-Xmx256M",
            "-XX:TieredStopAtLevel=1", LOG + "defaultLogLevel=error",
            // It reports as errors that the state of the killed process has to be restored.
            LOG + "log.org.apache.kafka.streams.processor.internals.TaskManager=off",
            "-cp", System.getProperty("java.class.path"), "WordCount");
        command.command().addAll(List.of(args));
        return command.inheritIO().start();
    }

    /** Reads until all lines are counted. Each count must be higher than the one before: none is written twice. */
    private static void readCounts(
        KafkaConsumer<String, String> results, Map<String, Long> counts, Map<String, Long> expected
    ) throws Exception {
        Runner.eventually("all lines are counted", () -> {
            for (var record : results.poll(Clients.POLL)) {
                long count = Long.parseLong(record.value());
                Long before = counts.put(record.key(), count);
                Runner.assertEquals(true, before == null || before < count, "count after " + before + ": " + count);
            }
            return words(counts) >= words(expected);
        });
        Runner.assertEquals(expected, counts, "counts");
    }

    private static long words(Map<String, Long> counts) {
        return counts.values().stream().mapToLong(Long::longValue).sum();
    }
}
