package shop;

import static org.junit.jupiter.api.Assertions.*;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import odradek.junit.Broker;
import odradek.junit.Odradek;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.core.env.Environment;

@SpringBootTest(properties = "shop.hours=2")
@Odradek(topics = "${shop.topic}", partitions = 3, schemaRegistry = true, bootstrapServersProperty = "${shop.key:shop.kafka}",
        brokerPropertiesLocation = "broker.properties",
        brokerProperties = {"log.retention.hours=${shop.hours}", "listeners=PLAINTEXT://localhost:0", "port=0",
            "transaction.state.log.replication.factor: 1", "log.dir=target/kafka", ""})
class OptionsTest {
    @Autowired Environment environment;
    @Autowired Broker broker;

    @Test
    void thePropertiesHaveTheAddresses() {
        for (var name : List.of("spring.kafka.bootstrap-servers", "spring.embedded.kafka.brokers", "shop.kafka"))
            assertEquals(broker.bootstrapServers(), environment.getProperty(name));
        assertEquals(broker.bootstrapServers(), System.getProperty("shop.kafka"));
        assertEquals(broker.schemaRegistryUrl().get(), environment.getProperty("spring.kafka.properties.schema.registry.url"));
    }

    @Test
    void theBrokerHasTheTopicsAndSettingsOfTheAnnotation() throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", broker.bootstrapServers()))) {
            assertEquals(3, admin.describeTopics(List.of("orders")).allTopicNames().get().get("orders").partitions().size());
            var node = new ConfigResource(ConfigResource.Type.BROKER, "1");
            var config = admin.describeConfigs(List.of(node)).all().get().get(node);
            assertEquals("2", config.get("log.retention.hours").value());
            assertEquals("false", config.get("auto.create.topics.enable").value());
            assertEquals("\u00dcberlingen", config.get("broker.rack").value());
            assertFalse(Files.exists(Path.of("target/kafka")));
        }
    }

    @Nested
    class Inner {
        @Test
        void parametersGetTheBrokerOfTheContext(Broker plain, @Autowired Broker autowired) {
            assertSame(broker, plain);
            assertSame(broker, autowired);
        }
    }
}
