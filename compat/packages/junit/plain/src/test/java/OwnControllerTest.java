import static org.junit.jupiter.api.Assertions.*;

import java.util.List;
import odradek.junit.*;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.junit.jupiter.api.Test;

@Odradek(controllers = 1, topics = "orders", brokerProperties = "listeners=PLAINTEXT://localhost:0")
class OwnControllerTest {
    @Test
    void oneBrokerServesClientsWhileItsControllerIsDown(Broker cluster) throws Exception {
        assertEquals(List.of(1, 3000), cluster.nodes().stream().map(Node::id).toList());
        assertEquals(1, cluster.bootstrapServers().split(",").length);
        try (var producer = Clients.producer(cluster)) {
            producer.send(new ProducerRecord<>("orders", "before")).get();
            cluster.node(3000).kill();
            producer.send(new ProducerRecord<>("orders", "after")).get();
        }
        assertEquals(List.of("before", "after"), cluster.waitForMessages("orders", 2).stream().map(Message::value).toList());
    }
}
