package billing;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;

/** The service of services.js at Spring's defaults. */
@SpringBootApplication
public class SpringBilling {
    private final KafkaTemplate<String, String> kafka;

    SpringBilling(KafkaTemplate<String, String> kafka) {
        this.kafka = kafka;
    }

    public static void main(String[] args) {
        SpringApplication.run(SpringBilling.class, "--spring.kafka.bootstrap-servers=" + args[1]);
    }

    @KafkaListener(topics = "orders", groupId = "billing")
    void bill(String order) throws Exception {
        Thread.sleep(300);
        if (order.equals("broken")) throw new IllegalStateException("the handler has failed");
        if (!order.equals("cancelled")) kafka.send("invoices", order).get();
    }
}
