import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Starts the image with both classes of Testcontainers' Kafka module, and runs a client: Main.java IMAGE CLIENT */
public class Main {
  public static void main(String[] args) throws Exception {
    var image = DockerImageName.parse(args[0]);
    try (var kafka = new KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka"))) {
      kafka.start();
      run(args[1], kafka.getBootstrapServers());
    }
    try (var kafka = new ConfluentKafkaContainer(image.asCompatibleSubstituteFor("confluentinc/cp-kafka"))) {
      kafka.start();
      run(args[1], kafka.getBootstrapServers());
    }
  }

  private static void run(String client, String address) throws Exception {
    if (new ProcessBuilder(client, address).inheritIO().start().waitFor() != 0) {
      throw new IllegalStateException("the client has failed at " + address);
    }
  }
}
