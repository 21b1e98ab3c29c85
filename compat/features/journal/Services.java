// Services on Apache Kafka's Java client; see application.js.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

public record Services(String id, String bootstrap, String group, String clientId, String from, String to) {
    public static void main(String[] args) {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "off");
        for (var input = new Scanner(System.in); input.hasNextLine();) {
            String[] words = input.nextLine().split(" ");
            new Thread(new Services(words[0], words[2], words[3], words[4], words[5], words[6])::run).start();
        }
        System.exit(0);
    }

    void say(String event, int partition, long offset, String key) {
        System.out.println(id + " " + event + " " + partition + " " + offset + " " + key);
    }

    void run() {
        var config = new Properties();
        config.put("bootstrap.servers", bootstrap);
        if (!clientId.equals("-")) config.put("client.id", clientId);
        String user = System.getenv("SCRAM_USER");
        if (user != null) {
            config.put("security.protocol", "SASL_PLAINTEXT");
            config.put("sasl.mechanism", "SCRAM-SHA-256");
            config.put("sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required username=%s password=%s;".formatted(user, user));
        }
        var producer = to.equals("-") ? null : new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        config.put("group.id", group);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(from));
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    say("read", record.partition(), record.offset(), record.key());
                    if (producer == null || record.value().length() < 2) continue;
                    var sent = producer.send(new ProducerRecord<>(to, record.key(), record.value().substring(1))).get();
                    say("wrote", sent.partition(), sent.offset(), record.key());
                }
            }
        } catch (Exception error) {
            System.out.println(id + " error " + error);
        }
    }
}
