package odradek.junit;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.function.UnaryOperator;

/** Turns the annotation into flags of {@code odradek start}. */
final class Flags {
    private Flags() {}

    /** Returns the flags. {@code resolve} replaces the placeholders in a text. */
    static List<String> of(Options options, UnaryOperator<String> resolve) {
        var annotation = options.annotation();
        var settings = new Properties();
        settings.setProperty("num.partitions", String.valueOf(options.partitions()));
        load(settings, resolve.apply(annotation.brokerPropertiesLocation()));
        settings.replaceAll((key, value) -> resolve.apply((String) value).strip());
        for (var setting : annotation.brokerProperties()) {
            var line = resolve.apply(setting);
            if (line.isBlank()) continue;
            // As in a properties file, a colon may take the place of the equals sign.
            var pair = line.split("[=:]", 2);
            if (pair.length != 2) throw new OdradekException("brokerProperties: write \"" + setting + "\" as key=value");
            settings.setProperty(pair[0].strip(), pair[1].strip());
        }

        // Tests that were written for @EmbeddedKafka often set `log.dir`. A broker would find the last run's data there.
        settings.keySet().removeAll(List.of("log.dir", "log.dirs"));
        // The nodes of a cluster cannot share the port of a listener, so each node chooses its own listeners.
        if (options.brokers() > 1 || annotation.controllers() > 0) settings.remove("listeners");

        var flags = new ArrayList<>(List.of("--brokers=" + options.brokers()));
        if (annotation.controllers() != 0) flags.add("--controllers=" + annotation.controllers());
        // Tests that were written for @EmbeddedKafka often set `port`, a key that Apache Kafka 3.0 has removed.
        var port = settings.remove("port");
        if (port == null && options.port() != 0) port = options.port();
        if (port != null && !settings.containsKey("listeners")) flags.add("--port=" + port);
        settings.forEach((key, value) -> flags.add("--set=" + key + "=" + value));
        for (var topic : annotation.topics()) {
            var name = resolve.apply(topic);
            flags.add("--topic=" + (name.contains(":") ? name : name + ":" + options.partitions()));
        }
        if (!annotation.topicsFile().isEmpty()) flags.add("--topics=" + resolve.apply(annotation.topicsFile()));
        for (var seed : annotation.seeds()) flags.add("--seed=" + resolve.apply(seed));
        for (var schema : annotation.schemas()) flags.add("--schema=" + resolve.apply(schema));
        if (annotation.schemaRegistry() || annotation.schemas().length > 0) flags.add("--schema-registry=0");
        if (!annotation.formats().isEmpty()) flags.add("--formats=" + resolve.apply(annotation.formats()));
        if (!annotation.load().isEmpty()) flags.add("--load=" + resolve.apply(annotation.load()));
        for (var flag : annotation.flags()) flags.add(resolve.apply(flag));
        return flags;
    }

    private static void load(Properties settings, String location) {
        if (location.isEmpty()) return;
        try (var input = open(location)) {
            if (input == null) throw new IOException("there is no such file or resource");
            settings.load(new StringReader(decode(input.readAllBytes())));
        } catch (IOException error) {
            throw new OdradekException("brokerPropertiesLocation: cannot read " + location + ": " + error, error);
        }
    }

    /** Takes the encodings that the broker takes: UTF-16 with a byte-order mark, UTF-8, or else Latin-1. */
    static String decode(byte[] bytes) throws IOException {
        var isUtf16 = bytes.length > 0 && (bytes[0] & 0xfe) == 0xfe;
        var text = isUtf16 ? new String(bytes, UTF_16) : isUtf8(bytes) ? new String(bytes, UTF_8) : latin1(bytes);
        if (text.indexOf(0) >= 0) throw new IOException("it is not text in UTF-8, or in UTF-16 with a byte-order mark");
        return text.replaceFirst("^\uFEFF", "");
    }

    /** Refuses a setting in UTF-8, since its value would change. */
    private static String latin1(byte[] bytes) throws IOException {
        var text = new String(bytes, ISO_8859_1);
        var lines = text.lines().toList();
        for (var index = 0; index < lines.size(); index++) {
            var line = lines.get(index);
            if (line.matches("(?s)(?![ \\t]*[#!]).*\\P{ASCII}.*") && isUtf8(line.getBytes(ISO_8859_1)))
                throw new IOException("line " + (index + 1) + " looks like UTF-8, but another does not; save the file as UTF-8");
        }
        return text;
    }

    private static boolean isUtf8(byte[] bytes) {
        return Arrays.equals(bytes, new String(bytes, UTF_8).getBytes(UTF_8));
    }

    /** Opens a resource or a file, or returns null. As in Spring, a location without a prefix may name a resource. */
    private static InputStream open(String location) throws IOException {
        var name = location.replaceFirst("^(classpath:)?/?", "");
        var resource = Thread.currentThread().getContextClassLoader().getResource(name);
        if (resource != null) return resource.openStream();
        var file = new File(location.replaceFirst("^file:", ""));
        return file.exists() ? new FileInputStream(file) : null;
    }
}
