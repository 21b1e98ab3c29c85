import com.fasterxml.jackson.databind.JsonNode;
import java.net.InetAddress;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Supplier;
import kafka.network.SocketServer;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.security.CredentialProvider;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.quota.QuotaFactory.QuotaManagers;

/** What BrokerServer and ControllerServer have in common. It also stands in for their small parts. */
abstract class ServerStandIn {
    final OdradekNode node;
    private SocketServer socketServer;

    ServerStandIn(OdradekNode node) {
        this.node = node;
    }

    public void startup() throws Exception { node.start(); }
    public void awaitShutdown() {}
    public Supplier<?> metadataCache() { return node.metadata::cache; }
    public Object metrics() { return new QuotaStandIn(node); }
    public QuotaManagers quotaManagers() { return new QuotaStandIn(node).managers(); }

    public Optional<?> authorizerPlugin() {
        if (config().getString("authorizer.class.name").isEmpty()) return Optional.empty();
        return Optional.of(Plugin.wrapInstance(StandIn.of(Authorizer.class, new AuthorizerStandIn(node)), null, ""));
    }

    public CredentialProvider credentialProvider() {
        var provider = new CredentialProvider(ScramMechanism.mechanismNames(), null);
        node.metadata.image().scram().mechanisms().forEach((mechanism, users) ->
            users.forEach((user, data) -> provider.updateCredential(mechanism, user, data.toCredential())));
        return provider;
    }

    public Supplier<?> tokenCache() {
        return () -> {
            var cache = new DelegationTokenCache(ScramMechanism.mechanismNames());
            node.metadata.image().delegationTokens().tokens().forEach((id, data) -> cache.addToken(id, data.tokenInformation()));
            return cache;
        };
    }

    // SocketServer, which tests compare by identity
    public synchronized SocketServer socketServer() {
        if (socketServer == null) socketServer = StandIn.of(SocketServer.class, this);
        return socketServer;
    }

    public KafkaConfig config() { return node.server.brokerConfig(); }
    public int boundPort(ListenerName listener) { return node.settings.port(listener.value()); }
    public int connectionCount(InetAddress address) { return node.call("connectionCount", address.getHostAddress()).asInt(); }
    public Object connectionQuotas() { return new QuotaStandIn(node); }

    // KafkaRaftManager, with its client and its log
    public Object raftManager() { return this; }
    public Object client() { return this; }
    public Object raftLog() { return this; }

    public Object endOffset() {
        return new org.apache.kafka.raft.LogOffsetMetadata(node.call("state").path("endOffset").asLong());
    }

    public LeaderAndEpoch leaderAndEpoch() {
        JsonNode state = node.call("state");
        int leader = state.path("leaderId").asInt(-1);
        return new LeaderAndEpoch(leader < 0 ? OptionalInt.empty() : OptionalInt.of(leader), state.path("epoch").asInt());
    }
}
