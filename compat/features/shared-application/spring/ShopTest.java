package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import odradek.junit.*;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.boot.test.context.SpringBootTest;

@SpringBootTest(properties = {"spring.main.banner-mode=off", "logging.level.root=error"})
abstract class ShopTest {
    static final List<String> GROUPS = List.of("checking", "billing", "shipping");
    static final Duration PATIENT = Duration.ofMinutes(1);
    static List<?> first;

    @Odradek(topics = {"orders", "accepted", "invoices", "parcels"}, partitions = 3, clear = true)
    static class On1 extends ShopTest {}

    @Odradek(topics = {"orders", "accepted", "invoices", "parcels"}, partitions = 3, clear = true, brokers = 3,
            brokerProperties = "broker.session.timeout.ms=60000")
    static class On3 extends ShopTest {}

    static List<?> groups(Broker broker) {
        return GROUPS.stream().map(group -> broker.withTimeout(PATIENT).waitForService(group, 1)).toList();
    }

    @BeforeAll
    static void awaitListeners(Broker broker) {
        first = groups(broker);
    }

    static String[] orders() {
        return System.getenv("ORDERS").split(",");
    }

    @ParameterizedTest(name = "{0}", quoteTextArguments = false)
    @MethodSource("orders")
    void order(String order, Broker broker) {
        broker.produce("orders", order);
        broker.withTimeout(PATIENT).waitForIdle();
        var parcels = broker.messages("parcels").stream().map(Message::value).toList();
        assertEquals(order.startsWith("paid") ? List.of(order) : List.of(), parcels);
        for (var group : GROUPS) assertEquals(List.of(), broker.groupEvents(group));
        assertEquals(first, groups(broker));
    }
}
