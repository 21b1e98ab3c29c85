package shop;

import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;

/** The shop of ../suites.js at Spring's defaults. No listener awaits its write, so the commit may come first. */
@SpringBootApplication
class Shop {
    private final KafkaTemplate<String, String> kafka;

    Shop(KafkaTemplate<String, String> kafka) {
        this.kafka = kafka;
    }

    @KafkaListener(topics = "orders", groupId = "checking")
    void check(String order) {
        pass("checking", "accepted", order);
    }

    @KafkaListener(topics = "accepted", groupId = "billing")
    void bill(String order) {
        pass("billing", "invoices", order);
    }

    @KafkaListener(topics = "invoices", groupId = "shipping")
    void ship(String order) {
        pass("shipping", "parcels", order);
    }

    private void pass(String stage, String target, String order) {
        if (!stage.equals(System.getenv("FILTERING_STAGE")) || !order.startsWith("cancelled")) kafka.send(target, order);
    }
}
