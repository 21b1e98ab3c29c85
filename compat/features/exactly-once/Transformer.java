// The transformer for Apache Kafka's Java client, see clients.js.
//   Transformer transform BOOTSTRAP
//   Transformer read BOOTSTRAP
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Transformer {
    static final Duration POLL = Duration.ofMillis(100);

    public static void main(String[] args) {
        if (args[0].equals("read")) read(args[1]);
        else transform(args[1]);
    }

    static void transform(String bootstrap) {
        var producer = producer(bootstrap);
        producer.initTransactions();
        var consumer = consumer(bootstrap, "transformers");
        consumer.subscribe(List.of("input"));
        while (true) {
            try {
                ConsumerRecords<String, String> records = consumer.poll(POLL);
                if (records.isEmpty()) continue;
                producer.beginTransaction();
                for (var record : records) producer.send(transformed(record));
                producer.sendOffsetsToTransaction(next(records), consumer.groupMetadata());
                producer.commitTransaction();
                System.out.println("committed " + records.count());
            } catch (KafkaException error) {
                System.err.println("aborting after " + error);
                // Throws if the producer cannot continue. Then the process ends, and is started again.
                producer.abortTransaction();
                rewind(consumer);
            }
        }
    }

    static ProducerRecord<String, String> transformed(ConsumerRecord<String, String> record) {
        String key = String.valueOf(record.offset());
        return new ProducerRecord<>("output", record.partition(), key, record.value().toUpperCase());
    }

    static Map<TopicPartition, OffsetAndMetadata> next(ConsumerRecords<String, String> records) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (var record : records) {
            var partition = new TopicPartition(record.topic(), record.partition());
            offsets.put(partition, new OffsetAndMetadata(record.offset() + 1));
        }
        return offsets;
    }

    /** Continues at the committed offsets, since the records of the aborted transaction must be read again. */
    static void rewind(KafkaConsumer<String, String> consumer) {
        consumer.committed(consumer.assignment()).forEach((partition, committed) -> {
            if (committed == null) consumer.seekToBeginning(List.of(partition));
            else consumer.seek(partition, committed);
        });
    }

    static void read(String bootstrap) {
        var consumer = consumer(bootstrap, "readers");
        consumer.subscribe(List.of("output"));
        while (true) {
            for (var record : consumer.poll(POLL)) {
                System.out.println(record.partition() + "\t" + record.key() + "\t" + record.value());
            }
        }
    }

    static KafkaConsumer<String, String> consumer(String bootstrap, String group) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap));
        config.put("group.id", group);
        config.put("isolation.level", "read_committed");
        config.put("enable.auto.commit", "false");
        config.put("auto.offset.reset", "earliest");
        config.put("session.timeout.ms", 1000);
        config.put("heartbeat.interval.ms", 200);
        config.put("request.timeout.ms", 2000);
        config.put("reconnect.backoff.max.ms", 100);
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    static KafkaProducer<String, String> producer(String bootstrap) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap));
        config.put("transactional.id", "transformer");
        config.put("transaction.timeout.ms", 3000);
        config.put("request.timeout.ms", 2000);
        config.put("reconnect.backoff.max.ms", 100);
        config.put("max.block.ms", 20_000);
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }
}
