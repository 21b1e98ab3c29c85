import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes the same keys, tombstones and transactions to any broker, and shows what a compaction has left.
 *
 * <pre>
 *   Compaction write BOOTSTRAP ROUND   adds records; each has its own batch, so that segments end at the same offsets
 *   Compaction compact BOOTSTRAP       lets the broker compact the topic
 *   Compaction show BOOTSTRAP          prints all records with their offsets
 * </pre>
 */
public class Compaction {
    static final String TOPIC = "keyed";
    static final TopicPartition PARTITION = new TopicPartition(TOPIC, 0);
    static final int STEPS = 150;
    static final int KEYS = 20;
    static final long STEP_MS = 1000;
    /** Segments end by size, which does not depend on the time of the markers. */
    static final Map<String, String> CONFIG =
            Map.of("segment.bytes", "1048576", "cleanup.policy", "delete", "retention.ms", "-1");
    static final String PADDING = " ".repeat(20_000);
    static final long START_MS = 1_700_000_000_000L;

    public static void main(String[] args) throws Exception {
        switch (args[0]) {
            case "write" -> write(args[1], Integer.parseInt(args[2]));
            case "compact" -> compact(args[1]);
            case "show" -> show(args[1]);
            default -> throw new IllegalArgumentException(args[0]);
        }
    }

    static void write(String bootstrap, int round) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            if (round == 1) admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 1).configs(CONFIG))).all().get();
            else alter(admin, "cleanup.policy", "delete");
        }
        Random random = new Random(round);
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
                var plain = producer(bootstrap, null);
                var transactional = producer(bootstrap, "compaction")) {
            transactional.initTransactions();
            for (int step = 0; step < STEPS; step++) {
                long timeMs = START_MS + (round * (long) STEPS + step) * STEP_MS;
                boolean inTransaction = random.nextInt(3) == 0;
                var producer = inTransaction ? transactional : plain;
                if (inTransaction) producer.beginTransaction();
                long last = 0;
                for (int i = random.nextInt(4); i >= 0; i--) {
                    last = send(producer, random, timeMs, round + "." + step + "." + i);
                }
                if (!inTransaction) continue;
                if (random.nextBoolean()) producer.commitTransaction();
                else producer.abortTransaction();
                // The marker must get the same offset everywhere, before the next record.
                while (end(admin) < last + 2) Thread.sleep(1);
            }
        }
    }

    static long end(Admin admin) throws Exception {
        return admin.listOffsets(Map.of(PARTITION, OffsetSpec.latest())).partitionResult(PARTITION).get().offset();
    }

    static long send(KafkaProducer<String, String> producer, Random random, long timeMs, String value) throws Exception {
        String key = "key " + random.nextInt(KEYS);
        String stored = random.nextInt(6) == 0 ? null : value + PADDING;
        Future<RecordMetadata> sent = producer.send(new ProducerRecord<>(TOPIC, 0, timeMs, key, stored));
        producer.flush();
        return sent.get().offset();
    }

    static KafkaProducer<String, String> producer(String bootstrap, String transactionalId) {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", bootstrap);
        if (transactionalId != null) properties.put("transactional.id", transactionalId);
        return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    }

    static void compact(String bootstrap) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            alter(admin, "min.cleanable.dirty.ratio", "0");
            alter(admin, "cleanup.policy", "compact");
        }
    }

    static void alter(Admin admin, String key, String value) throws Exception {
        var operation = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, TOPIC);
        admin.incrementalAlterConfigs(Map.of(topic, Arrays.asList(operation))).all().get();
    }

    static String trimmed(String value) {
        return value == null ? "null" : value.trim();
    }

    static void show(String bootstrap) {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", bootstrap);
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(PARTITION));
            consumer.seekToBeginning(List.of(PARTITION));
            long end = consumer.endOffsets(List.of(PARTITION)).get(PARTITION);
            while (consumer.position(PARTITION) < end) {
                for (var record : consumer.poll(java.time.Duration.ofMillis(200))) {
                    System.out.printf("%d %d %s=%s%n", record.offset(), record.timestamp(), record.key(), trimmed(record.value()));
                }
            }
        }
    }
}
