package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import odradek.junit.*;
import org.junit.jupiter.api.*;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.kafka.autoconfigure.KafkaAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** A service that commits each order when its invoice is in an outbox, which a relay reads every RELAY_MS. */
@SpringBootTest(classes = Outbox.Service.class)
@Odradek(topics = {"orders", "invoices"}, services = "billing", idleAtCommit = "shop")
@TestMethodOrder(MethodOrderer.MethodName.class)
class Outbox {
    @EnableScheduling
    @ImportAutoConfiguration(KafkaAutoConfiguration.class)
    static class Service {
        final Queue<String> outbox = new ConcurrentLinkedQueue<>();

        @Autowired
        KafkaTemplate<String, String> kafka;

        @KafkaListener(topics = "orders", groupId = "billing")
        void bill(String order) {
            outbox.add(order);
        }

        @Scheduled(fixedDelayString = "${RELAY_MS}")
        void relay() throws Exception {
            for (; !outbox.isEmpty(); outbox.remove()) kafka.send("invoices", outbox.peek()).get();
        }
    }

    @Autowired
    Service service;

    @Autowired
    Broker broker;

    volatile boolean isBroken;

    @Idle("billing")
    boolean isOutboxEmpty() {
        if (isBroken) throw new IllegalStateException("no such table");
        return service.outbox.isEmpty();
    }

    void bills(String order) {
        broker.produce("orders", NewRecord.of(order));
        broker.withTimeout(Duration.ofMinutes(1)).waitForIdle();
        assertEquals(List.of(order), broker.messages("invoices").stream().map(Message::value).toList());
    }

    @Test
    void test1() {
        bills("first");
    }

    @Test
    void test2() {
        broker.produce("orders", NewRecord.of("not awaited"));
    }

    @Test
    void test3() {
        bills("last");
    }

    @Test
    void test4() {
        isBroken = true;
    }
}
