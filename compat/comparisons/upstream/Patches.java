import java.lang.reflect.Modifier;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import javassist.CannotCompileException;
import javassist.ClassPool;
import javassist.CtBehavior;
import javassist.CtClass;
import javassist.CtField;
import javassist.CtMethod;
import javassist.NotFoundException;
import javassist.expr.ExprEditor;
import javassist.expr.FieldAccess;
import javassist.expr.MethodCall;
import javassist.expr.NewExpr;

/** Rewrites classes of Apache Kafka's jars into a folder, which comes first on the class path. */
final class Patches {
    private static final String KAFKA = "org.apache.kafka.";
    private static final Set<CtClass> EDITED = new LinkedHashSet<>();

    private Patches() {}

    public static void main(String[] arguments) throws Exception {
        replaceServers();
        replaceChecksOfInternals();
        keepToReleasedVersions();
        replaceKerberos();
        adaptStorage();
        isolateTests();
        isolateConnect();
        saveTime();
        for (CtClass edited : EDITED) edited.writeFile(arguments[0]);
    }

    private static void replaceServers() throws Exception {
        CtClass shared = edit("kafka.server.SharedServer");
        shared.addField(CtField.make("public OdradekNode odradek;", shared));
        shared.getConstructors()[0].insertAfter("if (!Suite.onApache) odradek = new OdradekNode($0);");
        redirect(shared, "odradek", "controller", Set.of("stopForBroker", "stopForController"));

        Set<String> methods = Set.of("startup", "shutdown", "awaitShutdown", "isShutdown", "brokerState", "boundPort",
            "raftManager", "replicaManager", "metrics", "kafkaYammerMetrics", "metadataPublishers");
        for (String role : List.of("Broker", "Controller")) {
            String server = "kafka.server." + role + "Server";
            redirect(edit(server), "sharedServer().odradek", role.toLowerCase(Locale.ROOT), methods);
            method(server, "startup").insertBefore("TestRun.current().nodeStarts();");
            method(server, "config").insertAfter("if (!Suite.onApache) sharedServer().odradek.refreshConfig();");
        }
        edit("kafka.server.ControllerServer").getConstructors()[0]
            .insertAfter("if (!Suite.onApache) $1.odradek.controllerServer = $0;");
        method(KAFKA + "common.test.KafkaClusterTestKit", "close").insertBefore("TestRun.current().clusterCloses();");
        // A stand-in is a subclass.
        for (String name : List.of("raft.KafkaRaftClient", "controller.QuorumController", "common.metrics.Metrics",
            "storage.internals.epoch.LeaderEpochFileCache")) {
            CtClass type = edit(KAFKA + name);
            type.setModifiers(type.getModifiers() & ~Modifier.FINAL);
        }
    }

    /** Redirects the named methods, and the getters of all parts that the server would create at its start. */
    private static void redirect(CtClass server, String node, String role, Set<String> named) throws Exception {
        Set<String> names = new LinkedHashSet<>(named);
        for (CtField field : server.getDeclaredFields()) {
            if (!Modifier.isFinal(field.getModifiers())) names.add(field.getName());
        }
        // The constructor needs the fields of Scala's traits.
        names.removeIf(name -> name.matches("logger|logIdent|.*\\$.*"));
        for (CtMethod method : server.getDeclaredMethods()) {
            if (!names.contains(method.getName()) || !Modifier.isPublic(method.getModifiers())) continue;
            String call = "StandIn.call(%s.%s, $class, \"%s\", $args, $type)".formatted(node, role, method.getName());
            String body = method.getReturnType() == CtClass.voidType ? call + "; return;" : "return ($r) " + call + ";";
            method.insertBefore("if (" + node + " != null) {" + body + "}");
        }
    }

    private static void replaceChecksOfInternals() throws Exception {
        replaceCalls(KAFKA + "server.UncleanLeaderElectionTest", "defaultRegistry",
            "$_ = Suite.onApache ? $proceed() : ControllerStandIn.yammerMetrics();");
        omit("kafka.api.EndToEndAuthorizationTest", "confirmReauthenticationMetrics", "JMX");
        omit("kafka.api.QuotaTestClients", "verifyThrottleTimeRequestChannelMetric", "JMX");
        for (String helper : List.of("MaxConnections", "MaxConnectionCreationRate")) {
            omit(KAFKA + "server.BootstrapControllersIntegrationTest", "verifySocketServer" + helper + "Updated", "private fields");
        }
    }

    /** Skips a helper that checks only internals. The rest of its tests is worth running, but cannot count as passed. */
    private static void omit(String className, String helper, String what) throws Exception {
        method(className, helper).insertBefore("if (!Suite.onApache) { TestRun.current().omit(\"" + what + "\"); return; }");
    }

    /** The harnesses enable versions of APIs and metadata that are still in development. */
    private static void keepToReleasedVersions() throws Exception {
        for (CtMethod method : edit(KAFKA + "common.protocol.ApiKeys").getDeclaredMethods("latestVersion")) {
            method.setBody("return messageType.highestSupportedVersion(false);");
        }
        String version = KAFKA + "server.common.MetadataVersion";
        method(version, "latestTesting").setBody("return LATEST_PRODUCTION;");
        method(KAFKA + "common.test.api.ClusterConfig", "metadataVersion")
            .insertAfter("if (!$_.isProduction()) $_ = " + version + ".LATEST_PRODUCTION;");
    }

    /** Kerberos is the default mechanism, also in tests of ACLs, tokens and quotas. Its users log in with PLAIN instead. */
    private static void replaceKerberos() throws Exception {
        method("kafka.api.SaslSetup", "initializeKerberos").setBody("{}");
        method(KAFKA + "security.JaasModule", "krb5LoginModule")
            .setBody("return plainLoginModule($4.split(\"[/@]\")[0], NodeSettings.PASSWORD, false, NodeSettings.USERS);");
        method(KAFKA + "common.network.ChannelBuilders", "clientChannelBuilder")
            .insertBefore("if (\"GSSAPI\".equals($5)) $5 = \"PLAIN\";");
    }

    private static void adaptStorage() throws Exception {
        String storage = KAFKA + "server.log.remote.storage.";
        String filtered = "$_ = TieringStandIn.withoutOwnFiles($proceed($$));";
        replaceCalls(storage + "LocalTieredStorage", "listFiles", filtered);
        replaceCalls(storage + "RemoteTopicPartitionDirectory", "listFiles", filtered);
        replaceCalls(storage + "RemoteLogSegmentFileset", "list", filtered);

        String tiered = KAFKA + "tiered.storage.";
        // Odradek reads ahead and keeps what it has read. The upper bounds for this number still apply.
        replaceCalls(tiered + "actions.ConsumeAction", "assertEquals",
            "if (Suite.onApache) $proceed($$); else TestRun.current().omit(\"the number of reads from the store\");");
        method(tiered + "actions.ExpectUserTopicMappedToMetadataPartitionsAction", "doExecute")
            .insertBefore("if (!Suite.onApache) TieringStandIn.awaitMetadataTopic();");
        // The waits for an upload, a deletion or the local retention assume an idle machine.
        method(storage + "LocalTieredStorageCondition", "waitUntilTrue")
            .insertBefore("$1 = $2.convert(60L, java.util.concurrent.TimeUnit.SECONDS);");
        edit(tiered + "utils.BrokerLocalStorage").getConstructors()[0].insertBefore("$3 = Integer.valueOf(30);");
    }

    private static void isolateTests() throws Exception {
        String extensions = KAFKA + "common.test.junit.ClusterTestExtensions";
        method(extensions, "provideTestTemplateInvocationContexts").insertAfter("$_ = TestRun.oneLayout($_);");
        // The checks for leaked threads would find those of other tests.
        method(extensions, "beforeEach").setBody("{}");
        method(extensions, "afterEach").setBody("{}");
        method("kafka.server.QuorumTestHarness$", "verifyNoUnexpectedThreads").setBody("{}");
        method(KAFKA + "common.test.KafkaClusterTestKit", "waitForAllThreads").setBody("{}");

        String exit = KAFKA + "common.utils.internals.Exit";
        isolateFields(exit, "(exit|halt)Procedure", "$proceed()");
        method(exit, "addShutdownHook").setBody("{}");
        replaceCalls(exit, "exit|halt", "if ($class == " + exit + ".class) $proceed($$); else Isolation.exit($1);");
        isolateFields(KAFKA + "common.security.authenticator.LoginManager", ".*_INSTANCES", "new java.util.HashMap()");
        replaceCalls(KAFKA + "common.security.JaasContext", "getConfiguration",
            "$_ = new com.sun.security.auth.login.ConfigFile();");
        replaceCalls(KAFKA + "tools.ToolsTestUtils", "setOut", "Isolation.redirect(System.out, $1);");
        replaceCalls(KAFKA + "tools.ToolsTestUtils", "setErr", "Isolation.redirect(System.err, $1);");
        method(KAFKA + "server.ServerSocketFactory$KafkaServerSocketFactory", "openServerSocket")
            .insertBefore("$2 = Isolation.withOwnPort($2);");
        for (String utils : List.of("test.TestUtils", "common.test.TestUtils")) {
            replaceCalls(KAFKA + utils, "createTempDirectory", "$_ = $proceed($$); TestRun.current().removeLater($_);");
        }
    }

    /** Connect's tests keep their clusters, and the state of their connectors, in static fields. */
    private static void isolateConnect() throws Exception {
        String tests = KAFKA + "connect.integration.";
        isolateFields(tests + "RuntimeHandles", "INSTANCE", "new " + tests + "RuntimeHandles()");
        String block = tests + "BlockingConnectorTest$Block";
        isolateFields(block, "BLOCK_LATCHES|BLOCKED_THREADS", "new java.util.HashSet()");
        isolateFields(block, "awaitBlockLatch", "null");
        replaceCalls(block, "notify", "$0.notifyAll();");
        for (String name : List.of("OffsetsApiIntegrationTest", "ConnectorRestartApiIntegrationTest")) {
            isolateFields(tests + name, "CONNECT_CLUSTERS", "new java.util.concurrent.ConcurrentHashMap()");
        }
    }

    /** Keys, salted passwords, and buffers of 8 MiB for a few bootstrap records, would take half of the JVM's time. */
    private static void saveTime() throws Exception {
        method(KAFKA + "test.TestSslUtils", "generateKeyPair").setBody("return Isolation.keyPair($1);");
        replaceCalls(KAFKA + "common.test.KafkaClusterTestKit$Builder", "createSslConfig",
            "boolean usesTls = brokerSecurityProtocol.endsWith(\"SSL\") || controllerSecurityProtocol.endsWith(\"SSL\");"
                + "$_ = usesTls ? $proceed() : java.util.Collections.emptyMap();");
        edit(KAFKA + "test.TestSslUtils$CertificateBuilder").instrument(new ExprEditor() {
            @Override
            public void edit(NewExpr creation) throws CannotCompileException {
                if (!creation.getClassName().endsWith("BouncyCastleProvider")) return;
                creation.replace("{ $_ = ($r) java.security.Security.getProvider(\"BC\"); if ($_ == null) $_ = $proceed(); }");
            }
        });
        // Each worker would scan all jars for plug-ins, only to compare them with the manifests.
        method(KAFKA + "connect.runtime.WorkerConfig", "pluginDiscovery")
            .setBody("return " + KAFKA + "connect.runtime.isolation.PluginDiscoveryMode.SERVICE_LOAD;");
        CtMethod salt = method(KAFKA + "common.security.scram.internals.ScramFormatter", "hi");
        String key = "java.util.Arrays.deepToString(new Object[] {mac.getAlgorithm(), $args})";
        salt.insertAfter("Isolation.set(" + key + ", $_);");
        salt.insertBefore("{ Object known = Isolation.get(" + key + ", null); if (known != null) return (byte[]) known; }");
        edit(KAFKA + "raft.internals.BatchAccumulator").getConstructors()[0]
            .insertBefore("if (!Suite.onApache) { $4 = 65536; $6 = " + KAFKA + "common.memory.MemoryPool.NONE; }");
    }

    /** Gives each test its own value of the static fields whose names match. */
    private static void isolateFields(String className, String names, String initial) throws Exception {
        for (CtBehavior method : edit(className).getDeclaredBehaviors()) {
            if (method.getMethodInfo().isStaticInitializer()) continue;
            method.instrument(new ExprEditor() {
                @Override
                public void edit(FieldAccess access) throws CannotCompileException {
                    String name = access.getFieldName();
                    if (!name.matches(names)) return;
                    if (access.isWriter()) access.replace("Isolation.set(\"" + name + "\", $1);");
                    else access.replace("$_ = ($r) Isolation.get(\"" + name + "\", " + initial + ");");
                }
            });
        }
    }

    private static void replaceCalls(String className, String names, String replacement) throws Exception {
        edit(className).instrument(new ExprEditor() {
            @Override
            public void edit(MethodCall call) throws CannotCompileException {
                if (call.getMethodName().matches(names)) call.replace("{" + replacement + "}");
            }
        });
    }

    private static CtMethod method(String className, String name) throws NotFoundException {
        return edit(className).getDeclaredMethod(name);
    }

    private static CtClass edit(String className) throws NotFoundException {
        CtClass type = ClassPool.getDefault().get(className);
        EDITED.add(type);
        return type;
    }
}
