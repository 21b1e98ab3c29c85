package odradek.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Builds a record for {@link Broker#produce}. */
public final class NewRecord {
    private final List<Map<String, Object>> headers = new ArrayList<>();
    final Map<String, Object> fields = new HashMap<>(Map.of("headers", headers));

    private NewRecord() {}

    public static NewRecord of(String value) {
        return new NewRecord().with("value", value);
    }

    public static NewRecord of(byte[] value) {
        return of(Base64.getEncoder().encodeToString(value)).with("valueEncoding", "base64");
    }

    /**
     * Returns a record whose value is the JSON of a Map, List, String, Number or Boolean, as {@link Broker#waitForDecodedMessages}
     * gives them. A subject or the topic's format encodes it. Null makes a tombstone.
     */
    public static NewRecord json(Object value) {
        return new NewRecord().withJson("value", value);
    }

    /** Returns a record without a value, which deletes the key from a compacted topic. */
    public static NewRecord tombstone(String key) {
        return new NewRecord().with("value", null).key(key);
    }

    public NewRecord key(String key) {
        return with("key", key).with("keyEncoding", null);
    }

    /** Sets the key as {@link #json} sets the value. */
    public NewRecord keyJson(Object key) {
        return withJson("key", key);
    }

    public NewRecord key(byte[] key) {
        return key(Base64.getEncoder().encodeToString(key)).with("keyEncoding", "base64");
    }

    public NewRecord header(String key, String value) {
        return header(key, value.getBytes(UTF_8));
    }

    public NewRecord header(String key, byte[] value) {
        headers.add(Map.of("key", key, "value", Base64.getEncoder().encodeToString(value), "valueEncoding", "base64"));
        return this;
    }

    public NewRecord partition(int partition) {
        return with("partition", partition);
    }

    public NewRecord timestamp(Instant timestamp) {
        return with("timestamp", timestamp.toEpochMilli());
    }

    /** Encodes the key, which must be JSON, by the latest schema of a subject. */
    public NewRecord keySubject(String subject) {
        return with("keySubject", subject);
    }

    /** Encodes the value, which must be JSON, by the latest schema of a subject. */
    public NewRecord valueSubject(String subject) {
        return with("valueSubject", subject);
    }

    /** Chooses another version of the key's subject than the latest. */
    public NewRecord keyVersion(int version) {
        return with("keyVersion", version);
    }

    /** Chooses another version of the value's subject than the latest. */
    public NewRecord valueVersion(int version) {
        return with("valueVersion", version);
    }

    /** Chooses another Protobuf message for the key than the first of the schema. */
    public NewRecord keyMessage(String message) {
        return with("keyMessage", message);
    }

    /** Chooses another Protobuf message for the value than the first of the schema. */
    public NewRecord valueMessage(String message) {
        return with("valueMessage", message);
    }

    private NewRecord withJson(String name, Object data) {
        return with(name, data == null ? null : Json.write(data)).with(name + "Encoding", "json")
                .with(name + "Base64s", base64sIn(data).toList());
    }

    /** Returns the strings that the JSON has for arrays of bytes, which Avro and MessagePack write as bytes. */
    private static Stream<String> base64sIn(Object data) {
        if (data instanceof Map<?, ?> map) return map.values().stream().flatMap(NewRecord::base64sIn);
        if (data instanceof List<?> list) return list.stream().flatMap(NewRecord::base64sIn);
        return data instanceof byte[] bytes && bytes.length > 0 ? Stream.of(Base64.getEncoder().encodeToString(bytes)) : Stream.empty();
    }

    private NewRecord with(String name, Object value) {
        fields.put(name, value);
        return this;
    }
}
