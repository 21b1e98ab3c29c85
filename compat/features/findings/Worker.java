// The worker on Apache Kafka's Java client; see main.js.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Worker {
    public static void main(String[] args) throws Exception {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "off");
        Map<String, Object> config = Map.of(
            "bootstrap.servers", args[0], "group.id", "workers", "auto.offset.reset", "earliest", "enable.auto.commit", false);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            work(consumer, Integer.parseInt(args[1]));
            System.out.println("waits");
            System.in.readAllBytes();
        }
    }

    static void work(Consumer<String, String> consumer, int left) {
        while (true)
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                if (record.value().equals("poison")) return;
                var partition = new TopicPartition(record.topic(), record.partition());
                consumer.commitSync(Map.of(partition, new OffsetAndMetadata(record.offset() + 1)));
                if (--left == 0) return;
            }
    }
}
