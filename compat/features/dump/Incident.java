import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * `fill SERVERS SCHEMA_ID` writes a compacted, a truncated and a transactional topic, with one partition for each codec,
 * and lets a classic group and a KIP-848 group read a part of them. `resume SERVERS` prints the record at which each
 * group goes on in each partition, and commits nothing.
 */
public class Incident {
  static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
  static final List<String> TOPICS = List.of("compacted", "truncated", "transactional");
  /** Each group has the name of its protocol. */
  static final List<String> GROUPS = List.of("classic", "consumer");
  static final int KEYS = 20;
  static String servers;
  static int schemaId;

  public static void main(String[] args) throws Exception {
    servers = args[1];
    if (args[0].equals("fill")) {
      schemaId = Integer.parseInt(args[2]);
      fill();
    } else {
      for (String group : GROUPS)
        try (var consumer = consumer(group)) {
          for (var record : nthRecords(consumer, 1))
            System.out.println(group + " " + record.topic() + "-" + record.partition() + "@" + record.offset() + " " + record.key());
        }
    }
  }

  static void fill() throws Exception {
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", servers))) {
      var compacted = Map.of("cleanup.policy", "compact", "segment.ms", "60000", "min.cleanable.dirty.ratio", "0.001");
      admin.createTopics(TOPICS.stream().map(name ->
          new NewTopic(name, Optional.of(CODECS.size()), Optional.empty()).configs(name.equals("compacted") ? compacted : Map.of()))
          .toList()).all().get();
      for (int partition = 0; partition < CODECS.size(); partition++) {
        write(partition);
        // Offset 37 lies within a batch.
        admin.deleteRecords(Map.of(new TopicPartition("truncated", partition), RecordsToDelete.beforeOffset(37))).all().get();
      }
    }
    until("compaction", Incident::isCompacted);
    for (String group : GROUPS)
      try (var consumer = consumer(group)) {
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        for (var record : nthRecords(consumer, group.length()))
          offsets.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1, record.leaderEpoch(), ""));
        consumer.commitSync(offsets);
      }
  }

  static void write(int partition) {
    long hourAgo = System.currentTimeMillis() - 3_600_000;
    try (var producer = producer(partition, Map.of())) {
      for (int i = 0; i < 300; i++) {
        // Some keys are written only at the start, so that compaction leaves gaps within batches and between them.
        producer.send(record("compacted", partition, hourAgo + i, i < KEYS ? i : 2 * (i % 5), i));
        producer.send(record("truncated", partition, hourAgo + i, i, i));
        if (i % 25 == 24) producer.flush();
      }
      // This record is later than segment.ms, so it begins a new segment and the cleaner can take the first segment.
      producer.send(record("compacted", partition, System.currentTimeMillis(), KEYS, 1));
    }
    try (var producer = producer(partition, Map.of("transactional.id", "writer"))) {
      producer.initTransactions();
      // Every second transaction is aborted, including the last.
      for (int round = 0; round < 6; round++) {
        producer.beginTransaction();
        for (int i = 0; i < 5; i++) producer.send(record("transactional", partition, hourAgo + i, 5 * round + i, i));
        producer.flush();
        if (round % 2 == 0) producer.commitTransaction();
        else producer.abortTransaction();
      }
    }
  }

  /** Returns a record with two headers. Its value names the schema, or is null for every seventh number. */
  static ProducerRecord<String, byte[]> record(String topic, int partition, long timestamp, int key, int number) {
    byte[] bytes = new byte[200];
    new Random(number).nextBytes(bytes);
    byte[] value = number % 7 == 0 ? null : ByteBuffer.wrap(bytes).put((byte) 0).putInt(schemaId).array();
    var record = new ProducerRecord<>(topic, partition, timestamp, "key-" + key, value);
    record.headers().add("number", String.valueOf(number).getBytes()).add("empty", null);
    return record;
  }

  static boolean isCompacted() {
    try (var consumer = consumer("classic")) {
      var partitions = consumer.partitionsFor("compacted").stream().map(p -> new TopicPartition(p.topic(), p.partition())).toList();
      consumer.assign(partitions);
      var ends = consumer.endOffsets(partitions);
      int count = 0;
      while (partitions.stream().anyMatch(p -> consumer.position(p) < ends.get(p))) count += consumer.poll(Duration.ofMillis(100)).count();
      return count == partitions.size() * (KEYS + 1);
    }
  }

  /** Subscribes to all topics, and returns the nth record that arrives from each partition. */
  static Collection<ConsumerRecord<String, byte[]>> nthRecords(KafkaConsumer<String, byte[]> consumer, int n) throws Exception {
    var counts = new HashMap<String, Integer>();
    var found = new TreeMap<String, ConsumerRecord<String, byte[]>>();
    consumer.subscribe(TOPICS);
    until("a record of each partition", () -> {
      for (var record : consumer.poll(Duration.ofMillis(100))) {
        String partition = record.topic() + "-" + record.partition();
        if (counts.merge(partition, 1, Integer::sum) == n) found.put(partition, record);
      }
      return found.size() == TOPICS.size() * CODECS.size();
    });
    return found.values();
  }

  static void until(String what, Callable<Boolean> holds) throws Exception {
    for (long deadline = System.currentTimeMillis() + 90_000; !holds.call(); Thread.sleep(50))
      if (System.currentTimeMillis() > deadline) throw new IllegalStateException("waited in vain for " + what);
  }

  static KafkaProducer<String, byte[]> producer(int partition, Map<String, Object> more) {
    var config = new HashMap<>(more);
    config.putAll(Map.of("bootstrap.servers", servers, "compression.type", CODECS.get(partition), "linger.ms", 1000));
    return new KafkaProducer<>(config, new StringSerializer(), new ByteArraySerializer());
  }

  static KafkaConsumer<String, byte[]> consumer(String group) {
    Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", group, "group.protocol", group,
        "enable.auto.commit", false, "auto.offset.reset", "earliest", "isolation.level", "read_committed");
    return new KafkaConsumer<>(config, new StringDeserializer(), new ByteArrayDeserializer());
  }
}
