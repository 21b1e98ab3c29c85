// Runs transactions for every combination of the brokers that have a part in one, in a cluster of two brokers.
//   Transactions BOOTSTRAP
// A transaction writes to partitions led by either broker or both, and commits offsets of a group. Its coordinator and
// that of the group are on either broker, too. At the end each broker leads each partition once, and must return only
// the committed records.
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Transactions {
    static final List<Integer> BROKERS = List.of(1, 2);
    static final String TOPIC = "payments";
    static final int RECORDS = 3;
    /** Longest wait for a state that the cluster reaches by itself. */
    static final long SETTLES_WITHIN_MS = 30_000;

    final Admin admin;
    final String bootstrap;
    /** Values that readers must find in each partition, in order. */
    final Map<TopicPartition, List<String>> committed = new HashMap<>();
    int transactions = 0;

    Transactions(Admin admin, String bootstrap) {
        this.admin = admin;
        this.bootstrap = bootstrap;
    }

    public static void main(String[] args) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
            new Transactions(admin, args[0]).run();
        }
        // Some threads of the clients would keep the JVM running for a while.
        System.exit(0);
    }

    void run() throws Exception {
        Map<Integer, List<Integer>> replicas = new HashMap<>();
        for (int broker : BROKERS) replicas.put(broker - 1, List.of(broker, 3 - broker));
        admin.createTopics(List.of(new NewTopic(TOPIC, replicas))).all().get();
        for (int broker : BROKERS) committed.put(ledBy(broker), new ArrayList<>());
        createInternalTopics();
        for (short level : new short[] {2, 1, 0}) {
            useVersion(level);
            everyCombination(level);
        }
        readFromLeaders();
        swapLeaders();
        readFromLeaders();
    }

    static TopicPartition ledBy(int broker) {
        return new TopicPartition(TOPIC, broker - 1);
    }

    /** Brokers create these topics at the first request for a coordinator. */
    void createInternalTopics() throws Exception {
        try (var producer = producer("first"); var consumer = consumer("first")) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.sendOffsetsToTransaction(Map.of(ledBy(1), new OffsetAndMetadata(1)), consumer.groupMetadata());
            producer.commitTransaction();
        }
    }

    void useVersion(short level) throws Exception {
        var update = new FeatureUpdate(level, FeatureUpdate.UpgradeType.SAFE_DOWNGRADE);
        var finalized = admin.describeFeatures().featureMetadata().get().finalizedFeatures().get("transaction.version");
        short current = finalized == null ? 0 : finalized.maxVersionLevel();
        if (current == level) return;
        admin.updateFeatures(Map.of("transaction.version", update), new UpdateFeaturesOptions()).all().get();
    }

    void everyCombination(short level) throws Exception {
        for (int coordinator : BROKERS) {
            String id = coordinatedBy(coordinator, "__transaction_state", "payer-" + level);
            try (var producer = producer(id)) {
                producer.initTransactions();
                for (int groupCoordinator : BROKERS) {
                    String group = coordinatedBy(groupCoordinator, "__consumer_offsets", "group-of-" + id);
                    try (var consumer = consumer(group)) {
                        for (var leaders : List.of(List.of(1), List.of(2), BROKERS)) {
                            runTransactions(producer, leaders, consumer);
                        }
                    }
                }
            }
        }
        System.out.println(transactions + " transactions up to transaction.version " + level);
    }

    /** Runs a transaction that commits, one that aborts, and another that commits. */
    void runTransactions(KafkaProducer<String, String> producer, List<Integer> leaders, KafkaConsumer<?, ?> consumer) {
        for (boolean commits : new boolean[] {true, false, true}) {
            int number = ++transactions;
            producer.beginTransaction();
            for (int i = 0; i < RECORDS; i++) {
                for (int leader : leaders) {
                    String value = number + "/" + i;
                    producer.send(new ProducerRecord<>(TOPIC, leader - 1, null, value));
                    if (commits) committed.get(ledBy(leader)).add(value);
                }
            }
            var offset = new OffsetAndMetadata(number, Optional.of(0), commits ? "committed" : "aborted");
            producer.sendOffsetsToTransaction(Map.of(ledBy(1), offset), consumer.groupMetadata());
            if (commits) producer.commitTransaction();
            else producer.abortTransaction();
            // The consumer waits until the transaction has ended.
            long found = consumer.committed(Set.of(ledBy(1))).get(ledBy(1)).offset();
            expect("offset of " + consumer.groupMetadata().groupId(), commits ? number : number - 1L, found);
        }
    }

    /** Returns a name, starting with `prefix`, of a transaction or group whose coordinator is on the broker. */
    String coordinatedBy(int broker, String topic, String prefix) throws Exception {
        var partitions = partitions(topic);
        for (int i = 0; i < 1000; i++) {
            String name = prefix + "-" + i;
            int partition = (name.hashCode() & Integer.MAX_VALUE) % partitions.size();
            if (partitions.get(partition).leader().id() == broker) return name;
        }
        throw new AssertionError("broker " + broker + " leads no partition of " + topic);
    }

    void readFromLeaders() throws Exception {
        for (var info : partitions(TOPIC)) {
            var partition = new TopicPartition(TOPIC, info.partition());
            String what = "committed records of " + partition + " from broker " + info.leader().id();
            List<String> found = read(partition);
            expect(what, committed.get(partition), found);
            System.out.println(found.size() + " " + what);
        }
    }

    List<String> read(TopicPartition partition) throws Exception {
        List<String> values = new ArrayList<>();
        try (var consumer = consumer("reader")) {
            consumer.assign(List.of(partition));
            consumer.seekToBeginning(List.of(partition));
            var latest = admin.listOffsets(Map.of(partition, OffsetSpec.latest()));
            long end = latest.partitionResult(partition).get().offset();
            waitUntil(partition + " is read up to " + end, () -> {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
                return consumer.position(partition) >= end;
            });
        }
        return values;
    }

    /** Makes the other broker the leader of each partition. */
    void swapLeaders() throws Exception {
        Map<TopicPartition, Optional<NewPartitionReassignment>> swapped = new HashMap<>();
        for (int broker : BROKERS) {
            swapped.put(ledBy(broker), Optional.of(new NewPartitionReassignment(List.of(3 - broker, broker))));
        }
        admin.alterPartitionReassignments(swapped).all().get();
        admin.electLeaders(ElectionType.PREFERRED, swapped.keySet()).all().get();
        waitUntil("the leaders are swapped", () -> {
            return partitions(TOPIC).stream().allMatch(info -> info.leader().id() == 2 - info.partition());
        });
    }

    List<TopicPartitionInfo> partitions(String topic) throws Exception {
        return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
    }

    static void waitUntil(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.currentTimeMillis() + SETTLES_WITHIN_MS;
        while (!condition.call()) {
            if (System.currentTimeMillis() > deadline) throw new AssertionError("not in time: " + what);
            Thread.sleep(50);
        }
    }

    KafkaProducer<String, String> producer(String id) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "transactional.id", id);
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    KafkaConsumer<String, String> consumer(String group) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", group,
            "isolation.level", "read_committed", "enable.auto.commit", "false");
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    static void expect(String what, Object wanted, Object found) {
        if (!wanted.equals(found)) throw new AssertionError(what + ": expected " + wanted + ", found " + found);
    }
}
