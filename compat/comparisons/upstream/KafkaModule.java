import java.io.File;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;

/** A module of Apache Kafka whose tests are in a jar. */
enum KafkaModule {
    CORE("kafka_2.13"), SERVER("kafka-server"), TOOLS("kafka-tools"), STORAGE("kafka-storage"), CONNECT("connect-runtime");

    private final String artifact;

    KafkaModule(String artifact) {
        this.artifact = artifact;
    }

    List<String> testClasses() throws IOException {
        File file = Arrays.stream(Suite.FOLDER.resolve("target/jars").toFile().listFiles())
            .filter(jar -> jar.getName().matches(artifact + "-[\\d.]+-test\\.jar")).findFirst().orElseThrow();
        try (JarFile jar = new JarFile(file)) {
            return jar.stream().map(JarEntry::getName).filter(name -> name.endsWith("Test.class"))
                .map(name -> name.replace(".class", "").replace('/', '.')).sorted().toList();
        }
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
