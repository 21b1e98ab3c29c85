// A member with Apache Kafka's Java client; see members.js. Its second argument is the value of group.protocol.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Member {
    static void report(String event, Collection<TopicPartition> partitions) {
        for (var one : partitions) System.out.println(event + " " + one.partition() + " " + System.currentTimeMillis());
    }

    public static void main(String[] args) throws Exception {
        Map<String, Object> config = new HashMap<>(Map.of(
            "bootstrap.servers", args[0], "group.id", "readers", "group.protocol", args[1], "auto.offset.reset", "earliest"));
        if (args[1].equals("classic")) config.put("heartbeat.interval.ms", 300);
        var input = new Thread(() -> new Scanner(System.in).hasNext());
        input.start();
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("events"), new ConsumerRebalanceListener() {
                public void onPartitionsAssigned(Collection<TopicPartition> partitions) { report("got", partitions); }
                public void onPartitionsRevoked(Collection<TopicPartition> partitions) { report("gave", partitions); }
            });
            while (input.isAlive()) {
                for (var record : consumer.poll(Duration.ofMillis(100))) System.out.println("read " + record.value());
            }
        }
    }
}
