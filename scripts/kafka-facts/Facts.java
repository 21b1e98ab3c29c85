import java.io.File;
import java.io.IOException;
import java.util.*;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.message.ApiMessageType.ListenerType;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.requests.ApiVersionsResponse;
import org.apache.kafka.server.BrokerFeatures;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.common.MetadataVersion;
import org.apache.kafka.server.config.AbstractKafkaConfig;
import org.apache.kafka.server.config.DynamicBrokerConfig;
import org.apache.kafka.server.config.ServerTopicConfigSynonyms;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Prints the tables of the Apache Kafka on the class path as one JSON object, for main.js. */
public class Facts {
    static final ObjectMapper JSON = new ObjectMapper().enable(JsonParser.Feature.ALLOW_COMMENTS);

    public static void main(String[] args) throws IOException {
        Map<String, Object> tables = row(
            "broker-configs", brokerConfigs(),
            "topic-configs", topicConfigs(),
            "error-codes", errorCodes(),
            "features", features(),
            "metadata-versions", metadataVersions(),
            "offered-apis", offeredApis());
        JSON.writeValue(System.out, row("tables", tables, "messages", messages()));
    }

    /** Takes names and values in turn, and leaves out the values that are empty Optionals. */
    static Map<String, Object> row(Object... pairs) {
        Map<String, Object> row = new LinkedHashMap<>();
        for (int at = 0; at < pairs.length; at += 2) {
            String name = (String) pairs[at];
            if (pairs[at + 1] instanceof Optional<?> optional) optional.ifPresent(value -> row.put(name, value));
            else row.put(name, pairs[at + 1]);
        }
        return row;
    }

    static Map<String, Object> config(ConfigDef.ConfigKey key) {
        return row(
            "name", key.name,
            "type", key.type.name().toLowerCase(Locale.ROOT),
            "default", key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null,
            "validator", Optional.ofNullable(key.validator).map(Object::toString),
            "internal", Optional.of(key.internalConfig).filter(isInternal -> isInternal));
    }

    static List<?> brokerConfigs() {
        Map<String, String> modes = DynamicBrokerConfig.dynamicConfigUpdateModes();
        return new TreeMap<>(AbstractKafkaConfig.CONFIG_DEF.configKeys()).values().stream().map(key -> {
            Map<String, Object> row = config(key);
            row.put("update", modes.getOrDefault(key.name, "read-only"));
            return row;
        }).toList();
    }

    static List<?> topicConfigs() {
        return new TreeMap<>(LogConfig.configKeys()).values().stream().map(key -> {
            Map<String, Object> row = config(key);
            row.put("synonyms", ServerTopicConfigSynonyms.ALL_TOPIC_CONFIG_SYNONYMS.getOrDefault(key.name, List.of()).stream()
                .map(synonym -> row("key", synonym.name(), "multiply", Long.parseLong(synonym.converter().apply("1"))))
                .toList());
            return row;
        }).toList();
    }

    static List<?> errorCodes() {
        return Arrays.stream(Errors.values())
            .map(error -> row("code", error.code(), "name", error.name(), "retriable", error.exception() instanceof RetriableException))
            .toList();
    }

    static List<?> features() {
        MetadataVersion latest = MetadataVersion.latestProduction();
        return new TreeMap<>(BrokerFeatures.defaultSupportedFeatures(false).features()).entrySet().stream().map(entry -> {
            String name = entry.getKey();
            short level = name.equals(MetadataVersion.FEATURE_NAME) ? latest.featureLevel() : Feature.featureFromName(name).defaultLevel(latest);
            return row("name", name, "min", entry.getValue().min(), "max", entry.getValue().max(), "default", level);
        }).toList();
    }

    static List<?> metadataVersions() {
        return Arrays.stream(MetadataVersion.values())
            .map(version -> row("level", version.featureLevel(), "release", version.shortVersion()))
            .toList();
    }

    /** The ApiVersions response of a node without unstable versions, and without a receiver for the metrics of clients. */
    static List<?> offeredApis() {
        List<Object> rows = new ArrayList<>();
        for (ListenerType listener : List.of(ListenerType.BROKER, ListenerType.CONTROLLER)) {
            for (var api : ApiVersionsResponse.filterApis(listener, false, false)) {
                rows.add(row(
                    "listener", listener.name().toLowerCase(Locale.ROOT),
                    "key", api.apiKey(),
                    "name", ApiKeys.forId(api.apiKey()).name,
                    "min", api.minVersion(),
                    "max", api.maxVersion()));
            }
        }
        return rows;
    }

    /** The jars hold the JSON definitions from which their message classes were generated. */
    static List<?> messages() throws IOException {
        List<Object> messages = new ArrayList<>();
        for (String path : System.getProperty("java.class.path").split(File.pathSeparator)) {
            if (!new File(path).getName().startsWith("kafka-")) continue;
            try (JarFile jar = new JarFile(path)) {
                for (JarEntry entry : Collections.list(jar.entries())) {
                    if (entry.getName().endsWith(".json")) messages.add(JSON.readTree(jar.getInputStream(entry)));
                }
            }
        }
        return messages;
    }
}
