import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import kafka.server.ControllerServer;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.metadata.properties.PropertiesUtils;
import org.apache.kafka.metadata.util.BatchFileWriter;

/** The Odradek node that runs in place of a SharedServer, with its BrokerServer, its ControllerServer or both. */
public final class OdradekNode {
    private static final long REFRESH_MS = 500;

    public final BrokerStandIn broker = new BrokerStandIn(this);
    public final ControllerStandIn controller = new ControllerStandIn(this);
    public volatile ControllerServer controllerServer;
    final SharedServer server;
    final NodeSettings settings;
    final MetadataReplay metadata = new MetadataReplay(this);
    volatile TieringStandIn tiering;
    volatile boolean isRunning;
    volatile boolean isBrokerRunning;
    private final TestRun run = TestRun.current();
    private final int key = run.host.add(this);
    private volatile Map<String, String> dynamicConfig = Map.of();
    private volatile long refreshedMs;

    public OdradekNode(SharedServer server) {
        this.server = server;
        settings = new NodeSettings(server);
        run.nodes.add(this);
    }

    JsonNode call(String method, Object... parameters) {
        return run.host.call(key, method, parameters);
    }

    static Map<String, String> strings(JsonNode object) {
        return Suite.JSON.convertValue(object, new TypeReference<Map<String, String>>() {});
    }

    /** Starts all roles. Odradek cannot start the broker of a combined node alone, so its controller restarts with it. */
    synchronized void start() throws Exception {
        if (isBrokerRunning) return;
        stop();
        settings.choosePorts();
        writeClusterId();
        if (controllerServer != null) {
            writeIdentityAndBootstrapRecords();
            controllerServer.socketServerFirstBoundPortFuture().complete(settings.controllerPort());
        }
        String jaasFile = System.getProperty("java.security.auth.login.config");
        Map<String, String> properties = settings.properties();
        String store = properties.get(settings.storeDirKey());
        if (store != null) tiering = new TieringStandIn(server.nodeId(), store);
        call("start", properties, jaasFile, settings.principals.keySet(), run.logFile.toString());
        isRunning = true;
        isBrokerRunning = true;
    }

    /** A test may start a cluster with a new id on old directories. The harness gives that id only to the constructor. */
    private void writeClusterId() throws IOException {
        for (String dir : server.metaPropsEnsemble().logDirProps().keySet()) {
            Path file = Path.of(dir, "meta.properties");
            if (!Files.isRegularFile(file)) continue;
            Properties identity = PropertiesUtils.readPropertiesFile(file.toString());
            if (server.clusterId().equals(identity.setProperty("cluster.id", server.clusterId()))) continue;
            PropertiesUtils.writePropertiesFile(identity, file.toString(), false);
        }
    }

    /** The harness passes these to a controller's constructor, and they may differ from what it has formatted. */
    private void writeIdentityAndBootstrapRecords() throws IOException {
        String dir = server.controllerConfig().metadataLogDir();
        Properties identity = server.metaPropsEnsemble().logDirProps().get(dir).toProperties();
        PropertiesUtils.writePropertiesFile(identity, Path.of(dir, "meta.properties").toString(), false);
        Path file = Path.of(dir, "bootstrap.checkpoint");
        Files.deleteIfExists(file);
        try (BatchFileWriter writer = BatchFileWriter.open(file)) {
            writer.append(controllerServer.bootstrapMetadata().records());
        }
    }

    void stopBroker(boolean handOver) {
        if (isBrokerRunning) call("stopBroker", handOver && !run.isClosing);
        isBrokerRunning = false;
        if (controllerServer == null) stop();
    }

    void stop() {
        if (isRunning) call("stop", !run.isClosing);
        isRunning = false;
        isBrokerRunning = false;
    }

    /** Stops the node if the test has left it running or starting. */
    void discard() {
        run.host.nodes.remove(key);
        call("discard");
    }

    /** Brings the dynamic keys of a server's config up to date, since tests wait for a change by reading them. */
    public void refreshConfig() {
        if (!isRunning || System.currentTimeMillis() - refreshedMs < REFRESH_MS) return;
        Map<String, String> dynamic = strings(call("dynamicConfig"));
        refreshedMs = System.currentTimeMillis();
        if (dynamic.equals(dynamicConfig)) return;
        dynamicConfig = dynamic;
        Map<String, Object> all = new HashMap<>(settings.given);
        all.putAll(dynamic);
        KafkaConfig current = new KafkaConfig(all, false);
        server.brokerConfig().updateCurrentConfig(current);
        server.controllerConfig().updateCurrentConfig(current);
    }
}
