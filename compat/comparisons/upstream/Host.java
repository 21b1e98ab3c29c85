import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.errors.KafkaStorageException;
import org.apache.kafka.common.security.auth.KafkaPrincipal;

/** A process of host.js, which runs the Odradek nodes of several tests. */
final class Host {
    private static final int ANSWER_LIMIT_SECONDS = 120;

    final Map<Integer, OdradekNode> nodes = new ConcurrentHashMap<>();
    private final Map<Integer, CompletableFuture<JsonNode>> pending = new ConcurrentHashMap<>();
    private final AtomicInteger ids = new AtomicInteger();
    private final Process process;
    private final PrintStream input;
    private volatile boolean isClosed;

    Host() {
        String program = Suite.FOLDER.resolve("host.js").toString();
        try {
            process = new ProcessBuilder("node", "--max-semi-space-size=64", "--single-threaded-gc", program)
                .redirectError(ProcessBuilder.Redirect.INHERIT).start();
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        input = new PrintStream(process.getOutputStream(), true);
        new Thread(this::read, "host").start();
    }

    /** Returns the key by which calls name the node. */
    int add(OdradekNode node) {
        int key = ids.incrementAndGet();
        nodes.put(key, node);
        return key;
    }

    /** Calls a method of the node's HostedNode. */
    JsonNode call(int key, String method, Object... parameters) {
        JsonNode answer = send(key, method, parameters).orTimeout(ANSWER_LIMIT_SECONDS, TimeUnit.SECONDS).join();
        if (!answer.has("error")) return answer.path("result");
        String message = "Odradek's " + method + ": " + answer.get("error").asText();
        throw message.contains("DiskError") ? new KafkaStorageException(message) : new IllegalStateException(message);
    }

    CompletableFuture<JsonNode> send(int key, String method, Object... parameters) {
        int id = ids.incrementAndGet();
        CompletableFuture<JsonNode> answer = new CompletableFuture<>();
        pending.put(id, answer);
        input.println(Suite.JSON.valueToTree(List.of(id, key, method, parameters)).toString());
        return answer;
    }

    /** Ends the process, and returns false if it has had an uncaught error. */
    boolean close() throws InterruptedException {
        isClosed = true;
        input.close();
        return process.waitFor() == 0;
    }

    private void read() {
        try (var output = process.inputReader()) {
            for (String line = output.readLine(); line != null; line = output.readLine()) {
                JsonNode message = Suite.JSON.readTree(line);
                if (message.has("id")) pending.remove(message.get("id").asInt()).complete(message);
                else receive(message.get("key").asInt(), message);
            }
        } catch (IOException | RuntimeException error) {
            error.printStackTrace();
        }
        if (isClosed) return;
        System.out.println("not ok - the process of the Odradek nodes has ended");
        Runtime.getRuntime().halt(1);
    }

    private void receive(int key, JsonNode message) {
        OdradekNode node = nodes.get(key);
        if (node == null) return;
        if (message.has("port")) {
            KafkaPrincipal principal = node.settings.principals.get(message.get("port").asInt()).get();
            send(key, "admit", principal.getPrincipalType(), principal.getName());
        } else if (node.tiering != null) {
            node.tiering.report(message.get("storeCall"));
        }
    }
}
