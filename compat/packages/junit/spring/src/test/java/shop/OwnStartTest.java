package shop;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.springframework.boot.SpringApplication;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** Has no test context, and starts the application itself. run.sh also runs this class with the annotation swapped. */
@EmbeddedKafka(topics = "orders", brokerProperties = "offsets.topic.num.partitions=1")
class OwnStartTest {
    @Test
    @SuppressWarnings("unchecked")
    void theApplicationUsesTheBrokerOfTheTest(EmbeddedKafkaBroker kafka) throws Exception {
        // Checked first, since the application would otherwise write to a broker on localhost:9092.
        assertEquals(kafka.getBrokersAsString(), System.getProperty("spring.kafka.bootstrap-servers"));
        try (var application = SpringApplication.run(Shop.class)) {
            application.getBean(KafkaTemplate.class).send("orders", "paid");
            assertEquals("paid", application.getBean(Shop.class).received.poll(2, MINUTES));
        }
    }
}
