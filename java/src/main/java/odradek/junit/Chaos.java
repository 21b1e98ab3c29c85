package odradek.junit;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Builds the options of {@link Broker#chaos}. The defaults are those of {@code odradek chaos}. */
public final class Chaos {
    final Map<String, Object> fields = new HashMap<>();

    private Chaos() {}

    /** Begins with the seed, which chooses the failures. */
    public static Chaos seed(int seed) {
        return new Chaos().with("seed", seed);
    }

    /** Sets the time in which failures happen. */
    public Chaos duration(Duration duration) {
        return with("duration", duration.toMillis() + "ms");
    }

    /** Sets the time that the application gets to catch up after the failures. */
    public Chaos patience(Duration patience) {
        return with("patience", patience.toMillis() + "ms");
    }

    /** Takes pairs such as {@code orders:invoices}: each key of the first topic must reach the second topic. */
    public Chaos expect(String... pairs) {
        return with("expect", List.of(pairs));
    }

    /** Makes it an error if an expected key arrives twice. */
    public Chaos exactlyOnce() {
        return with("exactlyOnce", true);
    }

    private Chaos with(String name, Object value) {
        fields.put(name, value);
        return this;
    }
}
