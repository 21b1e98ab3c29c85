// Keeps a number of records of 1 kB in flight, and prints the records per second of each load:
//   java -cp JARS InFlight.java BOOTSTRAP SECONDS TOPIC:PARTITIONS:IN_FLIGHT...
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class InFlight {
    public static void main(String[] args) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "linger.ms", "0");
        var value = new byte[1000];
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int at = 2; at < args.length; at++) {
                String[] load = args[at].split(":");
                int partitions = Integer.parseInt(load[1]);
                var places = new Semaphore(Integer.parseInt(load[2]));
                var acknowledged = new AtomicLong();
                long start = System.nanoTime(), end = start + (long) (1e9 * Double.parseDouble(args[1]));
                for (int sent = 0; System.nanoTime() < end; sent++) {
                    places.acquire();
                    producer.send(new ProducerRecord<>(load[0], sent % partitions, null, value), (done, error) -> {
                        if (error == null) acknowledged.incrementAndGet();
                        places.release();
                    });
                }
                producer.flush();
                System.out.println(Math.round(1e9 * acknowledged.get() / (System.nanoTime() - start)));
            }
        }
    }
}
