import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** See programs.js for the lines that this program reads and prints. */
public class Producers {
  public static void main(String[] args) throws Exception {
    var producers = new HashMap<String, KafkaProducer<String, String>>();
    var lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null; ) {
      List<String> words = List.of(line.split(" "));
      String name = words.get(0), topic = words.get(1);
      List<String> values = words.subList(2, words.size());
      boolean isTransactional = name.contains("transactional");
      try {
        var producer = producers.computeIfAbsent(name, id -> open(args[0], id, isTransactional));
        if (isTransactional) producer.beginTransaction();
        var sent = new LinkedHashMap<String, Future<?>>();
        for (String value : values) {
          if (value.equals("then")) lines.readLine();
          else sent.put(value, producer.send(new ProducerRecord<>(topic, 0, null, padded(value))));
        }
        if (isTransactional) producer.commitTransaction();
        sent.forEach((value, future) -> System.out.println(value + " " + outcomeOf(future)));
      } catch (Exception error) {
        for (String value : values) System.out.println(value + " failed: " + error);
      }
    }
  }

  static String padded(String value) {
    return value.equals("large") ? "x".repeat(200_000) : value;
  }

  static String outcomeOf(Future<?> future) {
    try {
      future.get();
      return "acknowledged";
    } catch (Exception error) {
      return "failed: " + error;
    }
  }

  static KafkaProducer<String, String> open(String bootstrap, String name, boolean isTransactional) {
    var config = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap, "batch.size", 0));
    config.putAll(Map.of("metadata.max.age.ms", 100, "request.timeout.ms", 15_000, "delivery.timeout.ms", 20_000));
    if (isTransactional) config.put("transactional.id", name);
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    if (isTransactional) producer.initTransactions();
    return producer;
  }
}
