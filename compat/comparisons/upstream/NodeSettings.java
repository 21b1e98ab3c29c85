import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.PlaintextAuthenticationContext;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder;
import org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorage;
import org.apache.kafka.server.log.remote.storage.NoOpRemoteLogMetadataManager;
import org.apache.kafka.server.log.remote.storage.NoOpRemoteStorageManager;
import org.apache.kafka.test.TestUtils;

/** Turns the configuration that a test has given to a server into the properties of an Odradek node. */
public final class NodeSettings {
    /** The users that the tests would create in Kerberos. */
    public static final String PASSWORD = "secret";
    public static final Map<String, String> USERS = Map.of("kafka", PASSWORD, "client", PASSWORD, "client2", PASSWORD);
    private static final String PRINCIPAL_BUILDER = "principal.builder.class";
    /** Reserve files, and 50 partitions for the topics of groups, would take most of a test's time. */
    private static final Map<String, String> DEFAULTS = Map.of(
        "odradek.profile", "production",
        "odradek.disk.reserve.file.enable", "false",
        "odradek.auto.create.topics.answer", "unknown",
        "offsets.topic.num.partitions", "3",
        "share.coordinator.state.topic.num.partitions", "3");

    /** By port, the test's principal builders for plaintext listeners. They run in the JVM, once for each connection. */
    final Map<Integer, Supplier<KafkaPrincipal>> principals = new ConcurrentHashMap<>();
    final Map<String, Object> given;
    private final Map<String, Integer> ports = new ConcurrentHashMap<>();
    private final SharedServer server;
    private final KafkaConfig config;

    NodeSettings(SharedServer server) {
        this.server = server;
        config = server.brokerConfig();
        given = config.originals();
    }

    int port(String listener) {
        Integer port = ports.get(listener.toUpperCase(Locale.ROOT));
        if (port == null) throw new KafkaException("node " + server.nodeId() + " has not bound the listener " + listener);
        return port;
    }

    int controllerPort() {
        return port(config.controllerListenerNames().get(0));
    }

    /** Takes the ports from the harness, which may have told them to other nodes already. */
    void choosePorts() throws IOException {
        if (!ports.isEmpty()) return;
        for (String listener : config.getList("listeners")) {
            int port = Integer.parseInt(listener.substring(listener.lastIndexOf(':') + 1));
            var address = new InetSocketAddress("localhost", port);
            try (var channel = server.socketFactory().openServerSocket(nameOf(listener), address, -1, -1)) {
                ports.put(nameOf(listener).toUpperCase(Locale.ROOT), channel.socket().getLocalPort());
            }
        }
    }

    Map<String, String> properties() throws Exception {
        Map<String, String> properties = new TreeMap<>(DEFAULTS);
        given.forEach((key, value) -> properties.compute(key, (same, old) -> value == null ? old : text(value)));
        properties.put("node.id", text(server.nodeId()));
        if (!properties.containsKey("log.dir")) properties.putIfAbsent("log.dirs", config.metadataLogDir());
        properties.computeIfPresent("listeners", (key, listeners) -> withPorts(listeners));
        List<String> voters = server.controllerQuorumVotersFuture().get().entrySet().stream()
            .map(voter -> voter.getKey() + "@localhost:" + voter.getValue().getPort()).toList();
        if (!voters.isEmpty()) properties.put("controller.quorum.voters", text(voters));
        for (String listener : ports.keySet()) {
            if (protocolOf(listener).name.startsWith("SASL")) adaptSasl(new ListenerName(listener), properties);
        }
        adaptTiering(properties);
        takePrincipalBuilders(properties);
        // These authorizers allow User:ANONYMOUS everything, and deny the only other user what the test sends.
        if (properties.getOrDefault("authorizer.class.name", "").matches(".*(Credentials|RequestQuota)Test\\$.*")) {
            properties.put("authorizer.class.name", StandardAuthorizer.class.getName());
            properties.put("super.users", "User:ANONYMOUS");
        }
        properties.forEach((key, value) -> {
            if (key.matches(".*(class|class\\.name|assignors|reporters)") && value.matches(".*(Test|Mock|NoOp|Dummy|Custom).*")) {
                throw TestRun.current().needs("a plug-in for " + key);
            }
        });
        return properties;
    }

    String storeDirKey() {
        return config.getString("remote.log.storage.manager.impl.prefix") + "dir";
    }

    /** Tests that only need tiered storage to be on name plug-ins that do nothing. They get the built-in ones. */
    private void adaptTiering(Map<String, String> properties) {
        String store = LocalTieredStorage.class.getName();
        properties.replace("remote.log.storage.manager.class.name", NoOpRemoteStorageManager.class.getName(), store);
        properties.remove("remote.log.metadata.manager.class.name", NoOpRemoteLogMetadataManager.class.getName());
        if (!properties.containsValue(store)) return;
        properties.putIfAbsent(storeDirKey(), (String) Isolation.get(LocalTieredStorage.class, TestUtils.tempDirectory().getPath()));
    }

    private static void adaptSasl(ListenerName listener, Map<String, String> properties) {
        for (String key : List.of("sasl.enabled.mechanisms", "sasl.mechanism.inter.broker.protocol")) {
            if (properties.getOrDefault(key, "GSSAPI").equals("GSSAPI")) properties.put(key, "PLAIN");
        }
        // Apache Kafka accepts unsigned tokens by default, and Odradek only when asked to.
        if (properties.get("sasl.enabled.mechanisms").contains("OAUTHBEARER")) {
            properties.putIfAbsent(listener.configPrefix() + "oauthbearer.sasl.server.callback.handler.class",
                OAuthBearerUnsecuredValidatorCallbackHandler.class.getName());
            // Odradek does not start without a way to log in to other brokers, even if the test has only one.
            properties.computeIfPresent(listener.configPrefix() + "oauthbearer.sasl.jaas.config",
                (key, module) -> module.replace("required ;", "required unsecuredLoginStringClaim_sub=\"broker\";"));
        }
    }

    private void takePrincipalBuilders(Map<String, String> properties) throws Exception {
        for (String listener : ports.keySet()) {
            ListenerName name = new ListenerName(listener);
            String type = properties.getOrDefault(name.configPrefix() + PRINCIPAL_BUILDER, properties.get(PRINCIPAL_BUILDER));
            if (type == null || type.equals(DefaultKafkaPrincipalBuilder.class.getName())) continue;
            if (protocolOf(listener) != SecurityProtocol.PLAINTEXT) {
                throw TestRun.current().needs("a plug-in for " + PRINCIPAL_BUILDER);
            }
            KafkaPrincipalBuilder builder = Utils.newInstance(type, KafkaPrincipalBuilder.class);
            var context = new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), listener);
            principals.put(port(listener), () -> builder.build(context));
        }
        properties.keySet().removeIf(key -> key.endsWith(PRINCIPAL_BUILDER));
    }

    private SecurityProtocol protocolOf(String listener) {
        return config.effectiveListenerSecurityProtocolMap().get(new ListenerName(listener));
    }

    private String withPorts(String listeners) {
        return Arrays.stream(listeners.split(",")).map(String::strip)
            .map(one -> one.endsWith(":0") ? one.replaceFirst("0$", text(port(nameOf(one)))) : one)
            .collect(Collectors.joining(","));
    }

    private static String nameOf(String listener) {
        return listener.substring(0, listener.indexOf(':'));
    }

    private static String text(Object value) {
        if (value instanceof Class<?> type) return type.getName();
        if (value instanceof Password password) return password.value();
        if (value instanceof Collection<?> list) return list.stream().map(NodeSettings::text).collect(Collectors.joining(","));
        return value.toString();
    }
}
