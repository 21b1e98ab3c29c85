package odradek.junit;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;

/** What the annotation gives to a test class, or to a Spring context. */
final class Fixture {
    static final String BOOT_PROPERTY = "spring.kafka.bootstrap-servers";
    private static final String BROKERS_PROPERTY = "spring.embedded.kafka.brokers";
    /** The values that system properties had before the first broker, as from the JVM's command line. */
    private static final Map<String, Optional<String>> EARLIER_VALUES = new ConcurrentHashMap<>();

    final Options options;
    final Broker broker;
    /** The broker as an EmbeddedKafkaBroker, or null if the project lacks that interface. */
    final Object embeddedKafka;
    /** The names of the system properties that have the broker's address. */
    final List<String> systemProperties;
    final List<String> services;
    final List<String> idleAtCommit;

    /** Starts the broker. {@code resolve} replaces the placeholders in a text. */
    Fixture(Options options, UnaryOperator<String> resolve) {
        this.options = options;
        services = Arrays.stream(options.annotation().services()).map(resolve).toList();
        idleAtCommit = Arrays.stream(options.annotation().idleAtCommit()).map(resolve).toList();
        var named = resolve.apply(options.annotation().bootstrapServersProperty());
        systemProperties = named.isEmpty() ? List.of(BROKERS_PROPERTY) : List.of(BROKERS_PROPERTY, named);
        for (var name : systemProperties) EARLIER_VALUES.putIfAbsent(name, Optional.ofNullable(System.getProperty(name)));
        broker = Broker.start(Flags.of(options, resolve).toArray(String[]::new));
        var topics = Arrays.stream(options.annotation().topics()).map(topic -> resolve.apply(topic).split(":")[0]).toList();
        embeddedKafka = Options.hasEmbeddedKafka() ? new EmbeddedKafkaAdapter(broker, options, topics) : null;
        publishAddress();
    }

    /** Spring keeps the contexts of earlier classes running, so each test sets the system property again. */
    void publishAddress() {
        for (var name : systemProperties) System.setProperty(name, broker.bootstrapServers());
    }

    void close() {
        for (var name : systemProperties)
            if (System.getProperties().remove(name, broker.bootstrapServers()))
                EARLIER_VALUES.get(name).ifPresent(value -> System.setProperty(name, value));
        broker.close();
    }
}
