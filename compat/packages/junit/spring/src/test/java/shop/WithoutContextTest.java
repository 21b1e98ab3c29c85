package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import odradek.junit.Broker;
import odradek.junit.Odradek;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;

@Odradek(count = 2, adminTimeout = 60, bootstrapServersProperty = "shop.brokers")
class WithoutContextTest {
    @BeforeAll
    static void prepare(EmbeddedKafkaBroker kafka, Broker broker) {
        kafka.addTopics("orders");
        broker.produce("orders", "paid");
    }

    @Test
    void aClassThatTakesAnEmbeddedKafkaBrokerKeepsItsData(EmbeddedKafkaBroker kafka, Broker broker) {
        assertEquals(2, kafka.getBrokersAsString().split(",").length);
        assertEquals(kafka.getBrokersAsString(), System.getProperty("shop.brokers"));
        assertEquals(1, broker.messages("orders").size());
    }
}
