import java.io.FileReader;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes a record with each properties file and reads it back. Prints "read", or the class of the error. Then does the
 * same with a delegation token of the last file's SCRAM user, and prints the id and the HMAC of the token.
 */
public class Login {
    private static final TopicPartition PARTITION = new TopicPartition("secure", 0);

    public static void main(String[] files) throws Exception {
        Properties properties = null;
        for (String file : files) {
            properties = new Properties();
            properties.load(new FileReader(file));
            System.out.println(writeAndRead(properties, file));
        }
        try (Admin admin = Admin.create(properties)) {
            var token = admin.createDelegationToken().delegationToken().get();
            String id = token.tokenInfo().tokenId();
            String module = "org.apache.kafka.common.security.scram.ScramLoginModule required tokenauth=\"true\"";
            properties.put("sasl.jaas.config", "%s username=\"%s\" password=\"%s\";".formatted(module, id, token.hmacAsBase64String()));
            // The broker knows the token a moment after the controller has answered.
            while (admin.describeDelegationToken().delegationTokens().get().stream().noneMatch(one -> one.tokenInfo().tokenId().equals(id)))
                Thread.sleep(10);
            System.out.println(writeAndRead(properties, id));
            System.out.println(id + " " + token.hmacAsBase64String());
        }
    }

    private static String writeAndRead(Properties properties, String value) throws Exception {
        long offset;
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
            offset = producer.send(new ProducerRecord<>(PARTITION.topic(), value)).get().offset();
        } catch (ExecutionException failure) {
            return failure.getCause().getClass().getSimpleName();
        }
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(PARTITION));
            consumer.seek(PARTITION, offset);
            String found = consumer.poll(Duration.ofMinutes(1)).iterator().next().value();
            return found.equals(value) ? "read" : "another record: " + found;
        }
    }
}
