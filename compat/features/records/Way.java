// The way of the package for Java, and the keys of Kafka's Java client. See other-ways.js.
// It borrows the package's own JSON, and the table's checker judges the result.
package odradek.junit;

import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class Way {
    public static void main(String[] args) throws Exception {
        if (args[0].equals("keys")) writeKeys();
        else runJob(Json.parse(Files.readString(Path.of("job.json"))));
    }

    static void runJob(Json job) throws Exception {
        try (var broker = Broker.start("--data-dir=data", "--schema-registry=0", "--formats=" + Json.write(job.get("formats").value()))) {
            for (var write : items(job, "writes"))
                for (var row : items(write, "rows"))
                    broker.produce(write.text("topic"), record(job, Json.parse(row.text("key")).value(), Json.parse(row.text("value")).value()));
            for (var copy : items(job, "copies"))
                for (var message : broker.waitForDecodedMessages(copy.text("from"), 0))
                    broker.produce(copy.text("to"), record(job, message.get("key"), message.get("value")));
            var read = new HashMap<Object, List<?>>();
            for (var topic : items(job, "reads"))
                read.put(topic.value(), broker.waitForDecodedMessages((String) topic.value(), 0).stream().map(Way::row).toList());
            Files.writeString(Path.of("read.json"), Json.write(read));
        }
    }

    static List<Json> items(Json object, String name) {
        return object.get(name).list(item -> item);
    }

    static NewRecord record(Json job, Object key, Object value) {
        var record = NewRecord.json(value).keyJson(key);
        for (var header : items(job, "headers")) record.header(header.text("key"), HexFormat.of().parseHex(header.text("hex")));
        return record;
    }

    static Map<String, String> row(Map<String, Object> message) {
        if (message.get("key") instanceof BigDecimal) throw new AssertionError("a key of 64 bits is no Long: " + message);
        return Map.of("key", Json.write(message.get("key")), "value", Json.write(message.get("value")));
    }

    static void writeKeys() throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"));
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            for (var key : Files.readAllLines(Path.of("keys.txt"))) producer.send(new ProducerRecord<>(System.getenv("TOPIC"), key, ""));
        }
    }
}
