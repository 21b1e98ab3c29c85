package shop;

import odradek.junit.*;
import org.junit.jupiter.api.TestInstance;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

abstract class SpringCases extends Cases {
    @Autowired
    Broker broker;

    @Override
    Broker broker() {
        return broker;
    }

    @SpringBootTest
    @Odradek(topics = {"orders", "invoices"}, services = "${SERVICES}")
    static class On1 extends SpringCases {}

    @SpringBootTest
    @Odradek(topics = {"orders", "invoices"}, services = "billing", brokers = 3)
    static class On3 extends SpringCases {}

    @SpringBootTest
    @Odradek(topics = {"orders", "invoices"}, services = "billing", strict = false)
    static class Lenient extends SpringCases {}

    @SpringBootTest
    @Odradek(topics = {"orders", "invoices"}, services = "billing", seeds = "prices=${SEED}")
    static class Seeded extends SpringCases {}

    @SpringBootTest
    @Odradek(topics = {"orders", "invoices"}, between = Between.CLEAR, strict = true)
    static class Clear extends SpringCases {}

    /** The extensions run in the other order, and the one instance needs the beans of each new context. */
    @Odradek(topics = {"orders", "invoices"}, services = "${group:billing}", quietMs = 200)
    @SpringBootTest
    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    static class Below extends SpringCases {}
}
