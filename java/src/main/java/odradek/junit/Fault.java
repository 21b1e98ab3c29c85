package odradek.junit;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** Builds a fault for {@link Broker#inject}. It affects all requests of its API, unless a method limits it. */
public final class Fault {
    final Map<String, Object> fields;

    private Fault(Map<String, Object> fields) {
        this.fields = new HashMap<>(fields);
    }

    /** Answers requests with an error, as in {@code error("Produce", "NOT_ENOUGH_REPLICAS")}. */
    public static Fault error(String api, String error) {
        return new Fault(Map.of("api", api, "error", error));
    }

    /** Makes the broker wait before it handles a request. */
    public static Fault delay(String api, Duration delay) {
        return new Fault(Map.of("api", api, "delayMs", delay.toMillis()));
    }

    /** Closes the connection instead of answering a request. */
    public static Fault disconnect(String api) {
        return new Fault(Map.of("api", api, "disconnect", true));
    }

    public Fault topic(String topic) {
        return with("topic", topic);
    }

    public Fault partition(int partition) {
        return with("partition", partition);
    }

    public Fault clientId(String clientId) {
        return with("clientId", clientId);
    }

    /** Ends the fault after this number of requests. */
    public Fault times(int times) {
        return with("times", times);
    }

    /** Affects this share of the requests, from 0 to 1. The seed chooses the same requests in each run. */
    public Fault probability(double probability, int seed) {
        return with("probability", probability).with("seed", seed);
    }

    /** Lets the broker handle the request, so that only the answer is lost or replaced. */
    public Fault handled() {
        return with("handled", true);
    }

    private Fault with(String name, Object value) {
        fields.put(name, value);
        return this;
    }
}
