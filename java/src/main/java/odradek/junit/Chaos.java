package odradek.junit;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Builds the options of {@link Broker#chaos}. The defaults are those of {@code odradek chaos}. */
public final class Chaos {
    final Map<String, Object> fields = new HashMap<>();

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
