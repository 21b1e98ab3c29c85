package shop;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;

/** The application under test, which collects the orders that it receives. */
@SpringBootApplication
class Shop {
    final BlockingQueue<String> received = new LinkedBlockingQueue<>();

    @KafkaListener(topics = "${shop.topic}", groupId = "billing")
    void receive(String order) {
        received.add(order);
    }
}
