import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Reads a partition from offset 0, whose record is gone. Prints the offset of the first record that it gets, or
 * `out of range`.
 *
 * <pre>Reader BOOTSTRAP TOPIC earliest|latest|none</pre>
 */
public class Reader {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "auto.offset.reset", args[2]);
        var partition = new TopicPartition(args[1], 0);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            for (;;) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    System.out.println(record.offset());
                    return;
                }
            }
        } catch (OffsetOutOfRangeException error) {
            System.out.println("out of range");
        }
    }
}
