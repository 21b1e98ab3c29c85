package odradek.junit;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/**
 * A running broker or cluster, with its test controls. A method that fails throws {@link OdradekException} with the broker's
 * message. Results of type Map have the fields that the broker's /openapi.json describes.
 */
public final class Broker implements AutoCloseable {
    static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration POLL = Duration.ofMillis(50);

    final OwnedProcess process;
    final Http http;
    final Duration timeout;
    private final String ignoredTopics;
    private final boolean readsLatest;

    private Broker(OwnedProcess process, Duration timeout, String ignoredTopics, boolean readsLatest) {
        this.process = process;
        this.http = new Http(process.ready.text("controls"));
        this.timeout = timeout;
        this.ignoredTopics = ignoredTopics;
        this.readsLatest = readsLatest;
    }

    /** Starts a broker on a free port without {@link Odradek}. The flags are those of {@code odradek start}. */
    public static Broker start(String... flags) {
        return new Broker(new OwnedProcess(List.of(flags)), DEFAULT_TIMEOUT, null, false);
    }

    /** Returns when the process has ended and its temporary data is deleted. */
    @Override
    public void close() {
        process.stop();
    }

    boolean isClosed() {
        return process.isStopped;
    }

    /** Returns the same broker with another limit for its waits. The default is 10 seconds. */
    public Broker withTimeout(Duration timeout) {
        return new Broker(process, timeout, ignoredTopics, readsLatest);
    }

    /** Returns the same broker, whose {@code waitForIdle} leaves out the lag and the writes of these topics. */
    public Broker ignoringTopics(String... topics) {
        return new Broker(process, timeout, joined(topics), readsLatest);
    }

    /** Returns the same broker, which reads the newest record of each key in each partition, without deleted keys. */
    public Broker latest() {
        return new Broker(process, timeout, ignoredTopics, true);
    }

    public String bootstrapServers() {
        return process.ready.text("bootstrap");
    }

    public Optional<String> schemaRegistryUrl() {
        return Optional.ofNullable(process.ready.text("schemaRegistry"));
    }

    public String clusterId() {
        return process.ready.text("clusterId");
    }

    public String controlsUrl() {
        return http.url();
    }

    /** The position of a record in a partition, or the offset that a group has committed. */
    public record Offset(String topic, int partition, long offset) {}

    /** Writes records that have only a value. */
    public List<Offset> produce(String topic, String... values) {
        return produce(topic, Arrays.stream(values).map(NewRecord::of).toArray(NewRecord[]::new));
    }

    public List<Offset> produce(String topic, NewRecord... records) {
        var fields = Arrays.stream(records).map(record -> record.fields).toList();
        return http.route("POST /topics/{topic}/messages", topic).with("records", fields).send()
                .list(written -> new Offset(topic, written.integer("partition"), written.number("offset")));
    }

    /** Returns the committed records of a topic. */
    public List<Message> messages(String topic) {
        return read(topic, "records", null).list(Message::of);
    }

    /** Returns all committed records of a topic when there are at least {@code count}. */
    public List<Message> waitForMessages(String topic, int count) {
        return read(topic, "records", count).list(Message::of);
    }

    /** Returns the records that a condition selects when there are at least {@code count}. */
    public List<Message> waitForMessages(String topic, int count, Predicate<Message> where) {
        var deadline = Instant.now().plus(timeout);
        // If too few records come, the broker can say why.
        var all = new ArrayList<>(waitForMessages(topic, count));
        var selected = new ArrayList<>(all.stream().filter(where).toList());
        Long cursor = null;
        for (var isWhole = true; ; ) {
            var mustEnd = selected.size() >= count || Instant.now().isAfter(deadline);
            if ((mustEnd && isWhole) || Thread.currentThread().isInterrupted()) break;
            // Only a whole read has the order of messages(), and lacks what has been removed or replaced.
            if (mustEnd) cursor = null;
            else LockSupport.parkNanos(POLL.toNanos());
            var changes = reading(http.route("GET /topics/{topic}/changes", topic), "records").with("cursor", cursor).send();
            var added = changes.get("records").list(Message::of);
            cursor = changes.number("cursor");
            isWhole = changes.flag("isWhole");
            if (isWhole) all.clear();
            all.addAll(added);
            // The condition may compare with a variable that another thread has set since.
            var testsAll = isWhole || added.isEmpty();
            if (testsAll) selected.clear();
            (testsAll ? all : added).stream().filter(where).forEach(selected::add);
        }
        if (selected.size() >= count) return List.copyOf(selected);
        throw new OdradekException("the condition selects %d of the %d records of %s, and the wait needs %d"
                .formatted(selected.size(), all.size(), topic, count));
    }

    /** Like {@link #waitForMessages(String, int)}, but its format or schema decodes each {@code key} and {@code value}. */
    public List<Map<String, Object>> waitForDecodedMessages(String topic, int count) {
        return read(topic, "decoded", count).list(Json::fields);
    }

    /** Returns a group when it has this number of members, and each member has its partitions and positions. */
    public Map<String, Object> waitForGroup(String groupId, int members) {
        return waiting(http.route("GET /groups/{group}", groupId).with("members", members)).fields();
    }

    /** Like {@link #waitForGroup}, and declares the group as a service: the waits for idleness and lag fail while it is gone. */
    public Map<String, Object> waitForService(String groupId, int members) {
        return waiting(http.route("GET /groups/{group}", groupId).with("members", members).with("service", true)).fields();
    }

    /** Lets a group leave or die without failing a wait, until a new member joins it. */
    public void expectStop(String groupId) {
        http.route("POST /groups/{group}/expect-stop", groupId).send();
    }

    /** Returns the offsets of a group when it has committed all records of these topics, or else of all its topics. */
    public List<Offset> waitForNoLag(String groupId, String... topics) {
        return waiting(http.route("GET /groups/{group}/lag", groupId).with("topics", joined(topics)))
                .list(found -> new Offset(found.text("topic"), found.integer("partition"), found.number("offset")));
    }

    /**
     * Returns when these groups, or else all groups with members, have committed all records, no transaction is open, and
     * each {@link Idle} method returns true. Unless each service has one, nothing must have been written for 100 ms.
     * Each group of {@link #waitForService} must be running.
     */
    public void waitForIdle(String... groups) {
        awaitIdle(null, groups);
    }

    /** Like {@link #waitForIdle(String...)}, with another time without writes. */
    public void waitForIdle(Duration quiet, String... groups) {
        awaitIdle(quiet.toMillis(), groups);
    }

    private void awaitIdle(Long quietMs, String[] groups) {
        process.idle.answering(http, http.route("GET /idle").with("groups", joined(groups)).with("ignoreTopics", ignoredTopics)
                .with("quietMs", quietMs).with("timeoutMs", timeout.toMillis()));
    }

    /** The leader of a partition, or -1 if it has none, and its replicas. */
    public record Partition(int leader, int leaderEpoch, List<Integer> replicas, List<Integer> isr) {}

    /** Returns a partition when this broker leads it, or with -1 when it has no leader. */
    public Partition waitForLeader(String topic, int partition, int leader) {
        return waitForPartition(topic, partition, "leader", leader);
    }

    /** Returns a partition when exactly these brokers are in sync. Without brokers, it waits for any leader. */
    public Partition waitForIsr(String topic, int partition, int... isr) {
        return waitForPartition(topic, partition, "isr", joined(Arrays.stream(isr).mapToObj(String::valueOf).toArray(String[]::new)));
    }

    private Partition waitForPartition(String topic, int partition, String field, Object goal) {
        var found = waiting(http.route("GET /topics/{topic}/partitions/{partition}", topic, partition).with(field, goal));
        return new Partition(found.integer("leader"), found.integer("leaderEpoch"), ids(found.get("replicas")), ids(found.get("isr")));
    }

    private static List<Integer> ids(Json list) {
        return list.list(id -> ((Number) id.value()).intValue());
    }

    /** Something that goes wrong in the cluster or in a client, with the evidence and what to change. */
    public record Finding(String kind, String severity, String summary, List<String> evidence, String advice) {}

    /** Returns the findings, apart from the kinds to ignore. */
    public List<Finding> findings(String... ignore) {
        return http.route("GET /findings").with("ignore", joined(ignore)).send()
                .list(found -> new Finding(found.text("kind"), found.text("severity"), found.text("summary"),
                        found.get("evidence").list(line -> (String) line.value()), found.text("advice")));
    }

    /** Returns a screen of text for a failed test: its likely cause, and what the broker has seen. */
    public String report() {
        return http.route("GET /report").send().text("text");
    }

    /** Switches a fault on until it is removed, or until the next test begins. */
    public InjectedFault inject(Fault fault) {
        return new InjectedFault(http.route("POST /faults").with(fault.fields).send());
    }

    public List<InjectedFault> faults() {
        return http.route("GET /faults").send().list(InjectedFault::new);
    }

    public void clearFaults() {
        http.route("DELETE /faults").send();
    }

    /** A fault that the broker applies to requests. A try-with-resources statement removes it. */
    public final class InjectedFault implements AutoCloseable {
        private final Json fault;

        private InjectedFault(Json fault) {
            this.fault = fault;
        }

        /** Returns the number of requests that the fault has affected. */
        public int hits() {
            return waitForHits(0);
        }

        /** Waits until the fault has affected this number of requests, and returns the number that it has affected. */
        public int waitForHits(int hits) {
            return waiting(http.route("GET /faults/{id}", fault.number("id")).with("hits", hits)).integer("hits");
        }

        public void remove() {
            http.route("DELETE /faults/{id}", fault.number("id")).send();
        }

        @Override
        public void close() {
            remove();
        }

        @Override
        public String toString() {
            return fault.text("description");
        }
    }

    /** Returns the time of the broker's clock, which records, groups and transactions follow. */
    public Instant now() {
        return Instant.parse(http.route("GET /clock").send().text("now"));
    }

    /** Sets the clock forward. Whatever is too old then expires at once, including the sessions of group members. */
    public void advanceClock(Duration duration) {
        http.route("POST /clock").with("advance", duration.toMillis() + "ms").send();
    }

    /** Sets the clock forward, while the members of groups keep their sessions. */
    public void advanceClockKeepingSessions(Duration duration) {
        http.route("POST /clock").with("advance", duration.toMillis() + "ms").with("keepSessions", true).send();
    }

    /** Removes the records of these topics, or else of all topics, while their clients keep running. Also ends the faults. */
    public void clear(String... topics) {
        waiting(http.route("POST /clear").with("topics", joined(topics)));
    }

    /** Deletes topics, schemas, groups, open transactions and faults, and creates the topics of the start again. */
    public void reset() {
        http.route("POST /reset").send();
    }

    /** Heals and starts all nodes of a cluster, waits for full ISRs, and then does what {@link #reset} does. */
    public void resetWithNodes() {
        http.route("POST /reset").with("nodes", true).send();
    }

    /** Stops a single broker, and starts it again with its data and its ports, as {@code docker restart} does. */
    public void restart() {
        http.route("POST /broker/restart").send();
    }

    /** Makes a single broker stop serving its clients, which stay connected, as {@code docker pause} does. */
    public void pause() {
        http.route("POST /broker/pause").send();
    }

    /** Ends the pause. A restart, a reset and the end of a test end it too. */
    public void unpause() {
        http.route("POST /broker/unpause").send();
    }

    /** Keeps topics, schemas, committed records and group offsets in memory. */
    public void snapshot(String name) {
        http.route("POST /snapshots/{name}", name).send();
    }

    /** Replaces all topics, schemas and groups with the contents of a snapshot. */
    public void restore(String name) {
        http.route("POST /snapshots/{name}/restore", name).send();
    }

    /** Returns the last requests. A client id or an API that is null selects all clients or all APIs. */
    public List<Map<String, Object>> requests(String clientId, String api) {
        return http.route("GET /requests").with("clientId", clientId).with("api", api).send().list(Json::fields);
    }

    public List<Map<String, Object>> clients() {
        return http.route("GET /clients").send().list(Json::fields);
    }

    /** Returns what has happened, as {@code odradek watch --json} prints it. */
    public List<Map<String, Object>> events() {
        return events(null, null, null, null, false);
    }

    /** A filter that is null selects all. {@code withTools} includes the console and the commands that only look. */
    public List<Map<String, Object>> events(String topic, String groupId, String clientId, String kind, boolean withTools) {
        return http.route("GET /events").with("topic", topic).with("groupId", groupId).with("clientId", clientId)
            .with("kind", kind).with("withTools", withTools).send().list(Json::fields);
    }

    /** Returns the joins and rebalances of a group with their reasons. */
    public List<Map<String, Object>> groupEvents(String groupId) {
        return http.route("GET /groups/{group}/events", groupId).send().list(Json::fields);
    }

    public List<Map<String, Object>> producers() {
        return http.route("GET /producers").send().list(Json::fields);
    }

    public List<Map<String, Object>> transactions() {
        return http.route("GET /transactions").send().list(Json::fields);
    }

    /** Begins a chaos run in a cluster, and returns its seed at once. The failures wait for the application. */
    public long chaos(Chaos chaos) {
        return http.route("POST /chaos").with(chaos.fields).send().number("seed");
    }

    /** Tells the chaos run that the application has processed these keys of a topic, for example into a database. */
    public void processed(String topic, String... keys) {
        var records = Arrays.stream(keys).map(key -> Map.of("topic", topic, "key", key)).toList();
        http.route("POST /processed").with("records", records).send();
    }

    /** Tells the chaos run that the application has processed the record at an offset, which needs no key. */
    public void processed(String topic, int partition, long offset) {
        var record = Map.of("topic", topic, "partition", partition, "offset", offset);
        http.route("POST /processed").with("records", List.of(record)).send();
    }

    /**
     * The result of {@link #chaos}.
     *
     * @param verdicts what the run has found wrong with the application
     * @param provedNothing true if no failure has met any traffic, or if a check has covered nothing
     * @param text the report as {@code odradek chaos} prints it
     */
    public record Judgement(long seed, List<Map<String, Object>> verdicts, boolean provedNothing, String text) {}

    /** Waits until the failures are over and the application has caught up, and returns the result. */
    public Judgement verdict() {
        var result = http.route("GET /verdict").send();
        return new Judgement(result.number("seed"), result.get("verdicts").list(Json::fields),
                result.flag("provedNothing"), result.text("text"));
    }

    /** Makes the replica on a node the leader of a partition. */
    public void moveLeader(String topic, int partition, int nodeId) {
        http.route("POST /topics/{topic}/leader", topic).with("partition", partition).with("nodeId", nodeId).send();
    }

    public List<Node> nodes() {
        return process.ready.get("nodes").list(node -> new Node(http, node.integer("id"), node.text("bootstrap")));
    }

    /** Returns a node of a cluster. The ids of brokers begin at 1, and those of separate controllers at 3000. */
    public Node node(int id) {
        return nodes().stream().filter(node -> node.id() == id).findAny()
                .orElseThrow(() -> new OdradekException("there is no node " + id + "; ids are " + nodeIds()));
    }

    private String nodeIds() {
        var controllers = nodes().stream().filter(node -> node.bootstrapServers() == null).map(node -> ", " + node.id()).toList();
        return "1 to " + (nodes().size() - controllers.size()) + String.join("", controllers);
    }

    /** Removes the faults, ends isolations and stalls, and starts the nodes that an earlier test has ended. */
    void recover() {
        clearFaults();
        if (nodes().size() == 1) return;
        nodes().forEach(Node::heal);
        nodes().forEach(Node::release);
        for (var node : nodes()) if (!node.isRunning()) node.start();
    }

    private Json read(String topic, String format, Integer count) {
        return waiting(reading(http.route("GET /topics/{topic}/messages", topic), format).with("count", count));
    }

    private Http.Call reading(Http.Call call, String format) {
        return call.with("format", format).with("latest", readsLatest ? true : null);
    }

    private Json waiting(Http.Call call) {
        return call.with("timeoutMs", timeout.toMillis()).send();
    }

    private static String joined(String[] names) {
        return names.length == 0 ? null : String.join(",", names);
    }
}
