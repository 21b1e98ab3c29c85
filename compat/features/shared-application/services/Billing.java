// The service of services.js on Apache Kafka's Java clients.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

public class Billing {
    public static void main(String[] args) throws Exception {
        var config = new Properties();
        config.put("bootstrap.servers", args[1]);
        if (args[0].equals("streams")) streams(config, args[2]);
        else consumer(config, args[0].equals("KIP-848"), args[2]);
    }

    static boolean isBilled(String order) {
        Utils.sleep(300);
        if (order.equals("broken")) {
            System.err.println("the handler has failed");
            throw new IllegalStateException(order);
        }
        return !order.equals("cancelled");
    }

    static void consumer(Properties config, boolean isKip848, String variant) throws Exception {
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        config.put("group.id", "billing");
        if (isKip848) config.putAll(Map.of("group.protocol", "consumer", "enable.auto.commit", false));
        else config.put("auto.commit.interval.ms", 100);
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("orders"));
        try {
            while (true) {
                var orders = consumer.poll(Duration.ofMillis(100));
                for (var order : orders)
                    if (isBilled(order.value())) producer.send(new ProducerRecord<>("invoices", order.value())).get();
                if (isKip848 && !orders.isEmpty()) consumer.commitSync();
            }
        } finally {
            if (isKip848 || variant.equals("close")) consumer.close();
        }
    }

    /** An order passes a repartition topic and a store. */
    static void streams(Properties config, String variant) {
        config.put("application.id", "billing");
        config.put("state.dir", "state");
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        if (!variant.equals("slow")) config.put("commit.interval.ms", 100);
        if (variant.equals("KIP-1071")) config.put("group.protocol", "streams");
        var builder = new StreamsBuilder();
        builder.<String, String>stream("orders").filter((key, order) -> isBilled(order))
                .groupBy((key, order) -> order).reduce((former, order) -> order).toStream().to("invoices");
        new KafkaStreams(builder.build(), config).start();
    }
}
