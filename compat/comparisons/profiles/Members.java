// Members on Apache Kafka's Java clients; see clients.js.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;

public record Members(String id, String library, String protocol, String bootstrap, String name, String mode) {
    static final Duration POLL = Duration.ofSeconds(1), ONCE = Duration.ofMinutes(5);

    public static void main(String[] args) {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "off");
        for (var input = new Scanner(System.in); input.hasNextLine();) {
            String[] words = input.nextLine().split(" "), client = (words[1] + "/classic").split("/");
            new Thread(new Members(words[0], client[0], client[1], words[2], words[3], words[4])::run).start();
        }
        System.exit(0);
    }

    void say(String event, Object text) {
        System.out.println(id + " " + event + " " + text);
    }

    void handle(Object value) {
        say("read", value);
        try {
            if (mode.equals("slow")) Thread.sleep(5000);
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }

    void run() {
        var config = new Properties();
        config.put("bootstrap.servers", bootstrap);
        try {
            if (library.equals("streams")) streams(config);
            else if (protocol.equals("share")) share(config);
            else if (mode.equals("once")) once(config);
            else consume(config);
        } catch (Exception error) {
            say("error", error.getClass().getSimpleName());
        }
    }

    void streams(Properties config) {
        config.put("application.id", name);
        config.put("group.protocol", protocol);
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        // The interval of the other consumers, in place of 30 s.
        config.put("commit.interval.ms", 5000);
        config.put("state.dir", "state-" + UUID.randomUUID());
        var builder = new StreamsBuilder();
        builder.stream(name).foreach((key, value) -> handle(value));
        var streams = new KafkaStreams(builder.build(), config);
        streams.setUncaughtExceptionHandler(error -> {
            say("error", error.getClass().getSimpleName());
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
    }

    void share(Properties config) {
        config.put("group.id", name);
        var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.setAcknowledgementCommitCallback((offsets, error) -> {
            if (error != null) say("error", error.getClass().getSimpleName());
        });
        consumer.subscribe(List.of(name));
        while (true) {
            var records = consumer.poll(POLL);
            records.forEach(record -> handle(record.value()));
            if (mode.equals("commits") && !records.isEmpty()) consumer.commitSync();
        }
    }

    void once(Properties config) {
        config.put("fetch.max.wait.ms", 10_000);
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.assign(List.of(new TopicPartition(name, 0)));
        consumer.seek(new TopicPartition(name, 0), 0);
        say("waits", "");
        consumer.poll(ONCE).forEach(record -> handle(record.value()));
        say("done", "");
    }

    void consume(Properties config) {
        // An automatic commit is sent every 5 s even without new records, so that no connection would be idle.
        boolean commits = mode.equals("commits") || mode.equals("idle");
        config.put("group.id", name);
        config.put("group.protocol", protocol);
        config.put("auto.offset.reset", "earliest");
        config.put("enable.auto.commit", !commits && !mode.equals("holds"));
        if (mode.equals("static")) config.put("group.instance.id", "pod-1");
        if (mode.equals("watches")) config.put("metadata.max.age.ms", 2000);
        if (mode.equals("idle")) config.putAll(Map.of("connections.max.idle.ms", 5000, "heartbeat.interval.ms", 10_000));
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name), new ConsumerRebalanceListener() {
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}

            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

            public void onPartitionsLost(Collection<TopicPartition> partitions) {
                say("error", "lost its partitions");
            }
        });
        while (true) {
            var records = consumer.poll(POLL);
            records.forEach(record -> handle(record.value()));
            if (mode.equals("asks")) consumer.endOffsets(consumer.assignment());
            if (commits && !records.isEmpty()) consumer.commitSync();
        }
    }
}
