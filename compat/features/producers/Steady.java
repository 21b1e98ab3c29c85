import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** A producer at its defaults. See full-restarts.js for what this program does. */
public class Steady {
  public static void main(String[] args) throws Exception {
    var inputEnded = CompletableFuture.runAsync(Steady::readInput);
    int partitions = Integer.parseInt(args[2]), sent = 0;
    long ageMs = Long.parseLong(args[3]);
    Map<String, Object> config = Map.of("bootstrap.servers", args[0]);
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      for (; !inputEnded.isDone(); sent++) {
        boolean isReported = sent % 500 == 0;
        long sentMs = System.currentTimeMillis();
        producer.send(
            new ProducerRecord<>(args[1], sent % partitions, sentMs - ageMs, null, "" + sent),
            (metadata, error) -> {
              if (error != null) System.out.println("failed: " + error);
              else if (isReported && System.currentTimeMillis() - sentMs < 500) System.out.println("acknowledged");
            });
        Thread.sleep(1);
      }
    }
    System.out.println("sent " + sent);
  }

  static void readInput() {
    try {
      System.in.readAllBytes();
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
