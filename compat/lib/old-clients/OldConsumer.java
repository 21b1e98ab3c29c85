// Java 2.3.1 lacks classes that the suites' other programs use. With arguments this is a reader of compat/features/waits.
// Without, it runs members of compat/comparisons/profiles in the modes plain and holds.
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class OldConsumer {
    public static void main(String[] args) {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "off");
        if (args.length > 0) consume(args[1], args[2], Map.of(), "");
        for (var input = new Scanner(System.in); input.hasNextLine();) {
            String[] words = input.nextLine().split(" ");
            var config = Map.of("auto.offset.reset", "earliest", "enable.auto.commit", !words[4].equals("holds"));
            var member = new Thread(() -> consume(words[2], words[3], config, words[0] + " read "));
            member.setUncaughtExceptionHandler((thread, error) -> System.out.println(words[0] + " error " + error));
            member.start();
        }
        System.exit(0);
    }

    static void consume(String bootstrap, String name, Map<String, ?> own, String prefix) {
        var config = new HashMap<String, Object>(own);
        config.putAll(Map.of("bootstrap.servers", bootstrap, "group.id", name));
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        while (true) consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println(prefix + record.value()));
    }
}
