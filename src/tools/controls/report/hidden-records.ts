// Finds what makes a topic hold other records than a test expects, although its clients have done their work.
import { readRecords } from '../../../../protocol/records/record.ts'
import { isCompacted } from '../../../log/topic-config.ts'
import type { Partition } from '../../../replica/partition.ts'
import { describeKey, describeRecord } from '../application/unread.ts'
import { committedBatches } from '../messages.ts'

/** The partitions of a topic share this many of their last offsets. */
const SEARCHED_OFFSETS = 20_000

const searchedFrom = ({ log }: Partition, { length }: readonly Partition[]): number =>
  Math.max(log.logStartOffset, log.lastStableOffset() - Math.ceil(SEARCHED_OFFSETS / length))

/** Names a record of an aborted transaction. */
export async function abortedRecord(partitions: readonly Partition[]): Promise<string | undefined> {
  for (const leader of partitions) {
    const from = searchedFrom(leader, partitions)
    for await (const batch of committedBatches(leader, { from, aborted: true })) {
      if (batch.isControl || batch.recordCount === 0) continue
      const record = describeRecord({ topic: leader.topic, partition: leader.index, offset: from, batch })
      return `the transaction that wrote ${record} was aborted, so no test reads its records: see the log of its producer`
    }
  }
  return undefined
}

/** Names a key that lies in two partitions of a compacted topic, also as a tombstone. */
export async function splitKey(partitions: readonly Partition[]): Promise<string | undefined> {
  if (partitions.length < 2 || !isCompacted(partitions[0]!.log.config)) return undefined
  const homes = new Map<string, number>()
  for (const leader of partitions) {
    const { topic, index } = leader
    for await (const key of keysOf(leader, searchedFrom(leader, partitions))) {
      const home = homes.get(key.toString('latin1')) ?? index
      if (home !== index)
        return `${describeKey(key)} lies in ${topic}-${home} and in ${topic}-${index}, so compaction keeps a record in each, and a tombstone deletes only one: give all its writers the same partitioner`
      homes.set(key.toString('latin1'), index)
    }
  }
  return undefined
}

async function* keysOf(leader: Partition, from: number): AsyncGenerator<Buffer, void, void> {
  for await (const batch of committedBatches(leader, { from }))
    for (const { offset, key } of batch.isControl ? [] : readRecords(batch, { headers: false }))
      if (key !== null && offset >= from) yield key
}
