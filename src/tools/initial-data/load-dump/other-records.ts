// Importing the output of `odradek dump` deletes and recreates the dump's topics. That would destroy any records in
// those topics that did not come from the dump. This module looks for such records before the import starts.

import type { BatchView } from '../../../../protocol/records/batch.ts'
import type { Client } from '../../client/client.ts'
import { OFFSET_OF, offsetsAt } from '../../client/offsets.ts'
import { readBatches } from '../../client/read-batches.ts'
import { type LedPartition, ledPartitions, partitionKey } from '../../client/topic-partitions.ts'
import type { Dump } from '../../dump/reader.ts'
import { loadedBatches } from './loaded-batches.ts'

export interface UsedPartition extends LedPartition {
  readonly endOffset: number
}

/** Returns each partition of `topics` that has an end offset above 0. */
export async function usedPartitions(client: Client, topics: readonly string[]): Promise<UsedPartition[]> {
  const partitions = ledPartitions(await client.topics(topics))
  const ends = await offsetsAt(client, partitions, OFFSET_OF.LATEST)
  return partitions
    .map((partition) => ({ ...partition, endOffset: ends.get(partitionKey(partition))!.offset }))
    .filter(({ endOffset }) => endOffset > 0)
}

/**
 * Returns whether all records in a partition come from an interrupted import of `dump`. Checking the last batch is
 * enough, because an import never appends after a client has written to the partition.
 */
export async function hasOnlyDumpedRecords(client: Client, dump: Dump, used: UsedPartition): Promise<boolean> {
  const [start] = (await offsetsAt(client, [used], OFFSET_OF.EARLIEST)).values()
  if (start!.offset === used.endOffset) return true
  const [last] = await readBatches(client, used, used.endOffset - 1, 1)
  const topic = dump.manifest.topics.find(({ name }) => name === used.topic)!
  if (last === undefined || used.partition >= topic.partitions.length) return false
  for await (const chunk of loadedBatches(dump, topic, used.partition)) {
    const dumped = chunk.find(({ nextOffset }) => nextOffset >= used.endOffset)
    if (dumped !== undefined) return isLoadedFrom(dumped, last.batch)
  }
  return false
}

function isLoadedFrom(dumped: BatchView, stored: BatchView): boolean {
  // The stored batch lost its producer id when it was imported. Clear the id in the dump's batch too, or the checksums
  // would differ.
  dumped.clearProducer()
  return dumped.baseOffset === stored.baseOffset && dumped.crc === stored.crc
}
