package shop;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.junit.jupiter.api.Assertions.*;

import java.util.Set;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.ContainerTestUtils;
import org.springframework.kafka.test.utils.KafkaTestUtils;
import org.springframework.test.annotation.DirtiesContext;

/** run.sh runs this class as it is, and again with only the name of the annotation and its import changed. */
@SpringBootTest
@DirtiesContext
@EmbeddedKafka(count = 1, ports = 0, controlledShutdown = true, adminTimeout = 60, topics = {"${shop.topic}", "invoices"},
        brokerProperties = "offsets.topic.num.partitions=1")
class EmbeddedTest {
    @Autowired EmbeddedKafkaBroker kafka;
    @Autowired KafkaTemplate<String, String> template;
    @Autowired KafkaListenerEndpointRegistry listeners;
    @Autowired Shop shop;

    Consumer<Integer, String> consumer(String group) {
        return new KafkaConsumer<>(KafkaTestUtils.consumerProps(group, "true", kafka));
    }

    @RepeatedTest(2)
    void theListenerReceivesAnOrder(RepetitionInfo repetition) throws Exception {
        for (var listener : listeners.getListenerContainers())
            ContainerTestUtils.waitForAssignment(listener, kafka.getPartitionsPerTopic());
        var order = "order " + repetition.getCurrentRepetition();
        template.send("orders", order);
        assertEquals(order, shop.received.poll(2, MINUTES));
    }

    @Test
    void theBeanDescribesTheBroker() {
        assertEquals(2, kafka.getPartitionsPerTopic());
        assertTrue(kafka.getTopics().containsAll(Set.of("orders", "invoices")));
        assertEquals(kafka.getBrokersAsString(), System.getProperty("spring.embedded.kafka.brokers"));
        assertEquals(kafka.getBrokersAsString(), System.getProperty("spring.kafka.bootstrap-servers"));
        assertEquals(kafka.getBrokersAsString(), KafkaTestUtils.producerProps(kafka).get("bootstrap.servers"));
    }

    @Test
    void aConsumerBeginsAtTheStartOrAtTheEnd() throws Exception {
        template.send("invoices", 1, null, "old").get();
        try (var early = consumer("early"); var late = consumer("late")) {
            kafka.consumeFromAnEmbeddedTopic(early, "invoices");
            assertEquals("old", KafkaTestUtils.getSingleRecord(early, "invoices").value());
            kafka.consumeFromAllEmbeddedTopics(late, true);
            late.assignment().forEach(late::position);
            template.send("invoices", 1, null, "new").get();
            assertEquals("new", KafkaTestUtils.getSingleRecord(late, "invoices").value());
            assertThrows(IllegalStateException.class, () -> kafka.consumeFromEmbeddedTopics(late, "unknown"));
        }
    }

    @Test
    void topicsAreAddedOnce() {
        kafka.addTopics("refunds");
        kafka.addTopics(new NewTopic("returns", 3, (short) 1));
        assertThrows(KafkaException.class, () -> kafka.addTopics("refunds"));
        assertThrows(IllegalArgumentException.class, () -> kafka.addTopics(new NewTopic("returns", 1, (short) 1)));
        var results = kafka.addTopicsWithResults("refunds", "gifts");
        assertInstanceOf(TopicExistsException.class, results.get("refunds").getCause());
        assertNull(results.getOrDefault("gifts", new Exception()));
        try (var consumer = consumer("added")) {
            kafka.consumeFromEmbeddedTopics(consumer, "refunds", "returns");
            assertEquals(5, consumer.assignment().size());
        }
    }
}
