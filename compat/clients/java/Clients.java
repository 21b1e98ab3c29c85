import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Clients with the settings that all scenarios share. */
final class Clients {
    static final Duration POLL = Duration.ofMillis(100);

    private Clients() {}

    static Admin admin() {
        return Admin.create(settings(Map.of()));
    }

    static KafkaProducer<String, String> producer(Map<String, Object> settings) {
        return new KafkaProducer<>(settings(settings), new StringSerializer(), new StringSerializer());
    }

    static KafkaConsumer<String, String> consumer(Map<String, Object> settings) {
        Map<String, Object> all = settings(settings);
        all.put("auto.offset.reset", "earliest");
        // A fetch at the end of a partition delays the requests that follow it on the connection.
        all.put("fetch.max.wait.ms", 20);
        return new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer());
    }

    private static Map<String, Object> settings(Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(settings);
        all.put("bootstrap.servers", Runner.BOOTSTRAP);
        return all;
    }

    static String newTopic(String prefix, int partitions) throws Exception {
        String topic = Runner.unique(prefix);
        try (Admin admin = admin()) {
            admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 1))).all().get();
        }
        return topic;
    }

    /** Sends the values in turn to the partitions of the topic, without waiting for the answers. */
    static void send(KafkaProducer<String, String> producer, String topic, List<String> values) {
        int partitions = producer.partitionsFor(topic).size();
        for (int i = 0; i < values.size(); i++) {
            producer.send(new ProducerRecord<>(topic, i % partitions, null, values.get(i)));
        }
    }

    static void produce(String topic, List<String> values) {
        try (var producer = producer(Map.of())) {
            send(producer, topic, values);
        }
    }

    /** Polls until `count` values have arrived, and returns them. */
    static List<String> poll(KafkaConsumer<String, String> consumer, int count) {
        List<String> values = new ArrayList<>();
        while (values.size() < count) consumer.poll(POLL).forEach(record -> values.add(record.value()));
        return values;
    }

    /** Returns `count` values: PREFIX0, PREFIX1, ... */
    static List<String> numbered(String prefix, int count) {
        List<String> values = new ArrayList<>();
        for (int i = 0; i < count; i++) values.add(prefix + i);
        return values;
    }

    /** Returns all records of the topic that the isolation level shows, partition by partition. */
    static List<ConsumerRecord<String, String>> records(String topic, String isolation) {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        try (var consumer = consumer(Map.of("isolation.level", isolation))) {
            int partitions = consumer.partitionsFor(topic).size();
            for (int partition = 0; partition < partitions; partition++) {
                var assigned = new TopicPartition(topic, partition);
                consumer.assign(List.of(assigned));
                consumer.seekToBeginning(List.of(assigned));
                long end = consumer.endOffsets(List.of(assigned)).get(assigned);
                while (consumer.position(assigned) < end) consumer.poll(POLL).forEach(records::add);
            }
        }
        return records;
    }

    /** Returns the values of all records that the isolation level shows, sorted. */
    static List<String> values(String topic, String isolation) {
        return records(topic, isolation).stream().map(ConsumerRecord::value).sorted().toList();
    }
}
