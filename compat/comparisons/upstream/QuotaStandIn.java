import java.net.InetAddress;
import java.util.AbstractMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.metrics.KafkaMetric;
import org.apache.kafka.common.metrics.Measurable;
import org.apache.kafka.common.metrics.MetricConfig;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.Quota;
import org.apache.kafka.common.metrics.Sensor;
import org.apache.kafka.common.metrics.internals.MetricsUtils;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.quota.ClientQuotaManager;
import org.apache.kafka.server.quota.ClientRequestQuotaManager;
import org.apache.kafka.server.quota.ClientSensors;
import org.apache.kafka.server.quota.ControllerMutationQuotaManager;
import org.apache.kafka.server.quota.QuotaFactory.QuotaManagers;
import org.apache.kafka.server.quota.ReplicationQuotaManager;

/** Stands in for the quota managers, for ConnectionQuotas, and for the quotas in Metrics. */
record QuotaStandIn(OdradekNode node) {
    QuotaManagers managers() {
        return new QuotaManagers(
            StandIn.of(ClientQuotaManager.class, new OfClients(node, "consumer_byte_rate")),
            StandIn.of(ClientQuotaManager.class, new OfClients(node, "producer_byte_rate")),
            StandIn.of(ClientRequestQuotaManager.class, new OfClients(node, "request_percentage")),
            StandIn.of(ControllerMutationQuotaManager.class, new OfClients(node, "controller_mutation_rate")),
            StandIn.of(ReplicationQuotaManager.class, new OfReplicas(node, "leader.replication.throttled.rate")),
            StandIn.of(ReplicationQuotaManager.class, new OfReplicas(node, "follower.replication.throttled.rate")),
            StandIn.of(ReplicationQuotaManager.class, new OfReplicas(node, "replica.alter.log.dirs.io.max.bytes.per.second")),
            Optional.empty());
    }

    public int connectionRateForIp(InetAddress address) {
        return node.call("connectionRate", address.getHostAddress()).asInt(Integer.MAX_VALUE);
    }

    public int maxConnectionsPerIpForIp(InetAddress address) {
        return maxConnectionsPerIpOverrideForIp(address).orElse(node.call("configValue", "max.connections.per.ip").asInt());
    }

    public Optional<Integer> maxConnectionsPerIpOverrideForIp(InetAddress address) {
        var overrides = Utils.parseMap(node.call("configValue", "max.connections.per.ip.overrides").asText(), ":", ",");
        return Optional.ofNullable(overrides.get(address.getHostName())).map(Integer::valueOf);
    }

    public MetricName metricName(String name, String group) {
        return metricName(name, group, "", Map.of());
    }

    public MetricName metricName(String name, String group, String description, Map<String, String> tags) {
        return new MetricName(name, group, description, tags);
    }

    public MetricName metricName(String name, String group, String description, String[] tags) {
        return metricName(name, group, description, MetricsUtils.getTags(tags));
    }

    public MetricName metricName(String name, String group, String description) {
        throw TestRun.current().needs("the metric " + name);
    }

    public Map<MetricName, KafkaMetric> metrics() {
        return new AbstractMap<>() {
            @Override
            public KafkaMetric get(Object key) {
                MetricName name = (MetricName) key;
                Measurable value = (config, now) -> {
                    // Tests read these in loops without a pause.
                    Utils.sleep(2);
                    return node.call("meter", name.group(), name.tags()).path(name.name()).asDouble(Double.NaN);
                };
                return new KafkaMetric(this, name, value, new MetricConfig(), Time.SYSTEM);
            }

            @Override
            public Set<Map.Entry<MetricName, KafkaMetric>> entrySet() {
                throw TestRun.current().needs("Metrics.metrics");
            }
        };
    }

    record OfClients(OdradekNode node, String key) {
        /** Tests use the sensors only as locks. */
        public ClientSensors getOrCreateQuotaSensors(Object session, String clientId) {
            Sensor lock = new Metrics().sensor(clientId);
            return new ClientSensors(Map.of(), lock, lock);
        }

        public Quota quota(KafkaPrincipal user, String clientId) { return quota(user.getName(), clientId); }

        public Quota quota(String user, String clientId) {
            return Quota.upperBound(node.call("clientQuota", key, user, clientId).asDouble(Long.MAX_VALUE));
        }
    }

    record OfReplicas(OdradekNode node, String key) {
        public long upperBound() { return node.call("configValue", key).asLong(); }

        public boolean isThrottled(TopicPartition partition) {
            return node.call("isThrottled", key.split("\\.")[0], partition.topic(), partition.partition()).asBoolean();
        }
    }
}
