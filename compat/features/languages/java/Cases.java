package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import odradek.junit.Broker;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.boot.SpringApplication;

/** Runs the steps of ../cases.js. */
abstract class Cases {
    static final Duration PATIENCE = Duration.ofMinutes(1);
    static Producer<String, String> sender;

    static {
        Billing.configure(System.getenv("COMMITS"));
    }

    abstract Broker broker();

    static String[] lines() {
        return System.getenv("TESTS").split("\n");
    }

    @ParameterizedTest(name = "{0}", quoteTextArguments = false)
    @MethodSource("lines")
    void test(String line) {
        take(broker().withTimeout(PATIENCE), line.split(" ", 2)[1]);
    }

    static void take(Broker broker, String steps) {
        var servers = broker.bootstrapServers();
        for (var step : steps.split(" ")) {
            var words = step.split(":");
            switch (words[0]) {
                case "write" -> broker.produce("orders", words[1]);
                case "await" -> broker.waitForMessages("invoices", 1, invoice -> invoice.value().equals(words[1]));
                case "idle" -> broker.waitForIdle();
                case "kill" -> broker.node(Integer.parseInt(words[1])).kill();
                case "count" -> {
                    var found = broker.messages("invoices").size();
                    assertEquals(Integer.parseInt(words[1]), found, "found " + found + " invoices");
                }
                case "seeded" -> assertEquals(1, broker.messages("prices").size());
                case "joined" -> broker.waitForGroup(words[1], 1);
                case "send" -> {
                    if (sender == null)
                        sender = new KafkaProducer<>(Map.of("bootstrap.servers", servers), new StringSerializer(), new StringSerializer());
                    sender.send(new ProducerRecord<>("invoices", words[1]));
                    sender.flush();
                }
                case "read" -> {
                    Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", "reader", "auto.offset.reset", "earliest");
                    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
                        consumer.subscribe(List.of("invoices"));
                        assertEquals(1, consumer.poll(PATIENCE).count());
                    }
                }
                case "declare" -> broker.waitForService("billing", 1);
                case "withdraw" -> broker.expectStop("billing");
                case "start" -> SpringApplication.run(Billing.class, "--spring.kafka.bootstrap-servers=" + servers);
                default -> throw new IllegalArgumentException(step);
            }
        }
    }
}
