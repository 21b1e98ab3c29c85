import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;

/**
 * Scenarios for a broker that offers what a release of Apache Kafka offers, with the client of that release. System
 * properties: kafka.version, and what the broker must show: metadata.version (0: none) and recovery.threads.
 */
public class Poses {
    private Poses() {}

    public static void main(String[] wanted) {
        Runner.scenario("the API versions are those of the release", OfferedVersions::check);
        Runner.scenario("admin: describe the cluster, configurations and features", Poses::admin);
        Runner.scenario("an idempotent producer, and a group that continues at its offsets", Poses::group);
        Runner.scenario("transactions: copy a topic, commit and abort", Poses::transactions);
        Runner.run("kafka-clients " + System.getProperty("kafka.version"), wanted);
    }

    private static void admin() throws Exception {
        try (Admin admin = Clients.admin()) {
            var nodes = admin.describeCluster().nodes().get();
            Runner.assertEquals(1, nodes.size(), "brokers");
            var broker = new ConfigResource(ConfigResource.Type.BROKER, nodes.iterator().next().idString());
            var config = admin.describeConfigs(List.of(broker)).all().get().get(broker);
            Runner.assertEquals(System.getProperty("recovery.threads"),
                config.get("num.recovery.threads.per.data.dir").value(), "num.recovery.threads.per.data.dir");

            var features = admin.describeFeatures().featureMetadata().get().finalizedFeatures();
            var metadataVersion = features.get("metadata.version");
            Runner.assertEquals(Integer.getInteger("metadata.version"),
                metadataVersion == null ? 0 : (int) metadataVersion.maxVersionLevel(), "metadata.version");
        }
    }

    private static void group() throws Exception {
        String topic = Clients.newTopic("shared", 2);
        Map<String, Object> settings = Map.of("group.id", Runner.unique("group"));
        try (var producer = Clients.producer(Map.of("enable.idempotence", true, "acks", "all"))) {
            for (String prefix : List.of("a", "b")) {
                Clients.send(producer, topic, Clients.numbered(prefix, 6));
                producer.flush();
                try (var consumer = Clients.consumer(settings)) {
                    consumer.subscribe(List.of(topic));
                    var values = Clients.poll(consumer, 6).stream().sorted().toList();
                    Runner.assertEquals(Clients.numbered(prefix, 6), values, "values");
                }
            }
        }
    }

    /** Reads five values of `from` in a group, and sends them and the group's offset in a transaction. */
    private static void copyFive(KafkaProducer<String, String> producer, String from, String to, boolean commits) {
        Map<String, Object> settings =
            Map.of("group.id", from, "enable.auto.commit", false, "max.poll.records", 5);
        try (KafkaConsumer<String, String> consumer = Clients.consumer(settings)) {
            consumer.subscribe(List.of(from));
            var values = Clients.poll(consumer, 5);
            var partition = new TopicPartition(from, 0);
            producer.beginTransaction();
            Clients.send(producer, to, values);
            producer.sendOffsetsToTransaction(
                Map.of(partition, new OffsetAndMetadata(consumer.position(partition))), consumer.groupMetadata());
            producer.flush();
            if (commits) producer.commitTransaction();
            else producer.abortTransaction();
        }
    }

    private static void transactions() throws Exception {
        String from = Clients.newTopic("from", 1), to = Clients.newTopic("to", 1);
        Clients.produce(from, Clients.numbered("v", 10));
        try (var producer = Clients.producer(Map.of("transactional.id", Runner.unique("id")))) {
            producer.initTransactions();
            for (boolean commits : List.of(true, false, true)) copyFive(producer, from, to, commits);
        }
        Runner.eventually("each value is committed once", () ->
            Clients.values(to, "read_committed").equals(Clients.numbered("v", 10)));
        Runner.assertEquals(15, Clients.values(to, "read_uncommitted").size(), "values with the aborted ones");
    }
}
