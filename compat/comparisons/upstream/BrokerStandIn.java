import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.server.log.remote.storage.RemoteLogManager;
import org.apache.kafka.server.quota.QuotaFactory.QuotaManagers;

/** Stands in for BrokerServer. */
public final class BrokerStandIn extends ServerStandIn {
    BrokerStandIn(OdradekNode node) {
        super(node);
    }

    public void shutdown() { node.stopBroker(true); }
    public void shutdown(Duration timeout) { node.stopBroker(timeout.toSeconds() > 0); }
    public boolean isShutdown() { return !node.isBrokerRunning; }
    public BrokerState brokerState() { return isShutdown() ? BrokerState.NOT_RUNNING : BrokerState.RUNNING; }
    public Object logManager() { return new ReplicasStandIn(node); }
    public Object replicaManager() { return new ReplicasStandIn(node); }
    public Object logDirFailureChannel() { return new ReplicasStandIn(node); }

    public Optional<RemoteLogManager> remoteLogManagerOpt() {
        return node.call("isTiered").asBoolean() ? Optional.of(StandIn.of(RemoteLogManager.class, node.tiering)) : Optional.empty();
    }

    // BrokerLifecycleManager
    public Object lifecycleManager() { return this; }
    public long brokerEpoch() { return node.call("state").get("brokerEpoch").asLong(); }

    // KafkaApis
    public Object dataPlaneRequestProcessor() { return this; }
    public int brokerId() { return node.server.nodeId(); }
    public QuotaManagers quotas() { return quotaManagers(); }

    public boolean isConsumerGroupProtocolEnabled() {
        return config().getList("group.coordinator.rebalance.protocols").contains("consumer")
            && node.metadata.image().features().finalizedVersions().getOrDefault("group.version", (short) 0) > 0;
    }

    // GroupCoordinator and GroupConfigManager
    public Object groupCoordinator() { return this; }
    public Object groupConfigManager() { return this; }

    public Optional<GroupConfig> groupConfig(String group) {
        Map<String, String> set = OdradekNode.strings(node.call("groupConfig", group));
        return set.isEmpty() ? Optional.empty() : Optional.of(new GroupConfig(set));
    }

    /** Tests create __consumer_offsets with these. */
    public Properties groupMetadataTopicConfigs() {
        String segmentBytes = config().getInt("offsets.topic.segment.bytes").toString();
        return Utils.mkProperties(Map.of("cleanup.policy", "compact", "compression.type", "producer", "segment.bytes", segmentBytes));
    }
}
