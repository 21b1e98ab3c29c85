import com.fasterxml.jackson.databind.JsonNode;
import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import kafka.cluster.Partition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.record.internal.FileRecords;
import org.apache.kafka.server.HostedPartition;
import org.apache.kafka.storage.internals.log.EpochEntry;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.LogFileUtils;
import org.apache.kafka.storage.internals.log.LogSegment;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import org.apache.kafka.test.TestUtils;
import scala.jdk.javaapi.CollectionConverters;

/** Stands in for ReplicaManager, LogManager, LogCleaner and LogDirFailureChannel. */
record ReplicasStandIn(OdradekNode node) {
    public Object logManager() { return this; }
    public Object cleaner() { return this; }
    public Object metadataCache() { return node.broker.metadataCache(); }

    public Optional<UnifiedLog> localLog(TopicPartition name) { return getLog(name); }
    public UnifiedLog localLogOrException(TopicPartition name) { return getLog(name).orElseThrow(); }
    public Optional<UnifiedLog> getLog(TopicPartition name) { return getLog(name, false); }

    public Optional<UnifiedLog> getLog(TopicPartition name, boolean isFuture) {
        if (!node.isBrokerRunning && !isFuture) {
            return liveLogDirs().stream().map(dir -> new File(dir, name.toString())).filter(File::exists)
                .findFirst().map(dir -> StandIn.of(UnifiedLog.class, new OfClosedLog(dir)));
        }
        OfLog log = new OfLog(node, name, isFuture);
        return log.state().isMissingNode() ? Optional.empty() : Optional.of(StandIn.of(UnifiedLog.class, log));
    }

    public Optional<?> onlinePartition(TopicPartition name) {
        OfPartition partition = new OfPartition(node, name);
        if (partition.state().isMissingNode()) return Optional.empty();
        return Optional.of(StandIn.of(Partition.class, partition));
    }

    public Object getPartition(TopicPartition name) {
        return onlinePartition(name).<Object>map(HostedPartition.Online::new).orElseGet(HostedPartition.None::new);
    }

    public List<File> liveLogDirs() {
        if (!node.isBrokerRunning) return node.server.brokerConfig().logDirs().stream().map(File::new).toList();
        return node.call("onlineDirs").valueStream().map(dir -> new File(dir.asText())).toList();
    }

    public boolean isLogDirOnline(String dir) { return liveLogDirs().contains(new File(dir)); }
    public boolean hasOfflineLogDir(String dir) { return !isLogDirOnline(dir); }
    public void handleLogDirFailure(String dir, boolean notifiesController) { node.call("failDir", dir); }
    public void maybeAddOfflineLogDir(String dir, String message, IOException cause) { node.call("failDir", dir); }
    public void checkpointHighWatermarks() { node.call("checkpointHighWatermarks"); }

    public boolean awaitCleaned(TopicPartition name, long offset, long timeoutMs) throws InterruptedException {
        TestUtils.waitForCondition(() -> {
            node.call("compact");
            return new OfLog(node, name, false).state().path("compactedTo").asLong(-1) >= offset;
        }, timeoutMs, name + " is not compacted up to offset " + offset);
        return true;
    }

    record OfLog(OdradekNode node, TopicPartition topicPartition, boolean isFuture) {
        JsonNode state() { return node.call("log", topicPartition.topic(), topicPartition.partition(), isFuture); }

        public File dir() { return new File(state().get("dir").asText()); }
        public String parentDir() { return dir().getParent(); }
        public long logStartOffset() { return state().get("logStartOffset").asLong(); }
        public long localLogStartOffset() { return state().get("localLogStartOffset").asLong(); }
        public long logEndOffset() { return state().get("logEndOffset").asLong(); }
        public long highWatermark() { return state().get("highWatermark").asLong(); }
        public long size() { return state().get("sizeBytes").asLong(); }
        public int numberOfSegments() { return state().get("baseOffsets").size(); }
        public void roll() { node.call("roll", topicPartition.topic(), topicPartition.partition()); }

        // LeaderEpochFileCache
        public Object leaderEpochCache() { return this; }

        public Optional<EpochEntry> earliestEntry() {
            return Optional.ofNullable(state().get("firstEpoch"))
                .map(entry -> new EpochEntry(entry.get("epoch").asInt(), entry.get("startOffset").asLong()));
        }

        public LogConfig config() {
            Set<String> overridden = node.metadata.cache().topicConfig(topicPartition.topic()).stringPropertyNames();
            return new LogConfig(OdradekNode.strings(state().get("config")), overridden);
        }

        public List<LogSegment> logSegments() {
            File dir = dir();
            return state().get("baseOffsets").valueStream()
                .map(offset -> StandIn.of(LogSegment.class, new OfSegment(LogFileUtils.logFile(dir, offset.asLong())))).toList();
        }
    }

    record OfClosedLog(File dir) {
        public String parentDir() { return dir.getParent(); }
        public boolean renameDir(String name, boolean reinitializes) { return dir.renameTo(new File(parentDir(), name)); }
    }

    record OfSegment(File file) {
        public int size() { return (int) file.length(); }
        public FileRecords log() throws IOException { return FileRecords.open(file, false); }
    }

    record OfPartition(OdradekNode node, TopicPartition name) {
        JsonNode state() { return node.call("partition", name.topic(), name.partition()); }

        public int getLeaderEpoch() { return state().path("leaderEpoch").asInt(-1); }
        public Optional<?> leaderReplicaIdOpt() { return Optional.of(state().path("leader").asInt(-1)); }

        public Optional<?> leaderIdIfLocal() { return leaderReplicaIdOpt().filter(id -> state().path("isLeader").asBoolean()); }

        public Optional<?> leaderLogIfLocal() {
            return state().path("isLeader").asBoolean() ? new ReplicasStandIn(node).getLog(name) : Optional.empty();
        }

        public Object inSyncReplicaIds() {
            return CollectionConverters.asScala(state().path("isr").valueStream().map(JsonNode::asInt).toList()).toSet();
        }
    }
}
