// The shop for Apache Kafka's Java client and for Kafka Streams. Its argument names a bug; see applications.js.
import java.io.File;
import java.io.FileNotFoundException;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.NetworkException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

public class Shop {
    static final Duration POLL = Duration.ofMillis(100);
    static final long ORDER_INTERVAL_MS = 80;
    static final long BATCH_INTERVAL_MS = 400;
    static volatile boolean running = true;
    /** The orders begin when billing is ready, so that the failures meet both parts of the shop on a slow machine too. */
    static volatile boolean billingIsReady;
    static PrintStream account;
    static String bug;

    public static void main(String[] args) throws FileNotFoundException {
        bug = args[0];
        account = new PrintStream(new FileOutputStream(System.getenv("ACCOUNT"), true), true);
        // A restarted shop with the bug "seek" writes orders before its consumer has joined, so that there are some to skip.
        billingIsReady = bug.equals("seek") && new File(System.getenv("ACCOUNT")).length() > 0;
        note("started", "-");
        Thread orders = new Thread(Shop::placeOrders);
        Thread billing = new Thread(switch (bug) {
            case "none" -> Shop::billInTransactions;
            case "streams" -> Shop::billWithStreams;
            case "seek", "early-commit", "no-transaction" -> Shop::bill;
            default -> () -> billingIsReady = true;
        });
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            running = false;
            try {
                orders.join();
                billing.join();
            } catch (InterruptedException ignored) {
                // The JVM is ending anyway.
            }
        }));
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        orders.start();
        billing.start();
    }

    static void placeOrders() {
        Map<String, Object> config = config("shop");
        switch (bug) {
            case "acks-1" -> config.putAll(Map.of("acks", "1", "enable.idempotence", false));
            case "no-idempotence" -> config.put("enable.idempotence", false);
            case "ignored-error" -> config.putAll(Map.of("retries", 0, "enable.idempotence", false));
            default -> {}
        }
        try (var producer = producer(config)) {
            while (running && !billingIsReady) sleep(ORDER_INTERVAL_MS);
            for (int number = 0; running; number++) {
                String key = ProcessHandle.current().pid() + "-" + number;
                note("sent", key);
                producer.send(new ProducerRecord<>("orders", key, "a book"), (metadata, error) -> {
                    boolean isUnanswered = error instanceof NetworkException || error instanceof TimeoutException;
                    note(error == null ? "acknowledged" : isUnanswered ? "unanswered" : "refused", key);
                });
                sleep(ORDER_INTERVAL_MS);
            }
        }
    }

    /** Writes invoices without a transaction. Apart from the bugs, it handles each order at least once. */
    static void bill() {
        try (var consumer = consumer(); var producer = producer(config("billing"))) {
            if (bug.equals("seek")) sleep(2 * BATCH_INTERVAL_MS);
            consumer.subscribe(List.of("orders"), new ConsumerRebalanceListener() {
                public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

                public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                    note("assigned", "-");
                    if (bug.equals("seek")) consumer.seekToEnd(partitions);
                }
            });
            while (running) {
                var orders = receive(consumer);
                if (orders.isEmpty()) continue;
                if (bug.equals("early-commit")) {
                    commit(consumer);
                    sleep(BATCH_INTERVAL_MS);
                }
                for (var order : orders) producer.send(invoice(order));
                producer.flush();
                if (bug.equals("early-commit")) continue;
                sleep(BATCH_INTERVAL_MS);
                commit(consumer);
            }
        }
    }

    /** A commit fails if the member was evicted. The orders are then delivered again. */
    static void commit(KafkaConsumer<String, String> consumer) {
        try {
            consumer.commitSync();
        } catch (KafkaException error) {
            System.err.println("not committed: " + error);
        }
    }

    /** After an error, new clients abort the open transaction and continue at the committed offsets. */
    static void billInTransactions() {
        Map<String, Object> config = config("billing");
        config.put("transactional.id", "billing");
        while (running) {
            try (var consumer = consumer(); var producer = producer(config)) {
                producer.initTransactions();
                consumer.subscribe(List.of("orders"));
                while (running) {
                    var orders = receive(consumer);
                    if (orders.isEmpty()) continue;
                    producer.beginTransaction();
                    for (var order : orders) producer.send(invoice(order));
                    producer.sendOffsetsToTransaction(orders.nextOffsets(), consumer.groupMetadata());
                    sleep(BATCH_INTERVAL_MS);
                    producer.commitTransaction();
                }
            } catch (KafkaException error) {
                System.err.println("starting over after " + error);
            }
        }
    }

    /** Counts each key in a state store with a changelog, and writes the count as the invoice. */
    static void billWithStreams() {
        var builder = new StreamsBuilder();
        builder.<String, String>stream("orders")
            .groupByKey()
            .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")))
            .toStream()
            .mapValues(count -> "invoice " + count)
            .to("invoices");
        var config = new Properties();
        config.putAll(config("billing"));
        config.put("application.id", "billing");
        config.put("processing.guarantee", "exactly_once_v2");
        config.put("commit.interval.ms", BATCH_INTERVAL_MS);
        config.put("statestore.cache.max.bytes", 0);
        config.put("state.dir", System.getenv("ACCOUNT") + ".state");
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        config.put("heartbeat.interval.ms", 500);
        try (var streams = new KafkaStreams(builder.build(), config)) {
            streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
            streams.start();
            while (running) {
                billingIsReady |= streams.state() == KafkaStreams.State.RUNNING;
                sleep(POLL.toMillis());
            }
        }
    }

    static ConsumerRecords<String, String> receive(KafkaConsumer<String, String> consumer) {
        var orders = consumer.poll(POLL);
        billingIsReady |= !consumer.assignment().isEmpty();
        for (var order : orders) note("received", order.key());
        return orders;
    }

    static ProducerRecord<String, String> invoice(ConsumerRecord<String, String> order) {
        note("invoiced", order.key());
        return new ProducerRecord<>("invoices", order.key(), "invoice");
    }

    static Map<String, Object> config(String clientId) {
        return new HashMap<>(Map.of(
            "bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"),
            "client.id", clientId,
            "reconnect.backoff.max.ms", 500,
            "retry.backoff.max.ms", 500,
            "enable.metrics.push", false,
            "metric.reporters", ""));
    }

    static KafkaProducer<String, String> producer(Map<String, Object> config) {
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    static KafkaConsumer<String, String> consumer() {
        Map<String, Object> config = config("billing");
        config.put("group.id", "billing");
        config.put("enable.auto.commit", false);
        config.put("auto.offset.reset", "earliest");
        config.put("isolation.level", "read_committed");
        config.put("session.timeout.ms", 6000);
        config.put("heartbeat.interval.ms", 500);
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    /** Appends a line to the application's own account, with a single write, so that a kill leaves whole lines. */
    static void note(String event, String key) {
        account.print(event + " " + key + "\n");
    }

    static void sleep(long ms) {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }
}
