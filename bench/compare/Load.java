// Loads brokers with Apache Kafka's Java clients, for java-load.ts:
//   java -cp JARS Load.java
// Reads commands from its input, with tabs between their words, and answers each with a line: the seconds it took, and
// the 50th and 99th percentile of the time from a send to its answer in ms.
//   produce  BOOTSTRAP TOPIC PARTITIONS PRODUCERS RECORDS BYTES PER_SECOND values=FILE [KEY=VALUE ...]
//            PER_SECOND 0: no limit. FILE has values of BYTES, one after the other.
//   consume  BOOTSTRAP TOPIC CONSUMERS RECORDS [KEY=VALUE ...]    RECORDS: of each consumer
//   share    BOOTSTRAP TOPIC CONSUMERS RECORDS                    RECORDS: of all together
//   relay    BOOTSTRAP TOPIC PARTITIONS CLIENTS RECORDS BYTES PER_SECOND
//            CLIENTS producers and as many consumers. The percentiles are of the time from a send to its consumer.
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class Load {
    static final int NEAR_END = 10_000;
    /** The record values that have been loaded, by the path of their file. */
    static final Map<String, byte[][]> VALUES = new HashMap<>();

    /** The number of consumer groups so far. Each consumer gets a new group, and so reads from the beginning. */
    static final AtomicInteger GROUPS = new AtomicInteger();

    /** When a share consumer got the first record. The time before, in which the group forms, does not count. */
    static final AtomicLong firstRecord = new AtomicLong(Long.MIN_VALUE);

    /** The end is a time of System.nanoTime. */
    record Result(long end, double[] latencies) {}

    public static void main(String[] args) throws Exception {
        var input = new Scanner(System.in);
        while (input.hasNextLine()) {
            var words = List.of(input.nextLine().split("\t"));
            var numbers = words.subList(3, words.size()).stream().takeWhile(word -> word.matches("\\d+"))
                .mapToInt(Integer::parseInt).toArray();
            var pairs = words.subList(3 + numbers.length, words.size());
            long start = System.nanoTime();
            var result = switch (words.get(0)) {
                case "produce" -> produce(words.get(1), words.get(2), numbers, pairs);
                case "consume" -> consume(words.get(1), words.get(2), numbers, pairs);
                case "share" -> share(words.get(1), words.get(2), numbers);
                case "relay" -> new Relay(words.get(1), words.get(2), numbers).run();
                default -> throw new IllegalArgumentException(words.get(0));
            };
            double seconds = (result.end() - Math.max(start, firstRecord.get())) / 1e9;
            double[] latencies = result.latencies();
            Arrays.sort(latencies);
            System.out.println(seconds + "\t" + at(latencies, 0.5) + "\t" + at(latencies, 0.99));
        }
    }

    static double at(double[] sorted, double share) {
        return sorted.length == 0 ? 0 : sorted[(int) Math.ceil(share * sorted.length) - 1];
    }

    static Map<String, Object> configOf(String bootstrap, List<String> pairs) {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap));
        for (String pair : pairs) config.put(pair.split("=", 2)[0], pair.split("=", 2)[1]);
        return config;
    }

    static Result produce(String bootstrap, String topic, int[] numbers, List<String> pairs) throws Exception {
        int partitions = numbers[0], producers = numbers[1], records = numbers[2] / producers, perSecond = numbers[4];
        var config = configOf(bootstrap, pairs);
        byte[][] values = valuesOf((String) config.remove("values"), numbers[3]);
        var parts = inParallel(producers, () -> {
            double[] latencies = new double[records];
            try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
                long start = System.nanoTime();
                for (int i = 0; i < records; i++) {
                    if (perSecond > 0) waitUntil(start + i * 1_000_000_000L / perSecond * producers);
                    int at = i;
                    long sent = System.nanoTime();
                    producer.send(new ProducerRecord<>(topic, i % partitions, null, values[i % values.length]), (done, error) -> {
                        if (error != null) fail(error);
                        latencies[at] = (System.nanoTime() - sent) / 1e6;
                    });
                }
            }
            return latencies;
        });
        return new Result(System.nanoTime(), parts.stream().flatMapToDouble(Arrays::stream).toArray());
    }

    static byte[][] valuesOf(String file, int bytes) {
        return VALUES.computeIfAbsent(file, path -> {
            try {
                byte[] all = Files.readAllBytes(Path.of(path));
                return IntStream.range(0, all.length / bytes)
                    .mapToObj(at -> Arrays.copyOfRange(all, at * bytes, (at + 1) * bytes)).toArray(byte[][]::new);
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        });
    }

    // The producer would only log an exception of a callback.
    static void fail(Exception error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    static void waitUntil(long nanos) {
        for (long left = nanos - System.nanoTime(); left > 0; left = nanos - System.nanoTime()) LockSupport.parkNanos(left);
    }

    // Ends with the last record: closing a consumer waits for its pending Fetch, which takes fetch.max.wait.ms.
    static Result consume(String bootstrap, String topic, int[] numbers, List<String> pairs) throws Exception {
        var ends = inParallel(numbers[0], () -> {
            var config = configOf(bootstrap, pairs);
            config.put("group.id", topic + "-" + GROUPS.getAndIncrement());
            config.put("auto.offset.reset", "earliest");
            try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                consumer.subscribe(List.of(topic));
                for (int read = 0; read < numbers[1]; ) read += consumer.poll(Duration.ofSeconds(1)).count();
                return System.nanoTime();
            }
        });
        return new Result(Collections.max(ends), new double[0]);
    }

    // Reads a topic with share consumers, in a group named after the topic. Ends when the last acknowledgement is
    // confirmed.
    static Result share(String bootstrap, String topic, int[] numbers) throws Exception {
        var config = configOf(bootstrap, List.of("group.id=" + topic));
        var read = new AtomicInteger();
        var accepted = new AtomicInteger();
        var end = new AtomicLong();
        inParallel(numbers[0], () -> {
            try (var consumer = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                consumer.setAcknowledgementCommitCallback((offsets, error) -> {
                    if (error != null) fail(error);
                    int count = offsets.values().stream().mapToInt(Set::size).sum();
                    if (accepted.addAndGet(count) >= numbers[1]) end.compareAndSet(0, System.nanoTime());
                });
                consumer.subscribe(List.of(topic));
                while (end.get() == 0) {
                    int count = consumer.poll(Duration.ofMillis(100)).count();
                    if (count > 0 && read.getAndAdd(count) == 0) firstRecord.set(System.nanoTime());
                    // Near the end, acknowledges separately: a ShareFetch would confirm only after it has waited for
                    // more records.
                    if (count > 0 && read.get() >= numbers[1] - NEAR_END) consumer.commitSync();
                }
            }
            return null;
        });
        return new Result(end.get(), new double[0]);
    }

    // Each value begins with the time of its send, or with 0 in the first second, in which the clients connect.
    static class Relay {
        final String bootstrap, topic, group;
        final int partitions, clients, bytes, perSecond;
        final double[] latencies;
        final AtomicInteger received = new AtomicInteger();
        final CountDownLatch positioned;

        Relay(String bootstrap, String topic, int[] numbers) {
            this.bootstrap = bootstrap;
            this.topic = topic;
            group = topic + "-" + GROUPS.getAndIncrement();
            partitions = numbers[0];
            clients = numbers[1];
            latencies = new double[numbers[2] / clients * clients];
            bytes = numbers[3];
            perSecond = numbers[4];
            positioned = new CountDownLatch(clients);
        }

        Result run() throws Exception {
            var started = new AtomicInteger();
            inParallel(2 * clients, () -> {
                int at = started.getAndIncrement();
                try {
                    if (at < clients) send(at);
                    else receive();
                } catch (Exception error) {
                    fail(error);
                }
                return null;
            });
            return new Result(System.nanoTime(), latencies);
        }

        void send(int client) throws InterruptedException {
            var config = configOf(bootstrap, List.of("linger.ms=1"));
            try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
                positioned.await();
                long start = System.nanoTime();
                for (int i = client; i < perSecond + latencies.length; i += clients) {
                    waitUntil(start + i * 1_000_000_000L / perSecond);
                    byte[] value = ByteBuffer.allocate(bytes).putLong(i < perSecond ? 0 : System.nanoTime()).array();
                    int partition = ThreadLocalRandom.current().nextInt(partitions);
                    producer.send(new ProducerRecord<>(topic, partition, null, value), (done, error) -> {
                        if (error != null) fail(error);
                    });
                }
            }
        }

        void receive() {
            var config = configOf(bootstrap, List.of("group.id=" + group, "enable.auto.commit=false", "heartbeat.interval.ms=500"));
            try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                consumer.subscribe(List.of(topic));
                while (consumer.assignment().size() != partitions / clients) consumer.poll(Duration.ofMillis(100));
                consumer.assignment().forEach(consumer::position);
                positioned.countDown();
                while (received.get() < latencies.length) {
                    var records = consumer.poll(Duration.ofMillis(100));
                    for (var record : records) {
                        long sent = ByteBuffer.wrap(record.value()).getLong();
                        if (sent != 0) latencies[received.getAndIncrement()] = (System.nanoTime() - sent) / 1e6;
                    }
                    if (!records.isEmpty()) consumer.commitAsync(records.nextOffsets(), null);
                }
            }
        }
    }

    static <T> List<T> inParallel(int count, Callable<T> work) throws Exception {
        var threads = Executors.newFixedThreadPool(count);
        try {
            var results = new ArrayList<T>();
            for (var done : threads.invokeAll(IntStream.range(0, count).mapToObj(i -> work).toList())) results.add(done.get());
            return results;
        } finally {
            threads.shutdown();
        }
    }
}
