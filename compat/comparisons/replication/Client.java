import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Answers each line `ID read TOPIC` or `ID send TOPIC VALUE ACKS [TIMEOUT]` with a line `ID OUTCOME`. */
public class Client {
  public static void main(String[] args) throws Exception {
    var lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null; ) {
      String[] words = line.split(" ");
      var config = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0]));
      System.out.println(words[0] + " " + (words[1].equals("read") ? read(config, words[2]) : send(config, words)));
    }
  }

  static String send(Map<String, Object> config, String[] words) throws InterruptedException {
    config.put("acks", words[4]);
    if (words.length > 5) config.putAll(Map.of("retries", "0", "request.timeout.ms", words[5]));
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>(words[2], words[3])).get();
      return "acknowledged";
    } catch (ExecutionException error) {
      return error.getCause().getClass().getSimpleName();
    }
  }

  static String read(Map<String, Object> config, String topic) {
    var partition = new TopicPartition(topic, 0);
    var values = new ArrayList<String>();
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.seekToBeginning(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      while (consumer.position(partition) < end) consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
    }
    return String.join(",", values);
  }
}
