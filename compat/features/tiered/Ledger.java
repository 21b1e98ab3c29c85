import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

/** Writes transactions to one partition, and checks what is read back. Answers each line of input with one line. */
public class Ledger {
    static final TopicPartition PARTITION = new TopicPartition("ledger", 0);
    static final String TOPIC = PARTITION.topic();
    static final int RECORD_BYTES = 8 * 1024;
    static final int RECORDS_PER_TRANSACTION = 40;
    /** In the future, so that a search by timestamp finds no transaction marker. */
    static final long FIRST_TIMESTAMP = System.currentTimeMillis() + 1_800_000;

    /** The offset of each committed record. Its place in this list determines its value and its timestamp. */
    final List<Long> committed = new ArrayList<>();
    Admin admin;
    Producer<byte[], byte[]> committing, aborting;

    Ledger(String servers) {
        connect(servers);
    }

    void connect(String servers) {
        admin = Admin.create(Map.of("bootstrap.servers", servers));
        committing = producer(servers, "committing");
        aborting = producer(servers, "aborting");
    }

    public static void main(String[] args) {
        try {
            var ledger = new Ledger(args[0]);
            for (var lines = new Scanner(System.in); lines.hasNextLine(); )
                System.out.println(ledger.answer(lines.nextLine().split(" ")));
        } catch (Throwable failure) {
            failure.printStackTrace();
        }
        System.exit(1);
    }

    Object answer(String[] words) throws Exception {
        switch (words[0]) {
            case "create" -> {
                var configs = Map.of("remote.storage.enable", "true", "segment.bytes", words[2], "local.retention.bytes", words[2]);
                admin.createTopics(List.of(new NewTopic(TOPIC, Map.of(0, ids(words[1]))).configs(configs))).all().get();
            }
            case "write" -> write(Integer.parseInt(words[1]), true);
            case "write-without-aborts" -> write(Integer.parseInt(words[1]), false);
            case "read" -> read(words[1]);
            case "move" -> {
                var target = Optional.of(new NewPartitionReassignment(ids(words[1])));
                admin.alterPartitionReassignments(Map.of(PARTITION, target)).all().get();
                while (!admin.listPartitionReassignments().reassignments().get().isEmpty()) Thread.sleep(100);
            }
            case "commit" -> {
                long offset = committed.get(committed.size() - 1) + 1;
                admin.alterConsumerGroupOffsets(TOPIC, Map.of(PARTITION, new OffsetAndMetadata(offset))).all().get();
                return offset;
            }
            case "position" -> {
                return admin.listConsumerGroupOffsets(TOPIC).partitionsToOffsetAndMetadata().get().get(PARTITION).offset();
            }
            case "restored" -> {
                committing.close(Duration.ZERO);
                aborting.close(Duration.ZERO);
                connect(words[1]);
            }
            case "delete" -> admin.deleteTopics(List.of(TOPIC)).all().get();
            case "leader" -> {
                return admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC).partitions().get(0).leader().id();
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return committed.size();
    }

    static List<Integer> ids(String text) {
        return Arrays.stream(text.split(",")).map(Integer::valueOf).toList();
    }

    static Producer<byte[], byte[]> producer(String servers, String id) {
        Map<String, Object> config = Map.of("bootstrap.servers", servers, "transactional.id", id, "batch.size", 100_000,
            "transaction.timeout.ms", 300_000, "max.block.ms", 300_000);
        var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
        producer.initTransactions();
        return producer;
    }

    static byte[] valueOf(int number) {
        var value = new byte[RECORD_BYTES];
        new Random(number).nextBytes(value);
        return value;
    }

    static ProducerRecord<byte[], byte[]> record(int number) {
        return new ProducerRecord<>(TOPIC, 0, FIRST_TIMESTAMP + number, null, valueOf(number));
    }

    /** One aborted transaction spans all that a call writes, so its marker lies segments behind its first record. */
    void write(int bytes, boolean hasAborts) throws Exception {
        aborting.beginTransaction();
        for (int written = 0; written < bytes; written += RECORDS_PER_TRANSACTION * RECORD_BYTES) {
            if (hasAborts) aborting.send(record(-1)).get();
            committing.beginTransaction();
            var sent = new ArrayList<java.util.concurrent.Future<RecordMetadata>>();
            while (sent.size() < RECORDS_PER_TRANSACTION) sent.add(committing.send(record(committed.size() + sent.size())));
            committing.commitTransaction();
            for (var each : sent) committed.add(each.get().offset());
        }
        aborting.abortTransaction();
    }

    void read(String servers) {
        Map<String, Object> config = Map.of("bootstrap.servers", servers, "isolation.level", "read_committed",
            "auto.offset.reset", "none", "fetch.max.wait.ms", 50);
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(PARTITION));
            consumer.seek(PARTITION, 0);
            for (int next = 0; next < committed.size(); ) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    if (record.offset() != committed.get(next) || !Arrays.equals(record.value(), valueOf(next)))
                        throw new AssertionError("expected the record of offset " + committed.get(next) + ", got " + record);
                    next++;
                }
            }
            for (int number = 0; number < committed.size(); number += 97) {
                var found = consumer.offsetsForTimes(Map.of(PARTITION, FIRST_TIMESTAMP + number)).get(PARTITION);
                if (found.offset() != committed.get(number))
                    throw new AssertionError("the timestamp of offset " + committed.get(number) + " leads to " + found);
            }
        }
    }
}
