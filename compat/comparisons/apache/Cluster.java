// Writes and prints all kinds of data that a cluster stores, with Apache Kafka's own clients.
//   Cluster fill BOOTSTRAP ROUND [new]      writes data of each kind; with `new` also uses the consumer protocol
//                                           (KIP-848) and transactions
//   Cluster show BOOTSTRAP SASL_BOOTSTRAP   prints all data, one item per line, sorted
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ConfigEntry.ConfigSource;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Cluster {
    static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
    static final Set<ConfigSource> SET_BY_USERS = Set.of(
        ConfigSource.DYNAMIC_TOPIC_CONFIG, ConfigSource.DYNAMIC_BROKER_CONFIG,
        ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG, ConfigSource.DYNAMIC_GROUP_CONFIG,
        ConfigSource.DYNAMIC_CLIENT_METRICS_CONFIG);

    public static void main(String[] args) throws Exception {
        Map<String, Object> client = new HashMap<>(Map.of("bootstrap.servers", args[1]));
        try (Admin admin = Admin.create(client)) {
            if (args[0].equals("show")) show(admin, args[1], args[2]);
            else fill(admin, args[1], args[2]);
            if (args[0].equals("fill") && args.length > 3) fillNew(admin, args[1], args[2]);
        }
        // Some threads of the clients would keep the JVM running for a while.
        System.exit(0);
    }

    static void fill(Admin admin, String bootstrap, String round) throws Exception {
        String topic = "topic-" + round;
        admin.createTopics(List.of(
            new NewTopic(topic, 3, (short) 1).configs(Map.of("retention.ms", "-1", "min.insync.replicas", "1")),
            new NewTopic("compacted-" + round, 1, (short) 1).configs(Map.of("cleanup.policy", "compact")))).all().get();
        produce(bootstrap, topic);
        produce(bootstrap, "compacted-" + round);
        rollSegments(bootstrap, topic);
        admin.deleteRecords(Map.of(new TopicPartition(topic, 0), RecordsToDelete.beforeOffset(3))).all().get();

        alter(admin, ConfigResource.Type.TOPIC, topic, "max.message.bytes", "1048588");
        alter(admin, ConfigResource.Type.BROKER, "", "log.cleaner.min.cleanable.ratio", "0.6");
        alter(admin, ConfigResource.Type.BROKER, "1", "log.cleaner.max.compaction.lag.ms", "86400000" + round.length());

        admin.createAcls(List.of(
            acl(ResourceType.TOPIC, topic, PatternType.LITERAL, "User:alice", "*", AclOperation.READ, AclPermissionType.ALLOW),
            acl(ResourceType.GROUP, "g-" + round, PatternType.PREFIXED, "User:*", "10.0.0.1", AclOperation.DESCRIBE, AclPermissionType.DENY)
        )).all().get();

        quota(admin, Map.of("user", "alice", "client-id", "app-" + round), "producer_byte_rate", 1e6);
        quota(admin, Map.of("user", "bob-" + round), "consumer_byte_rate", 2.5e6);
        Map<String, String> anyone = new HashMap<>();
        anyone.put("client-id", null);
        quota(admin, anyone, "request_percentage", 50);
        quota(admin, Map.of("ip", "127.0.0.9"), "connection_creation_rate", 7);

        for (ScramMechanism mechanism : List.of(ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512)) {
            admin.alterUserScramCredentials(List.of(
                new UserScramCredentialUpsertion("user-" + round, new ScramCredentialInfo(mechanism, 4096), "secret"))).all().get();
        }

        consume(bootstrap, topic, "classic-" + round, Map.of("group.protocol", "classic"));
        admin.alterConsumerGroupOffsets("by-hand-" + round, Map.of(
            new TopicPartition(topic, 1), new OffsetAndMetadata(2, Optional.of(0), "marked by hand"))).all().get();
    }

    static void fillNew(Admin admin, String bootstrap, String round) throws Exception {
        String topic = "topic-" + round;
        // Enables group.version if needed: a cluster that an earlier release of Odradek has formatted lacks that
        // feature.
        var features = admin.describeFeatures().featureMetadata().get().finalizedFeatures();
        if (!features.containsKey("group.version")) {
            var on = new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.UPGRADE);
            admin.updateFeatures(Map.of("group.version", on), new UpdateFeaturesOptions()).all().get();
        }
        consume(bootstrap, topic, "consumer-" + round, Map.of("group.protocol", "consumer"));
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "transactional.id", "payments-" + round);
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.initTransactions();
            for (boolean commits : new boolean[] {true, false, true}) {
                producer.beginTransaction();
                for (int i = 0; i < 5; i++) producer.send(new ProducerRecord<>(topic, 1, null, new byte[] {(byte) i}));
                if (commits) producer.commitTransaction();
                else producer.abortTransaction();
            }
        }
    }

    /** Writes records with keys, tombstones and headers to all partitions, with every codec. */
    static void produce(String bootstrap, String topic) throws Exception {
        for (String codec : CODECS) {
            Map<String, Object> config = Map.of(
                "bootstrap.servers", bootstrap, "compression.type", codec, "linger.ms", 20, "acks", "all");
            try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
                for (int i = 0; i < 60; i++) {
                    byte[] value = i % 10 == 9 ? null : (codec + " " + i + " " + "x".repeat(i * 7)).getBytes(StandardCharsets.UTF_8);
                    var record = new ProducerRecord<>(topic, null, 1_700_000_000_000L + i, ("key-" + i).getBytes(StandardCharsets.UTF_8), value);
                    record.headers().add("codec", codec.getBytes(StandardCharsets.UTF_8)).add("empty", null);
                    producer.send(record);
                }
                producer.flush();
            }
        }
    }

    /** Writes more than log.segment.bytes to the last partition. */
    static void rollSegments(String bootstrap, String topic) throws Exception {
        try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap), new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int i = 0; i < 200; i++) producer.send(new ProducerRecord<>(topic, 2, null, new byte[10_000]));
            producer.flush();
        }
    }

    /** Reads some records in a group, commits the offsets and leaves. */
    static void consume(String bootstrap, String topic, String group, Map<String, String> settings) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "group.id", group,
            "auto.offset.reset", "earliest", "max.poll.records", 25, "enable.auto.commit", "false"));
        config.putAll(settings);
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            int read = 0;
            while (read < 100) read += consumer.poll(Duration.ofSeconds(1)).count();
            consumer.commitSync();
        }
    }

    static void alter(Admin admin, ConfigResource.Type type, String name, String key, String value) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, name), List.of(change))).all().get();
    }

    static AclBinding acl(ResourceType type, String name, PatternType pattern, String principal, String host, AclOperation operation, AclPermissionType permission) {
        return new AclBinding(new ResourcePattern(type, name, pattern), new AccessControlEntry(principal, host, operation, permission));
    }

    static void quota(Admin admin, Map<String, String> entity, String key, double value) throws Exception {
        admin.alterClientQuotas(List.of(new ClientQuotaAlteration(
            new ClientQuotaEntity(entity), List.of(new ClientQuotaAlteration.Op(key, value))))).all().get();
    }

    // Output of all data

    static void show(Admin admin, String bootstrap, String saslBootstrap) throws Exception {
        Set<String> lines = new TreeSet<>();
        lines.add("cluster " + admin.describeCluster().clusterId().get());
        admin.describeFeatures().featureMetadata().get().finalizedFeatures()
            .forEach((name, range) -> lines.add("feature " + name + " " + range.maxVersionLevel()));
        var topics = admin.describeTopics(admin.listTopics().names().get()).allTopicNames().get().values();
        for (var topic : topics) {
            lines.add("topic " + topic.name() + " id " + topic.topicId() + " partitions " + topic.partitions().size());
            for (var partition : topic.partitions()) lines.add(records(admin, bootstrap, new TopicPartition(topic.name(), partition.partition())));
        }
        configs(admin, lines);
        for (AclBinding acl : admin.describeAcls(AclBindingFilter.ANY).values().get()) lines.add("acl " + acl);
        admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get()
            .forEach((entity, values) -> lines.add("quota " + new java.util.TreeMap<>(entity.entries()) + " " + new java.util.TreeMap<>(values)));
        for (var user : admin.describeUserScramCredentials().all().get().values()) {
            for (var credential : user.credentialInfos()) {
                String mechanism = credential.mechanism().mechanismName();
                lines.add("user " + user.name() + " " + mechanism + " " + credential.iterations() + " " + logsIn(saslBootstrap, mechanism, user.name()));
            }
        }
        for (var group : admin.listGroups().all().get()) groupOffsets(admin, group.groupId(), lines);
        lines.forEach(System.out::println);
    }

    /** Offset range, number and digest of all records in a partition. */
    static String records(Admin admin, String bootstrap, TopicPartition partition) throws Exception {
        long start = admin.listOffsets(Map.of(partition, OffsetSpec.earliest())).partitionResult(partition).get().offset();
        long end = admin.listOffsets(Map.of(partition, OffsetSpec.latest())).partitionResult(partition).get().offset();
        String name = "records " + partition + " from " + start;
        // The coordinators keep writing to internal topics; groupOffsets() compares the committed offsets instead.
        if (partition.topic().startsWith("__")) return name;
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        long count = 0;
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "enable.auto.commit", "false");
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, start);
            while (consumer.position(partition) < end) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    count++;
                    digest.update(ByteBuffer.allocate(24).putLong(record.offset()).putLong(record.timestamp())
                        .putInt(record.timestampType().id).putInt(record.leaderEpoch().orElse(-1)).array());
                    for (byte[] part : new byte[][] {record.key(), record.value()}) {
                        digest.update(ByteBuffer.allocate(4).putInt(part == null ? -1 : part.length).array());
                        if (part != null) digest.update(part);
                    }
                    for (var header : record.headers()) {
                        digest.update(header.key().getBytes(StandardCharsets.UTF_8));
                        if (header.value() != null) digest.update(header.value());
                    }
                }
            }
        }
        return name + " to " + end + " count " + count + " sha256 " + HexFormat.of().formatHex(digest.digest(), 0, 12);
    }

    static void configs(Admin admin, Set<String> lines) throws Exception {
        Collection<ConfigResource> resources = new ArrayList<>(admin.listConfigResources().all().get());
        resources.add(new ConfigResource(ConfigResource.Type.BROKER, ""));
        resources.removeIf(resource -> resource.type() == ConfigResource.Type.BROKER_LOGGER);
        admin.describeConfigs(resources).all().get().forEach((resource, config) -> config.entries().stream()
            .filter(entry -> SET_BY_USERS.contains(entry.source()))
            .forEach(entry -> lines.add("config " + resource.type() + " '" + resource.name() + "' " + entry.name() + "=" + entry.value())));
    }

    static String logsIn(String bootstrap, String mechanism, String user) throws Exception {
        String module = "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"" + user + "\" password=\"secret\";";
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "security.protocol", "SASL_PLAINTEXT",
            "sasl.mechanism", mechanism, "sasl.jaas.config", module, "request.timeout.ms", 15_000, "default.api.timeout.ms", 15_000);
        try (Admin admin = Admin.create(config)) {
            admin.describeCluster().clusterId().get();
            return "logs in";
        } catch (java.util.concurrent.ExecutionException error) {
            return "is refused: " + error.getCause();
        }
    }

    static void groupOffsets(Admin admin, String group, Set<String> lines) throws Exception {
        admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().forEach((partition, offset) ->
            lines.add("group " + group + " " + partition + " at " + offset.offset() + " epoch " + offset.leaderEpoch().orElse(-1) + " '" + offset.metadata() + "'"));
    }
}
