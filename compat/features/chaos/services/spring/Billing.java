package billing;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.json.JsonParserFactory;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;

/** A billing service on Spring Kafka. It writes an invoice or a dead letter for each order. */
@SpringBootApplication(proxyBeanMethods = false)
public class Billing {
    private static final Logger LOG = LoggerFactory.getLogger(Billing.class);
    private final KafkaTemplate<String, String> template;

    Billing(KafkaTemplate<String, String> template) {
        this.template = template;
    }

    @KafkaListener(topics = "orders", groupId = "billing")
    void placed(ConsumerRecord<String, String> record) {
        var order = JsonParserFactory.getJsonParser().parseMap(record.value());
        LOG.info("received order {}", order.get("id"));
        var topic = ((Number) order.get("cents")).intValue() > 0 ? "invoices" : "orders.DLT";
        settle(topic, record, order.get("id"));
    }

    private void settle(String topic, ConsumerRecord<String, String> record, Object id) {
        template.send(topic, record.key(), record.value()).join();
        LOG.info("settled order {}", id);
    }

    public static void main(String[] args) {
        SpringApplication.run(Billing.class, args);
    }
}
