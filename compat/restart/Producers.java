import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** See scenarios.js for the lines that this program reads and prints. */
public class Producers {
  public static void main(String[] args) throws Exception {
    var producers = new HashMap<String, KafkaProducer<String, String>>();
    var lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null; ) {
      String[] words = line.split(" ");
      String name = words[0], topic = words[1], value = words[2];
      boolean isTransactional = name.contains("transactional");
      try {
        var producer = producers.computeIfAbsent(name, id -> open(args[0], id, isTransactional));
        if (isTransactional) producer.beginTransaction();
        producer.send(new ProducerRecord<>(topic, value)).get();
        if (isTransactional) producer.commitTransaction();
        System.out.println(value + " acknowledged");
      } catch (Exception error) {
        System.out.println(value + " failed: " + error);
      }
    }
  }

  static KafkaProducer<String, String> open(String bootstrap, String name, boolean isTransactional) {
    var config = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap));
    if (isTransactional) config.put("transactional.id", name);
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    if (isTransactional) producer.initTransactions();
    return producer;
  }
}
