import { BatchView } from '../../../../protocol/records/batch.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import type { DumpedTopic } from '../../dump/manifest.ts'
import type { Dump } from '../../dump/reader.ts'

/** The load removes the producer from every batch, so this marker ends no transaction. */
const MARKER = { isCommit: true, producerId: 0, producerEpoch: 0, coordinatorEpoch: 0 }

/**
 * Yields the batches that a load appends to a partition. If the dump ends with an empty batch, a transaction marker
 * takes the last offset instead: kafkajs does not advance past an empty batch, and would fetch it without a pause.
 */
export async function* loadedBatches(dump: Dump, topic: DumpedTopic, partition: number): AsyncGenerator<BatchView[]> {
  for await (const chunk of dump.batches(topic, partition)) {
    const { recordCount, lastOffset, nextOffset, maxTimestamp: timestamp } = chunk.at(-1)!
    const endsEmpty = recordCount === 0 && nextOffset === topic.partitions[partition]!.endOffset
    yield endsEmpty
      ? chunk.with(-1, BatchView.at(buildMarker({ ...MARKER, baseOffset: lastOffset, timestamp })))
      : chunk
  }
}
