// A reader on Apache Kafka's Java clients; see bench/waits/readers.ts.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

public class Reader {
    static final Duration POLL = Duration.ofMillis(100);

    public static void main(String[] args) {
        String client = args[0], name = args[2];
        var config = new Properties();
        config.put("bootstrap.servers", args[1]);
        if (client.startsWith("streams/")) {
            config.put("application.id", name);
            config.put("group.protocol", client.substring("streams/".length()));
            config.put("default.key.serde", Serdes.StringSerde.class);
            config.put("default.value.serde", Serdes.StringSerde.class);
            var builder = new StreamsBuilder();
            builder.stream(name).foreach((key, value) -> System.out.println(value));
            new KafkaStreams(builder.build(), config).start();
            return;
        }
        config.put("group.id", name);
        if (client.equals("share")) {
            var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
            consumer.subscribe(List.of(name));
            while (true) consumer.poll(POLL).forEach(record -> System.out.println(record.value()));
        }
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        while (true) consumer.poll(POLL).forEach(record -> System.out.println(record.value()));
    }
}
