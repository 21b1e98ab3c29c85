import com.yammer.metrics.core.Meter;
import com.yammer.metrics.core.MetricsRegistry;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.BrokerHeartbeatRequestData;
import org.apache.kafka.common.message.BrokerRegistrationRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.BrokerHeartbeatRequest;
import org.apache.kafka.common.requests.BrokerRegistrationRequest;
import org.apache.kafka.common.requests.BrokerRegistrationResponse;
import org.apache.kafka.common.requests.IncrementalAlterConfigsRequest;
import org.apache.kafka.common.requests.IncrementalAlterConfigsResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.controller.QuorumController;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.metadata.BrokerRegistrationReply;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;
import org.apache.kafka.test.TestUtils;

/** Stands in for ControllerServer and SharedServer. */
public final class ControllerStandIn extends ServerStandIn {
    ControllerStandIn(OdradekNode node) {
        super(node);
    }

    /** Returns a registry with the count of unclean elections in the current test. */
    public static MetricsRegistry yammerMetrics() {
        var name = KafkaYammerMetrics.getMetricName("kafka.controller", "ControllerStats", "UncleanLeaderElectionsPerSec");
        Meter meter = StandIn.of(Meter.class, new Object() {
            public long count() {
                return TestRun.current().nodes.stream().mapToLong(node -> node.call("uncleanElections").asLong()).sum();
            }
        });
        return StandIn.of(MetricsRegistry.class, new Object() {
            public Map<?, ?> allMetrics() { return Map.of(name, meter); }
        });
    }

    public void shutdown() { node.stop(); }
    public void stopForBroker() {}
    public void stopForController() {}

    // MetadataLoader
    public Object loader() { return node.isRunning ? this : null; }
    public long lastAppliedOffset() { return node.call("state").path("appliedOffset").asLong(-1); }

    // ControllerRegistrationsPublisher
    public Object registrationsPublisher() { return this; }
    public Map<?, ?> controllers() { return node.metadata.image().cluster().controllers(); }

    // QuorumController
    public Object controller() { return StandIn.of(QuorumController.class, this); }
    public int nodeId() { return node.server.nodeId(); }
    public boolean isActive() { return leaderAndEpoch().isLeader(nodeId()); }

    public Future<?> waitForReadyBrokers(int count) throws InterruptedException {
        TestUtils.waitForCondition(
            () -> node.metadata.image().cluster().brokers().values().stream().filter(one -> !one.fenced()).count() >= count,
            60_000, "fewer than " + count + " brokers are unfenced");
        return CompletableFuture.completedFuture(null);
    }

    public Future<?> findAllTopicIds(Object context) {
        return CompletableFuture.completedFuture(new HashMap<>(node.metadata.image().topics().topicNameToIdView()));
    }

    public Future<?> findTopicIds(Object context, Collection<String> names) {
        KRaftMetadataCache cache = node.metadata.cache();
        return CompletableFuture.completedFuture(
            names.stream().collect(Collectors.toMap(name -> name, name -> new ResultOrError<>(cache.getTopicId(name)))));
    }

    /** Tests register a placeholder, and start its broker later. In Odradek a registration begins a session, so this ends it. */
    public Future<?> registerBroker(Object context, BrokerRegistrationRequestData data) throws IOException {
        var response = (BrokerRegistrationResponse) send(new BrokerRegistrationRequest.Builder(data).build());
        long epoch = response.data().brokerEpoch();
        var last = new BrokerHeartbeatRequestData().setBrokerId(data.brokerId()).setBrokerEpoch(epoch).setWantShutDown(true);
        send(new BrokerHeartbeatRequest.Builder(last).build());
        return CompletableFuture.completedFuture(new BrokerRegistrationReply(epoch));
    }

    public Future<?> incrementalAlterConfigs(
        Object context, Map<ConfigResource, Map<String, Map.Entry<AlterConfigOp.OpType, String>>> changes,
        boolean validateOnly, boolean isForwarded
    ) throws IOException {
        Map<ConfigResource, Collection<AlterConfigOp>> operations = new HashMap<>();
        changes.forEach((resource, keys) -> operations.put(resource, keys.entrySet().stream()
            .map(key -> new AlterConfigOp(new ConfigEntry(key.getKey(), key.getValue().getValue()), key.getValue().getKey()))
            .toList()));
        var request = new IncrementalAlterConfigsRequest.Builder(changes.keySet(), operations, validateOnly).build();
        var response = (IncrementalAlterConfigsResponse) send(request);
        return CompletableFuture.completedFuture(IncrementalAlterConfigsResponse.fromResponseData(response.data()));
    }

    /** Sends what a test writes directly into the controller as a request to its listener. */
    AbstractResponse send(AbstractRequest request) throws IOException {
        try (Socket socket = new Socket("localhost", node.settings.controllerPort())) {
            RequestHeader header = new RequestHeader(request.apiKey(), request.version(), "adapter", 1);
            ByteBuffer body = request.serializeWithHeader(header);
            socket.getOutputStream().write(ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array());
            DataInputStream input = new DataInputStream(socket.getInputStream());
            var response = AbstractResponse.parseResponse(ByteBuffer.wrap(input.readNBytes(input.readInt())), header);
            if (Set.of(Errors.NONE).containsAll(response.errorCounts().keySet())) return response;
            throw new IllegalStateException("the controller has refused a direct write: " + response);
        }
    }
}
