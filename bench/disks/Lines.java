// Sends each line KEY:VALUE of its input with Apache Kafka's producer at its defaults, and exits with 1 if a send fails:
//   java -cp JARS Lines.java BOOTSTRAP TOPIC
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class Lines {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0]);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
                String[] parts = line.split(":", 2);
                producer.send(new ProducerRecord<>(args[1], parts[0], parts[1]), (done, error) -> {
                    if (error == null) return;
                    error.printStackTrace();
                    Runtime.getRuntime().halt(1);
                });
            });
        }
    }
}
