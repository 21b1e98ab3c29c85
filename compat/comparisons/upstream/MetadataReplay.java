import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.apache.kafka.common.metadata.BeginTransactionRecord;
import org.apache.kafka.common.metadata.EndTransactionRecord;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.server.common.KRaftVersion;

/** Reads a node's metadata log with Apache Kafka's classes, as far as the node has applied it. */
final class MetadataReplay {
    private final OdradekNode node;
    private MetadataImage image = MetadataImage.EMPTY;

    MetadataReplay(OdradekNode node) {
        this.node = node;
    }

    KRaftMetadataCache cache() {
        var cache = new KRaftMetadataCache(node.server.nodeId(), () -> KRaftVersion.KRAFT_VERSION_0);
        cache.setImage(image());
        return cache;
    }

    synchronized MetadataImage image() {
        long applied = node.call("state").path("appliedOffset").asLong(-1);
        if (applied <= image.offset()) return image;
        try (Stream<Path> files = Files.list(Path.of(node.server.brokerConfig().metadataLogDir(), "__cluster_metadata-0"))) {
            for (Path segment : files.filter(file -> file.toString().endsWith(".log")).sorted().toList()) {
                for (var batch : MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(segment))).batches()) {
                    if (batch.lastOffset() > image.offset() && batch.lastOffset() <= applied) replay(batch);
                }
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        return image;
    }

    private void replay(RecordBatch batch) {
        if (batch.isControlBatch()) return;
        MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
        for (var record : batch) {
            var message = MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(record.value()), record.valueSize()).message();
            if (!(message instanceof BeginTransactionRecord || message instanceof EndTransactionRecord)) delta.replay(message);
        }
        image = delta.apply(new MetadataProvenance(batch.lastOffset(), batch.partitionLeaderEpoch(), 0, true));
    }
}
