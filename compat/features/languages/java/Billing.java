package shop;

import java.util.concurrent.CountDownLatch;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.kafka.autoconfigure.KafkaAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.util.backoff.FixedBackOff;

/** The services of ../cases.js, on Spring Boot. */
@SpringBootConfiguration
@ImportAutoConfiguration(KafkaAutoConfiguration.class)
class Billing {
    private final KafkaTemplate<String, String> kafka;
    private final CountDownLatch closing = new CountDownLatch(1);
    private long flakyUntil;

    Billing(KafkaTemplate<String, String> kafka) {
        this.kafka = kafka;
    }

    static void configure(String commits) {
        if (commits.equals("each")) return;
        System.setProperty("spring.kafka.listener.ack-mode", commits.equals("never") ? "manual" : "time");
        System.setProperty("spring.kafka.listener.ack-time", "5s");
        System.setProperty("spring.kafka.listener.poll-timeout", "100ms");
        // With `latest`, Spring would commit the position that it begins at.
        System.setProperty("spring.kafka.consumer.auto-offset-reset", "earliest");
    }

    @Bean
    static DefaultErrorHandler retries() {
        return new DefaultErrorHandler(new FixedBackOff(300, 30));
    }

    @EventListener(ContextClosedEvent.class)
    void close() {
        closing.countDown();
    }

    @KafkaListener(topics = "invoices", groupId = "mailer", autoStartup = "#{'${RUNS:}'.contains('mailer')}")
    void mail(String invoice) throws InterruptedException {
        Thread.sleep(2000);
    }

    @KafkaListener(topics = "orders", groupId = "billing", autoStartup = "#{'${RUNS:billing}'.contains('billing')}")
    void bill(String order) throws Exception {
        Thread.sleep(300);
        if (order.equals("flaky") && flakyUntil == 0) flakyUntil = System.currentTimeMillis() + 5000;
        if (System.currentTimeMillis() < flakyUntil) throw new IllegalStateException("try again");
        if (!order.equals("cancelled")) kafka.send("invoices", order).get();
        // After an Exception, Spring would retry the record and then skip it.
        if (order.equals("poison")) throw new Error("the handler has failed");
        if (order.equals("dies")) closing.await();
    }
}
