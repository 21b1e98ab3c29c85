import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.NetworkException;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A producer that knows Produce up to v2 only. Apache Kafka 4 lists these versions, but closes the connection of a
 * client that uses them (KIP-896). System properties: kafka.version, and accepted: whether the broker takes the record.
 */
public class OldClient {
    private OldClient() {}

    public static void main(String[] wanted) {
        boolean accepted = Boolean.getBoolean("accepted");
        Runner.scenario("a record is " + (accepted ? "accepted" : "refused, by closing the connection"), () -> {
            if (accepted) Runner.assertEquals(0L, produce(), "offset");
            else Runner.assertEquals("The server disconnected before a response was received.",
                Runner.assertThrows(NetworkException.class, OldClient::produce).getMessage(), "message");
        });
        Runner.run("kafka-clients " + System.getProperty("kafka.version"), wanted);
    }

    /** Sends a record to a new topic, without retries, and returns its offset. */
    private static long produce() throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", Runner.BOOTSTRAP);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            return producer.send(new ProducerRecord<>(Runner.unique("old"), "value")).get().offset();
        }
    }
}
