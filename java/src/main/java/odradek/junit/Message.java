package odradek.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.time.Instant;
import java.util.Base64;
import java.util.List;

/** A committed record of a topic. Its key, its value and the values of its headers may be null. */
public record Message(
        String topic, int partition, long offset, Instant timestamp, byte[] keyBytes, byte[] valueBytes, List<Header> headers) {

    /** A header of a record. A record may have several headers with the same key. */
    public record Header(String key, byte[] valueBytes) {
        public String value() {
            return text(valueBytes);
        }
    }

    /** Returns the key as UTF-8 text. */
    public String key() {
        return text(keyBytes);
    }

    /** Returns the value as UTF-8 text. */
    public String value() {
        return text(valueBytes);
    }

    @Override
    public String toString() {
        return topic + "-" + partition + " at " + offset + ": " + key() + " = " + value();
    }

    static Message of(Json record) {
        var timestamp = Instant.ofEpochMilli(record.number("timestamp"));
        var headers = record.get("headers").list(header -> new Header(header.text("key"), bytes(header, "value")));
        return new Message(record.text("topic"), record.integer("partition"), record.number("offset"), timestamp,
                bytes(record, "key"), bytes(record, "value"), headers);
    }

    private static byte[] bytes(Json fields, String name) {
        var text = fields.text(name);
        if (text == null) return null;
        return fields.text(name + "Encoding") == null ? text.getBytes(UTF_8) : Base64.getDecoder().decode(text);
    }

    /** A byte that is not part of UTF-8 becomes U+DC80 to U+DCFF, so that different bytes are never equal as text. */
    private static String text(byte[] bytes) {
        if (bytes == null) return null;
        var input = ByteBuffer.wrap(bytes);
        var text = CharBuffer.allocate(bytes.length);
        for (var decoder = UTF_8.newDecoder(); decoder.decode(input, text, true).isError(); )
            text.put((char) (0xdc00 + (input.get() & 0xff)));
        return text.flip().toString();
    }
}
