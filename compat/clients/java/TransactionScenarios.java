import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.InvalidTxnStateException;
import org.apache.kafka.common.errors.ProducerFencedException;

/** Scenarios for transactional producers, and for the consumers of their records. */
final class TransactionScenarios {
    private static final String COMMITTED = "read_committed";
    private static final String UNCOMMITTED = "read_uncommitted";

    private static final Set<Class<?>> TIMED_OUT =
        Set.of(ProducerFencedException.class, InvalidTxnStateException.class);

    private TransactionScenarios() {}

    static void register() {
        Runner.scenario("transactions: commit and abort, with read_committed and read_uncommitted",
            TransactionScenarios::isolation);
        Runner.scenario("transactions: copy a topic, with the offsets in the transaction", TransactionScenarios::copy);
        Runner.scenario("transactions: a second producer with the same id fences the first",
            TransactionScenarios::fencing);
        Runner.scenario("transactions: an open transaction is aborted after its timeout",
            TransactionScenarios::timeout);
        for (String signal : List.of("SIGTERM", "SIGKILL")) {
            Runner.scenario("transactions: an open transaction continues after a restart (" + signal + ")",
                () -> restart(signal));
        }
        Runner.scenario("transactions: describe, list and fence with the admin client", TransactionScenarios::admin);
    }

    private static KafkaProducer<String, String> producer(String id, Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(settings);
        all.put("transactional.id", id);
        var producer = Clients.producer(all);
        producer.initTransactions();
        return producer;
    }

    /** The broker writes the markers of a transaction after it has answered the producer. */
    private static void eventuallyCommitted(String topic, List<String> values) throws Exception {
        var sorted = values.stream().sorted().toList();
        Runner.eventually("committed: " + sorted, () -> Clients.values(topic, COMMITTED).equals(sorted));
    }

    private static void isolation() throws Exception {
        String topic = Clients.newTopic("isolation", 3);
        List<String> first = Clients.numbered("a", 6);
        List<String> aborted = Clients.numbered("b", 6);
        List<String> last = Clients.numbered("c", 6);
        try (var producer = producer(Runner.unique("id"), Map.of())) {
            producer.beginTransaction();
            Clients.send(producer, topic, first);
            producer.flush();
            Runner.assertEquals(first, Clients.values(topic, UNCOMMITTED), "uncommitted values");
            Runner.assertEquals(List.of(), Clients.values(topic, COMMITTED), "committed values");
            producer.commitTransaction();
            eventuallyCommitted(topic, first);

            producer.beginTransaction();
            Clients.send(producer, topic, aborted);
            producer.flush();
            producer.abortTransaction();

            producer.beginTransaction();
            Clients.send(producer, topic, last);
            producer.commitTransaction();
        }
        eventuallyCommitted(topic, Stream.of(first, last).flatMap(List::stream).toList());
        var all = Stream.of(first, aborted, last).flatMap(List::stream).toList();
        Runner.assertEquals(all, Clients.values(topic, UNCOMMITTED), "values with read_uncommitted");
    }

    /** Begins a transaction with copies of the next five values and the offsets behind them. */
    private static void copyFive(
        KafkaConsumer<String, String> from, KafkaProducer<String, String> producer, String to
    ) {
        var values = Clients.poll(from, 5);
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (var partition : from.assignment()) offsets.put(partition, new OffsetAndMetadata(from.position(partition)));
        producer.beginTransaction();
        Clients.send(producer, to, values);
        producer.sendOffsetsToTransaction(offsets, from.groupMetadata());
    }

    private static void copy() throws Exception {
        String from = Clients.newTopic("from", 1);
        String to = Clients.newTopic("to", 1);
        Clients.produce(from, Clients.numbered("v", 10));
        Map<String, Object> settings = Map.of("group.id", Runner.unique("copy"), "enable.auto.commit", false,
            "isolation.level", COMMITTED, "max.poll.records", 5);
        try (var producer = producer(Runner.unique("id"), Map.of())) {
            try (var consumer = Clients.consumer(settings)) {
                consumer.subscribe(List.of(from));
                copyFive(consumer, producer, to);
                producer.commitTransaction();
                copyFive(consumer, producer, to);
                producer.abortTransaction();
            }
            // The next consumer reads the records of the aborted transaction again.
            try (var consumer = Clients.consumer(settings)) {
                consumer.subscribe(List.of(from));
                copyFive(consumer, producer, to);
                producer.commitTransaction();
                var partition = new TopicPartition(from, 0);
                Runner.assertEquals(10L, consumer.committed(Set.of(partition)).get(partition).offset(), "offset");
            }
        }
        eventuallyCommitted(to, Clients.numbered("v", 10));
    }

    private static void fencing() throws Exception {
        String topic = Clients.newTopic("fencing", 1);
        String id = Runner.unique("id");
        try (var first = producer(id, Map.of())) {
            first.beginTransaction();
            Clients.send(first, topic, List.of("of the first"));
            first.flush();
            try (var second = producer(id, Map.of())) {
                Runner.assertThrows(ProducerFencedException.class, first::commitTransaction);
                second.beginTransaction();
                Clients.send(second, topic, List.of("of the second"));
                second.commitTransaction();
            }
        }
        eventuallyCommitted(topic, List.of("of the second"));
    }

    private static void timeout() throws Exception {
        String topic = Clients.newTopic("timeout", 1);
        String id = Runner.unique("id");
        try (var producer = producer(id, Map.of("transaction.timeout.ms", 2000))) {
            producer.beginTransaction();
            Clients.send(producer, topic, List.of("late"));
            producer.flush();
            Clients.produce(topic, List.of("without a transaction"));
            Runner.assertEquals(List.of(), Clients.values(topic, COMMITTED), "values behind an open transaction");
            eventuallyCommitted(topic, List.of("without a transaction"));
            // The exception depends on the version of the client, see FINDINGS.md.
            var error = Runner.assertThrows(ApiException.class, producer::commitTransaction).getClass();
            Runner.assertEquals(true, TIMED_OUT.contains(error), "known exception: " + error);
        }
        try (var producer = producer(id, Map.of())) {
            producer.beginTransaction();
            Clients.send(producer, topic, List.of("again"));
            producer.commitTransaction();
        }
        eventuallyCommitted(topic, List.of("without a transaction", "again"));
    }

    private static void restart(String signal) throws Exception {
        String topic = Clients.newTopic("restart", 2);
        List<String> before = Clients.numbered("a", 4), after = Clients.numbered("b", 4);
        try (var producer = producer(Runner.unique("id"), Map.of())) {
            producer.beginTransaction();
            Clients.send(producer, topic, before);
            producer.flush();
            Runner.restartBroker(signal);
            Runner.assertEquals(List.of(), Clients.values(topic, COMMITTED), "committed values after the restart");
            Clients.send(producer, topic, after);
            producer.commitTransaction();
        }
        eventuallyCommitted(topic, Stream.of(before, after).flatMap(List::stream).toList());
    }

    private static void admin() throws Exception {
        String topic = Clients.newTopic("admin", 1);
        String id = Runner.unique("id");
        var partition = new TopicPartition(topic, 0);
        try (Admin admin = Clients.admin(); var producer = producer(id, Map.of("transaction.timeout.ms", 45_000))) {
            producer.beginTransaction();
            Clients.send(producer, topic, List.of("open"));
            producer.flush();
            var described = admin.describeTransactions(List.of(id)).description(id).get();
            Runner.assertEquals(TransactionState.ONGOING, described.state(), "state");
            Runner.assertEquals(45_000L, described.transactionTimeoutMs(), "timeout");
            Runner.assertEquals(Set.of(partition), described.topicPartitions(), "partitions");

            List<Long> listed = new ArrayList<>();
            for (var each : admin.listTransactions().all().get()) {
                if (each.transactionalId().equals(id)) listed.add(each.producerId());
            }
            Runner.assertEquals(List.of(described.producerId()), listed, "listed producer id");
            var writers = admin.describeProducers(List.of(partition)).partitionResult(partition).get();
            var writer = writers.activeProducers().get(0);
            Runner.assertEquals(described.producerId(), writer.producerId(), "producer id of the partition");
            Runner.assertEquals(0L, writer.currentTransactionStartOffset().getAsLong(), "start offset");

            admin.fenceProducers(List.of(id)).all().get();
            Runner.assertThrows(ProducerFencedException.class, producer::commitTransaction);
        }
        Runner.assertEquals(List.of(), Clients.values(topic, COMMITTED), "committed values");
    }
}
