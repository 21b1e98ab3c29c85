// An instance of a Kafka Streams application on the streams protocol, see streams-scenarios.js. It counts the words of
// the topic `words`, and writes and prints each new count as `WORD COUNT`. It ends with its standard input.
//   Counter BOOTSTRAP STATE_DIRECTORY REPLICATION_FACTOR ENDPOINT TRANSACTION_TIMEOUT_MS
import java.io.IOException;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

public class Counter {
    public static void main(String[] args) throws IOException {
        var config = new Properties();
        config.put("application.id", "counter");
        config.put("group.protocol", "streams");
        config.put("processing.guarantee", "exactly_once_v2");
        config.put("bootstrap.servers", args[0]);
        config.put("state.dir", args[1]);
        config.put("replication.factor", args[2]);
        config.put("application.server", args[3]);
        config.put("transaction.timeout.ms", args[4]);
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        config.put("statestore.cache.max.bytes", 0);
        config.put("commit.interval.ms", 300);
        config.put("reconnect.backoff.max.ms", 200);
        config.put("retry.backoff.max.ms", 200);

        var builder = new StreamsBuilder();
        builder.<String, String>stream("words")
            .groupBy((key, word) -> word)
            .count()
            .toStream()
            .mapValues((word, count) -> word + " " + count)
            .peek((word, line) -> System.out.println(line))
            .to("counts");
        try (var streams = new KafkaStreams(builder.build(), config)) {
            streams.setStateListener((state, former) -> {
                if (state == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
            });
            streams.start();
            System.in.readAllBytes();
        }
    }
}
