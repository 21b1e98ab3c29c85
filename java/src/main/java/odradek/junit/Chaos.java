package odradek.junit;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Builds the options of {@link Broker#chaos}. The defaults are those of {@code odradek chaos}. */
public final class Chaos {
    final Map<String, Object> fields = new HashMap<>();
    private final List<Map<String, String>> feeds = new ArrayList<>();

    private Chaos() {}

    /** Returns the options of a run with this seed. The same seed chooses the same failures. */
    public static Chaos seed(long seed) {
        return new Chaos().with("seed", seed);
    }

    /** Returns the options of a run whose seed the broker chooses. */
    public static Chaos randomSeed() {
        return new Chaos();
    }

    /** Sets the time in which failures happen. */
    public Chaos duration(Duration duration) {
        return with("duration", duration.toMillis() + "ms");
    }

    /** Sets how long the application may make no progress before the run reports it as stalled. */
    public Chaos patience(Duration patience) {
        return with("patience", patience.toMillis() + "ms");
    }

    /** Takes pairs such as {@code orders:invoices,orders.DLT}: each key of the input must reach one of the outputs. */
    public Chaos expect(String... pairs) {
        return with("expect", List.of(pairs));
    }

    /** Makes it an error if an expected key arrives twice. */
    public Chaos exactlyOnce() {
        return with("exactlyOnce", true);
    }

    /** With true, a key needs as many results as it has input records. False declares an aggregation. */
    public Chaos eachRecord(boolean eachRecord) {
        return with("eachRecord", eachRecord);
    }

    /** Names what an output shares with its input, such as {@code header:trace} or {@code key=field:orderId}. */
    public Chaos match(String part) {
        return with("match", part);
    }

    /** Writes steady, made-up input to a topic. */
    public Chaos feed(String topic) {
        feeds.add(Map.of("topic", topic));
        return with("feed", feeds);
    }

    /** Writes steady input to a topic. The text has one JSON record in each line, with {{n}} for a running number. */
    public Chaos feed(String topic, String records) {
        feeds.add(Map.of("topic", topic, "records", records));
        return with("feed", feeds);
    }

    /** Sets the number of records per second of each feed. */
    public Chaos feedRate(int perSecond) {
        return with("feedRate", perSecond);
    }

    /** Accepts these kinds of verdict, such as {@code doubled}. */
    public Chaos allow(String... kinds) {
        return with("allow", List.of(kinds));
    }

    /** With true, which is the default, {@link Broker#verdict} throws if the run has proved nothing. */
    public Chaos strict(boolean strict) {
        return with("strict", strict);
    }

    private Chaos with(String name, Object value) {
        fields.put(name, value);
        return this;
    }
}
