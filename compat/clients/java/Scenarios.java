import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.header.internals.RecordHeader;

/** Scenarios for kafka-clients and Kafka Streams. Arguments select those whose name contains one of them. */
public class Scenarios {
    public static void main(String[] wanted) {
        for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
            Runner.scenario("produce and consume: " + codec + ", with headers and nulls", () -> roundTrip(codec));
        }
        Runner.scenario("produce: a record that is too large is rejected, the next one is not", Scenarios::tooLarge);
        Runner.scenario("produce: an idempotent producer continues after a restart, once and in order",
            Scenarios::idempotence);
        for (Class<?> assignor : List.of(RangeAssignor.class, CooperativeStickyAssignor.class)) {
            Runner.scenario("groups: two members, then one, with " + assignor.getSimpleName(), () -> group(assignor));
        }
        Runner.scenario("groups: a consumer continues at the committed offsets after a restart", Scenarios::resume);
        Runner.scenario("consume: reads a compacted log with many empty batches to its end", Scenarios::emptyBatches);
        AdminScenarios.register();
        TransactionScenarios.register();
        StreamsScenario.register();
        Runner.run("java " + System.getProperty("kafka.version"), wanted);
    }

    private static void roundTrip(String codec) throws Exception {
        String topic = Clients.newTopic("codec", 1);
        List<Header> headers = List.of(
            new RecordHeader("colour", "blue".getBytes()), new RecordHeader("colour", "red".getBytes()),
            new RecordHeader("empty", new byte[0]), new RecordHeader("null", null));
        // Retention would remove records that are older than a week while the scenario reads them.
        long hourAgo = System.currentTimeMillis() - 3_600_000;
        List<ProducerRecord<String, String>> sent = List.of(
            new ProducerRecord<>(topic, 0, hourAgo, "key", "Grüße aus Prag ".repeat(50), headers),
            new ProducerRecord<>(topic, 0, hourAgo + 1, "tombstone", (String) null),
            new ProducerRecord<>(topic, 0, hourAgo + 2, null, "no key"),
            new ProducerRecord<>(topic, 0, hourAgo + 3, "", ""));
        List<String> expected = new ArrayList<>();
        for (String acks : List.of("all", "1", "0")) {
            Map<String, Object> settings =
                Map.of("compression.type", codec, "acks", acks, "enable.idempotence", acks.equals("all"));
            try (var producer = Clients.producer(settings)) {
                sent.forEach(producer::send);
            }
            for (var each : sent) {
                expected.add(text(expected.size(), each.timestamp(), each.key(), each.value(), each.headers()));
            }
        }
        // With acks=0 the producer is closed as soon as the bytes are written to the socket.
        Runner.eventually("all records are read", () -> {
            var received = Clients.records(topic, "read_uncommitted").stream()
                .map(each -> text(each.offset(), each.timestamp(), each.key(), each.value(), each.headers())).toList();
            Runner.assertEquals(expected.subList(0, received.size()), received, "records");
            return received.size() == expected.size();
        });
    }

    private static String text(long offset, long timestamp, String key, String value, Headers headers) {
        return Arrays.asList(offset, timestamp, key, value, Arrays.asList(headers.toArray())).toString();
    }

    private static void tooLarge() throws Exception {
        String topic = Runner.unique("refused");
        var definition = new NewTopic(topic, 1, (short) 1).configs(Map.of("max.message.bytes", "2000"));
        try (Admin admin = Clients.admin(); var producer = Clients.producer(Map.of())) {
            admin.createTopics(List.of(definition)).all().get();
            Runner.assertThrows(RecordTooLargeException.class,
                () -> producer.send(new ProducerRecord<>(topic, "x".repeat(4000))).get());
            producer.send(new ProducerRecord<>(topic, "small")).get();
        }
        Runner.assertEquals(List.of("small"), Clients.values(topic, "read_uncommitted"), "values");
    }

    private static void idempotence() throws Exception {
        String topic = Clients.newTopic("idempotent", 1);
        List<String> values = Clients.numbered("v", 3000);
        try (var producer = Clients.producer(Map.of("batch.size", 200, "linger.ms", 0))) {
            Clients.send(producer, topic, values.subList(0, 1000));
            producer.flush();
            Clients.send(producer, topic, values.subList(1000, 2000));
            Runner.restartBroker("SIGKILL");
            Clients.send(producer, topic, values.subList(2000, 3000));
        }
        var received = Clients.records(topic, "read_uncommitted").stream().map(ConsumerRecord::value).toList();
        Runner.assertEquals(values, received, "values in order");
    }

    /** Reads a new log of lib/empty-batches.js at both isolation levels. */
    private static void emptyBatches() throws Exception {
        String script = System.getenv("EMPTY_BATCHES_SCRIPT");
        if (script == null) throw new Runner.Skip("only the suite's own broker gets this log");
        var writer = new ProcessBuilder("node", script).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        var lines = writer.inputReader().readAllLines();
        Runner.assertEquals(0, writer.waitFor(), "exit code of " + script);
        Runner.assertEquals(2, lines.size(), "isolation levels");
        for (String line : lines) {
            var words = List.of(line.split(" "));
            var values = Clients.records(words.get(0), words.get(1)).stream().map(ConsumerRecord::value).toList();
            Runner.assertEquals(words.subList(2, words.size()), values, words.get(1));
        }
    }

    private static KafkaConsumer<String, String> member(String group, String topic, Class<?> assignor) {
        var consumer = Clients.consumer(Map.of(
            "group.id", group, "partition.assignment.strategy", assignor.getName(), "heartbeat.interval.ms", 100));
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    private static void group(Class<?> assignor) throws Exception {
        String topic = Clients.newTopic("shared", 4);
        String group = Runner.unique("group");
        Set<String> received = new TreeSet<>();
        Clients.produce(topic, Clients.numbered("a", 40));
        try (var first = member(group, topic, assignor)) {
            try (var second = member(group, topic, assignor)) {
                Runner.eventually("each member has two partitions, and all is read", () -> {
                    for (var member : List.of(first, second)) {
                        member.poll(Clients.POLL).forEach(record -> received.add(record.value()));
                    }
                    return received.size() == 40 && first.assignment().size() == 2 && second.assignment().size() == 2
                        && Collections.disjoint(first.assignment(), second.assignment());
                });
            }
            Runner.eventually("the first member has all partitions", () -> {
                first.poll(Clients.POLL);
                return first.assignment().size() == 4;
            });
        }
        Clients.produce(topic, Clients.numbered("b", 8));
        try (var third = member(group, topic, assignor)) {
            var later = Clients.poll(third, 8).stream().sorted().toList();
            Runner.assertEquals(Clients.numbered("b", 8), later, "values after the committed offsets");
        }
    }

    private static void resume() throws Exception {
        String topic = Clients.newTopic("resume", 1);
        Clients.produce(topic, Clients.numbered("v", 10));
        var partition = new TopicPartition(topic, 0);
        Map<String, Object> settings =
            Map.of("group.id", Runner.unique("group"), "enable.auto.commit", false, "max.poll.records", 4);
        try (var consumer = Clients.consumer(settings)) {
            consumer.subscribe(List.of(topic));
            Runner.assertEquals(Clients.numbered("v", 4), Clients.poll(consumer, 4), "first values");
            consumer.commitSync(Map.of(partition, new OffsetAndMetadata(4, "read so far")));
            Runner.restartBroker("SIGTERM");
            var committed = consumer.committed(Set.of(partition)).get(partition);
            Runner.assertEquals("read so far", committed.metadata(), "metadata of the offset");
        }
        try (var consumer = Clients.consumer(settings)) {
            consumer.subscribe(List.of(topic));
            Runner.assertEquals(Clients.numbered("v", 10).subList(4, 10), Clients.poll(consumer, 6), "other values");
        }
    }
}
