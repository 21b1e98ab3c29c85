package shop;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.junit.jupiter.api.Assertions.assertEquals;

import odradek.junit.Odradek;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** The same tests run with both annotations, and run.sh prints their times. */
@SpringBootTest
abstract class ListenerTests {
    @Autowired KafkaTemplate<String, String> template;
    @Autowired Shop shop;

    @RepeatedTest(2)
    void theListenerReceivesAnOrder(RepetitionInfo repetition) throws Exception {
        var order = "order " + repetition.getCurrentRepetition();
        template.send("orders", order);
        assertEquals(order, shop.received.poll(2, MINUTES));
    }
}

@Odradek(topics = "orders", partitions = 2)
class WithOdradekTest extends ListenerTests {}

@EmbeddedKafka(topics = "orders", partitions = 2)
class WithEmbeddedKafkaTest extends ListenerTests {}
