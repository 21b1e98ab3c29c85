// A share consumer with Apache Kafka's Java client; see workers.js.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Worker {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", args[0], "group.id", args[1], "share.acknowledgement.mode", "explicit");
        var input = new Scanner(System.in);
        var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("jobs"));
        while (true) {
            for (var record : consumer.poll(Duration.ofMillis(200))) {
                int count = record.deliveryCount().orElseThrow();
                System.out.println(record.value() + " " + count + " " + record.offset());
                var actions = record.value().split(",");
                var action = actions[Math.min(count, actions.length - 1)];
                if (action.equals("hold")) input.nextLine();
                consumer.acknowledge(record, AcknowledgeType.valueOf(action.replace("hold", "accept").toUpperCase()));
            }
            // The timeout is short, because by default commitSync waits a minute for a broker that was killed.
            consumer.commitSync(Duration.ofSeconds(3));
        }
    }
}
