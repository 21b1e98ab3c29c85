import java.io.FileReader;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes a record with each properties file, and prints "written" or the class of the error. Then prints id and HMAC of
 * a delegation token for the client of the last file.
 */
public class Login {
    public static void main(String[] files) throws Exception {
        Properties properties = null;
        for (String file : files) {
            properties = new Properties();
            properties.load(new FileReader(file));
            try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
                producer.send(new ProducerRecord<>("secure", "java")).get();
                System.out.println("written");
            } catch (ExecutionException failure) {
                System.out.println(failure.getCause().getClass().getSimpleName());
            }
        }
        try (Admin admin = Admin.create(properties)) {
            var token = admin.createDelegationToken().delegationToken().get();
            System.out.println(token.tokenInfo().tokenId() + " " + token.hmacAsBase64String());
        }
    }
}
