package shop;

import odradek.junit.*;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Starts the application itself, as a framework does that the package does not know. */
class ExtensionCases extends Cases {
    static final Broker broker = Broker.start("--brokers=" + System.getenv("BROKERS"), "--topic=orders:1", "--topic=invoices:1");

    @RegisterExtension
    static final BrokerExtension eachTest = extension(System.getenv("SERVICES"), System.getenv("BETWEEN"));

    static BrokerExtension extension(String services, String between) {
        var extension = BrokerExtension.of(broker.withTimeout(PATIENCE), services.isEmpty() ? new String[0] : services.split(","))
                .withBetween(between.isEmpty() ? Between.DEFAULT : Between.valueOf(between.toUpperCase()));
        return System.getenv("STRICT").isEmpty() ? extension : extension.strict(Boolean.parseBoolean(System.getenv("STRICT")));
    }

    @BeforeAll
    static void startBilling() {
        take(broker.withTimeout(PATIENCE), "start " + System.getenv("SETUP"));
    }

    @Override
    Broker broker() {
        return broker;
    }
}
