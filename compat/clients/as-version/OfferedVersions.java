import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.apache.kafka.common.message.ApiMessageType;

/** Compares the versions in an ApiVersions response with those in the client library, which brokers use too. */
final class OfferedVersions {
    /** APIs between the nodes of a cluster with ZooKeeper, and those that Odradek does not serve. */
    private static final Pattern NOT_SERVED = Pattern.compile("ALTER_ISR|CONTROLLED_SHUTDOWN|LEADER_AND_ISR"
        + "|STOP_REPLICA|UPDATE_METADATA|CONSUMER_GROUP_.*|SHARE_.*|.*_SHARE_GROUP_.*|.*TELEMETRY.*");

    private OfferedVersions() {}

    static void check() throws Exception {
        Map<String, String> offered = new TreeMap<>(), defined = new TreeMap<>();
        for (var api : ask().entrySet()) {
            offered.put(ApiMessageType.fromApiKey(api.getKey()).name(), api.getValue());
        }
        for (var api : ApiMessageType.values()) {
            int newest = newest(api);
            if (!isForClients(api) || newest < api.lowestSupportedVersion()) continue;
            // Brokers list Produce from v0, also those that refuse v0 to v2.
            int oldest = api == ApiMessageType.PRODUCE ? 0 : api.lowestSupportedVersion();
            defined.put(api.name(), oldest + "-" + newest);
        }
        defined.keySet().removeIf(api -> !offered.containsKey(api) && NOT_SERVED.matcher(api).matches());
        Runner.assertEquals(defined, offered, "versions");
    }

    /** Returns whether brokers have the API: with ZooKeeper until 3.2, then with KRaft. */
    private static boolean isForClients(ApiMessageType api) {
        boolean withZooKeeper = System.getProperty("kafka.version").compareTo("3.3") < 0;
        return api.listeners().toString().matches(withZooKeeper ? ".*\\bZK_BROKER\\b.*" : ".*\\bBROKER\\b.*");
    }

    /** Returns the newest stable version. The parameter, whether unstable versions count, exists since 3.5. */
    private static int newest(ApiMessageType api) throws ReflectiveOperationException {
        try {
            return (short) ApiMessageType.class.getMethod("highestSupportedVersion", boolean.class).invoke(api, false);
        } catch (NoSuchMethodException error) {
            return (short) ApiMessageType.class.getMethod("highestSupportedVersion").invoke(api);
        }
    }

    /** Sends ApiVersions v0 and returns the versions by API key. */
    private static Map<Short, String> ask() throws IOException {
        int colon = Runner.BOOTSTRAP.lastIndexOf(':');
        int port = Integer.parseInt(Runner.BOOTSTRAP.substring(colon + 1));
        Map<Short, String> versions = new TreeMap<>();
        try (var socket = new Socket(Runner.BOOTSTRAP.substring(0, colon), port)) {
            var out = new DataOutputStream(socket.getOutputStream());
            // Size, API key, version, correlation id, and no client id.
            for (int field : new int[] {0, 10, 18, 0, 0, 1, -1}) out.writeShort(field);
            var in = new DataInputStream(socket.getInputStream());
            in.skipNBytes(8);
            Runner.assertEquals((short) 0, in.readShort(), "error code");
            for (int left = in.readInt(); left > 0; left--) {
                versions.put(in.readShort(), in.readShort() + "-" + in.readShort());
            }
        }
        return versions;
    }
}
