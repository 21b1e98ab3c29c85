import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.util.backoff.FixedBackOff;

/** A listener that fails at each record, until Spring has written the dead letters: BOOTSTRAP TOPIC DEAD_LETTERS COUNT */
public class DeadLetters {
  public static void main(String[] args) throws Exception {
    Map<String, Object> config = Map.of("bootstrap.servers", args[0], "group.id", "failing", "auto.offset.reset", "earliest");
    var template = new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(config, new StringSerializer(), new StringSerializer()));
    var recoverer = new DeadLetterPublishingRecoverer(template, (_, _) -> new TopicPartition(args[2], 0));
    var written = new CountDownLatch(Integer.parseInt(args[3]));
    var properties = new ContainerProperties(args[1]);
    properties.setMessageListener((MessageListener<String, String>) _ -> {
      throw new IllegalStateException("out of stock");
    });
    var consumers = new DefaultKafkaConsumerFactory<>(config, new StringDeserializer(), new StringDeserializer());
    var container = new KafkaMessageListenerContainer<>(consumers, properties);
    container.setCommonErrorHandler(new DefaultErrorHandler((record, error) -> {
      recoverer.accept(record, error);
      written.countDown();
    }, new FixedBackOff(0, 0)));
    container.start();
    written.await();
    container.stop();
    System.exit(0);
  }
}
