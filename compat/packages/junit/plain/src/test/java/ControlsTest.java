import static org.junit.jupiter.api.Assertions.*;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import odradek.junit.*;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

@Odradek(topics = "orders", partitions = 2, schemas = "orders-value=src/test/resources/order.avsc")
class ControlsTest {
    private final Broker broker;

    ControlsTest(Broker broker) {
        this.broker = broker.withTimeout(Duration.ofMinutes(1));
    }

    @RepeatedTest(4)
    @Execution(ExecutionMode.CONCURRENT)
    void eachTestBeginsWithoutRecordsAndFaults() {
        assertEquals(List.of(), broker.faults());
        assertEquals(List.of(new Broker.Offset("orders", 0, 0)), broker.produce("orders", "paid"));
        broker.inject(Fault.disconnect("Heartbeat"));
    }

    @Test
    void aLostAnswerIsRetriedWithoutADuplicate() throws Exception {
        var fault = broker.inject(Fault.disconnect("Produce").handled().clientId("shop").topic("orders").partition(1).times(1));
        try (var producer = Clients.producer(broker)) {
            producer.send(new ProducerRecord<>("orders", 1, "a", "paid")).get();
            assertEquals("shop", broker.clients().get(0).get("clientId"));
        }
        assertEquals(1, fault.hits());
        assertEquals(1, broker.messages("orders").size());
        assertEquals(2, broker.requests("shop", "Produce").size());
        assertEquals(1, broker.producers().size());
        assertEquals(List.of(), broker.transactions());
        broker.inject(Fault.delay("Fetch", Duration.ofSeconds(1)).probability(0.5, 1)).remove();
        assertEquals(List.of(), broker.faults());
    }

    @Test
    void recordsOutlastAPauseAndARestart() throws Exception {
        try (var producer = Clients.producer(broker); var fault = broker.inject(Fault.disconnect("Heartbeat"))) {
            producer.partitionsFor("orders");
            broker.pause();
            var sent = producer.send(new ProducerRecord<>("orders", "paid"));
            assertEquals(List.of(), broker.messages("orders"));
            broker.unpause();
            sent.get();
            broker.restart();
            assertEquals(0, fault.hits());
        }
        assertEquals(1, broker.messages("orders").size());
        assertEquals(List.of(), broker.faults());
    }

    @Test
    void recordsKeepEveryByte() {
        var text = "é😀 \"quoted\" \\ \n\t\0 ]},";
        var bytes = new byte[] {-1, 0, 7};
        var at = Instant.ofEpochMilli(System.currentTimeMillis() - 5000);
        broker.produce("orders", NewRecord.of(text).key(bytes).header("a", bytes).header("a", text).partition(1).timestamp(at),
                NewRecord.tombstone("gone").partition(1));
        var first = broker.waitForMessages("orders", 2).get(0);
        assertEquals(List.of(text, at, 1), List.of(first.value(), first.timestamp(), first.partition()));
        assertArrayEquals(bytes, first.keyBytes());
        assertArrayEquals(bytes, first.headers().get(0).valueBytes());
        assertEquals(text, first.headers().get(1).value());
        assertEquals("gone", broker.waitForMessages("orders", 1, message -> message.value() == null).get(0).key());
    }

    @Test
    void latestReadsATable() {
        broker.produce("orders", NewRecord.of("1").key("lamp"), NewRecord.of("2").key("desk"), NewRecord.tombstone("desk"));
        assertEquals(List.of("1"), broker.latest().messages("orders").stream().map(message -> message.value()).toList());
        // Each new record is written while the wait runs.
        var next = new java.util.HashMap<>(Map.of("1", "2", "2", "3"));
        var found = broker.latest().waitForMessages("orders", 1, message -> {
            if (next.containsKey(message.value())) broker.produce("orders", NewRecord.of(next.remove(message.value())).key("lamp"));
            return message.value().equals("3");
        });
        assertEquals(List.of("3"), found.stream().map(message -> message.value()).toList());
    }

    @Test
    void differentBytesAreNeverEqual() {
        try (var own = Broker.start("--formats={\"packed\":{\"value\":\"msgpack\"}}")) {
            own.produce("packed", NewRecord.json(Map.of("a", new byte[] {-1})).key(new byte[] {'k', -56}));
            var message = own.messages("packed").get(0);
            assertArrayEquals(new byte[] {(byte) 0x81, (byte) 0xa1, 'a', (byte) 0xc4, 1, -1}, message.valueBytes());
            assertEquals("k\udcc8", message.key());
        }
    }

    @Test
    void schemasEncodeAndDecode() {
        broker.produce("orders", NewRecord.of("{\"id\":7}").valueSubject("orders-value"));
        assertEquals(0, broker.messages("orders").get(0).valueBytes()[0]);
        assertEquals(Map.of("id", 7L), broker.waitForDecodedMessages("orders", 1).get(0).get("value"));
        assertTrue(broker.schemaRegistryUrl().isPresent());
    }

    @Test
    void theClockExpiresRecordsAndASnapshotRestoresThem() {
        broker.produce("orders", "paid");
        broker.snapshot("one record");
        broker.advanceClock(Duration.ofDays(8));
        assertTrue(broker.now().isAfter(Instant.now().plus(Duration.ofDays(7))));
        assertEquals(List.of(), broker.messages("orders"));
        broker.restore("one record");
        assertEquals("paid", broker.messages("orders").get(0).value());
    }

    @Test
    void aGroupCatchesUp() {
        broker.produce("orders", "paid");
        try (var consumer = Clients.consumer(broker, "billing/eu $1")) {
            consumer.subscribe(List.of("orders"));
            assertEquals(1, consumer.poll(Duration.ofMinutes(1)).count());
            consumer.commitSync();
            assertEquals("Stable", broker.waitForGroup("billing/eu $1", 1).get("state"));
            assertTrue(broker.waitForNoLag("billing/eu $1").contains(new Broker.Offset("orders", 0, 1)));
            broker.advanceClockKeepingSessions(Duration.ofHours(1));
            assertEquals("joined", broker.events(null, "billing/eu $1", null, "assigned", false).get(0).get("cause"));
            assertEquals("join", broker.groupEvents("billing/eu $1").get(0).get("event"));
            assertEquals(List.of(), broker.findings("twin-topic"));
            broker.produce("orders", "unread");
            broker.ignoringTopics("orders").waitForIdle("billing/eu $1");
            broker.clear("orders");
            broker.waitForIdle(Duration.ofMillis(1), "billing/eu $1");
            assertEquals(List.of(), broker.messages("orders"));
            broker.waitForService("billing/eu $1", 1);
        }
        failsWith("service billing/eu $1 is gone", () -> broker.withTimeout(Duration.ofMillis(1)).waitForIdle());
        assertTrue(broker.report().contains("service billing/eu $1 is gone"));
        broker.expectStop("billing/eu $1");
        broker.waitForIdle();
    }

    @Test
    void failuresHaveTheMessageOfTheBroker() {
        failsWith("num.partitions", () -> Broker.start("--set=num.partitions=many"));
        failsWith("nowhere", () -> Broker.start("--load=nowhere"));
        failsWith("NO_SUCH_ERROR", () -> broker.inject(Fault.error("Produce", "NO_SUCH_ERROR")));
        failsWith("orders", () -> broker.withTimeout(Duration.ofMillis(1)).waitForMessages("orders", 1));
        failsWith("did you mean orders", () -> broker.withTimeout(Duration.ofMillis(1)).waitForMessages("order", 1, any -> true));
        failsWith("half of a surrogate pair", () -> broker.produce("orders", "\ud83d"));
    }

    private static void failsWith(String text, Runnable action) {
        var message = assertThrows(OdradekException.class, action::run).getMessage();
        assertTrue(message.contains(text), message);
    }

    @Nested
    class Inner {
        @Test
        void aNestedClassHasTheBrokerOfItsEnclosingClass(Broker inner) {
            assertEquals(broker.bootstrapServers(), inner.bootstrapServers());
        }
    }
}
