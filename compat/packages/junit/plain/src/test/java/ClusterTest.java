import static org.junit.jupiter.api.Assertions.*;

import java.time.Duration;
import java.util.List;
import odradek.junit.*;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.*;

@Odradek(brokers = 3, controllers = 1, topics = "orders:1", brokerProperties = "min.insync.replicas=2")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ClusterTest {
    @Test
    @Order(1)
    void noRecordIsLostWhenTheLeaderIsKilled(Broker cluster) throws Exception {
        cluster.moveLeader("orders", 0, 2);
        try (var producer = Clients.producer(cluster)) {
            producer.send(new ProducerRecord<>("orders", "before")).get();
            cluster.node(2).kill();
            assertFalse(cluster.node(2).isRunning());
            producer.send(new ProducerRecord<>("orders", "after")).get();
        }
        assertEquals(List.of("before", "after"), cluster.waitForMessages("orders", 2).stream().map(Message::value).toList());
        cluster.node(3).kill();
        assertEquals(1, cluster.withTimeout(Duration.ofMinutes(1)).waitForIsr("orders", 0, 1).leader());
        assertEquals(List.of(1), cluster.waitForLeader("orders", 0, 1).isr());
        cluster.node(1).stall();
        cluster.node(1).isolate();
        cluster.node(3000).kill();
    }

    @Test
    @Order(2)
    void theNextTestHasAWholeAndEmptyCluster(Broker cluster) {
        assertTrue(cluster.nodes().stream().allMatch(Node::isRunning));
        assertEquals(List.of(new Broker.Offset("orders", 0, 0)), cluster.produce("orders", "paid"));
        cluster.node(1).stop();
        assertFalse(cluster.node(1).isRunning());
    }

    @Test
    @Order(3)
    void chaosGivesAVerdict(Broker cluster) throws Exception {
        var chaos = Chaos.seed(7).duration(Duration.ofSeconds(3)).patience(Duration.ofSeconds(5)).exactlyOnce();
        assertEquals(7, cluster.chaos(chaos));
        try (var producer = Clients.producer(cluster)) {
            producer.send(new ProducerRecord<>("orders", "order-1", "paid")).get();
        }
        cluster.processed("orders", "order-1", "order-1");
        var judgement = cluster.verdict();
        assertEquals(7, judgement.seed());
        var kinds = judgement.verdicts().stream().map(verdict -> verdict.get("kind")).toList();
        assertEquals(List.of("twice"), kinds, judgement.text());

        cluster.chaos(Chaos.seed(7).feed("refunds", "{\"value\":{\"id\":{{n}}}}").feed("returns").feedRate(5)
                .expect("refunds:orders").match("field:id").eachRecord(true).allow("doubled").strict(false)
                .patience(Duration.ofMillis(1)));
        assertEquals(true, cluster.verdict().provedNothing());
    }
}
