import com.fasterxml.jackson.databind.JsonNode;
import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicIdPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorage;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorageEvent;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorageListener;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentId;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.test.TestUtils;
import org.junit.platform.commons.support.ReflectionSupport;

/** Stands in for RemoteLogManager. Its LocalTieredStorage reads the node's store, and gets the events of store-calls.js. */
public final class TieringStandIn {
    private static final String METADATA_TOPIC = "__remote_log_metadata";

    private final LocalTieredStorage storage = new LocalTieredStorage();
    private final LocalTieredStorageListener listeners;
    private final AtomicInteger events = new AtomicInteger();

    TieringStandIn(int nodeId, String dir) throws Exception {
        storage.configure(Map.of("node.id", nodeId, "dir", dir));
        listeners = (LocalTieredStorageListener) ReflectionSupport
            .tryToReadFieldValue(LocalTieredStorage.class.getDeclaredField("storageListeners"), storage).get();
    }

    public LocalTieredStorage storageManager() { return storage; }

    /** LocalTieredStorage refuses to list a store with Odradek's leases, manifests or unfinished uploads. */
    public static Stream<Path> withoutOwnFiles(Stream<Path> paths) {
        return paths.filter(path -> !path.getFileName().toString().matches("odradek|.*\\.(rsm-manifest|uploading)"));
    }

    public static File[] withoutOwnFiles(File[] files) {
        return files == null ? null : withoutOwnFiles(Stream.of(files).map(File::toPath)).map(Path::toFile).toArray(File[]::new);
    }

    /** Apache Kafka creates this topic at its start, and Odradek soon after the first tiered topic. */
    public static void awaitMetadataTopic() throws InterruptedException {
        List<OdradekNode> nodes = TestRun.current().nodes;
        TestUtils.waitForCondition(() -> nodes.stream().allMatch(node -> node.metadata.cache().contains(METADATA_TOPIC)),
            60_000, METADATA_TOPIC + " was not created");
    }

    void report(JsonNode call) {
        var partition = new TopicIdPartition(
            Uuid.fromString(call.get("topicId").asText()), call.get("partition").asInt(), call.get("topic").asText());
        var id = new RemoteLogSegmentId(partition, Uuid.fromString(call.get("segmentId").asText()));
        var type = LocalTieredStorageEvent.EventType.valueOf(call.get("type").asText());
        // Of the metadata, a test's condition reads only the start offset.
        long start = call.get("startOffset").asLong();
        var metadata = new RemoteLogSegmentMetadata(id, start, start, -1, storage.brokerId(), -1, 1, Map.of(0, start));
        listeners.onStorageEvent(
            LocalTieredStorageEvent.newBuilder(storage.brokerId(), type, events.getAndIncrement(), id).withMetadata(metadata).build());
    }
}
