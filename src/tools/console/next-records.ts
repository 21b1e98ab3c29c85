// Finds the records that a consumer group will read next. The age of these records tells how far the group is behind in
// time.
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { lazyRecords } from '../../../protocol/records/lazy-record.ts'
import type { Client } from '../client/client.ts'
import type { CommittedOffset } from '../client/group-offsets.ts'
import { readBatches } from '../client/read-batches.ts'
import { type LedPartition, partitionKey } from '../client/topic-partitions.ts'
import type { NextRecord, NextRecords } from './answers.ts'
import type { Call } from './endpoint.ts'
import { BatchReader } from './records/batch-reader.ts'
import { paceOf, RECORDS_PER_STEP } from './records/pace.ts'
import { sentence } from './sentence.ts'

/**
 * The console shows the record that a consumer group will read next from each partition. Each partition needs a Fetch
 * request of its own, so one HTTP request covers at most this many partitions.
 */
const MAX_PARTITIONS = 24
/**
 * The maximum number of batches that are read while searching a partition for its next record. Several may be needed,
 * because some batches, such as transaction markers, hold no data record.
 */
const MAX_BATCHES = 8

/**
 * Returns the record that a consumer group will read next from each partition.
 *
 * @param offsets the group's committed offset in each partition, sorted by descending lag. Only the first
 *   MAX_PARTITIONS partitions are read.
 * @param led the partitions together with their leaders
 */
export async function nextRecords(
  { client, clock }: Call,
  offsets: readonly CommittedOffset[],
  led: readonly LedPartition[],
): Promise<NextRecords> {
  const leaders = new Map(led.map((partition) => [partitionKey(partition), partition]))
  const records: NextRecord[] = []
  const unchecked: string[] = []
  if (offsets.length > MAX_PARTITIONS)
    unchecked.push(`Only the ${MAX_PARTITIONS} partitions with the most lag were read.`)
  for (const { topic, partition, offset } of offsets.slice(0, MAX_PARTITIONS)) {
    const from = leaders.get(partitionKey({ topic, partition }))
    try {
      const found = from && (await firstRecord(client, from, offset))
      if (found)
        records.push({ topic, partition, ...found, ageMs: Math.max(0, Math.round(clock.wallMs() - found.timestamp)) })
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
      unchecked.push(sentence(error.message))
    }
  }
  return { records, unchecked }
}

function firstRecord(client: Client, from: LedPartition, offset: number) {
  return BatchReader.use(paceOf(client.system, client.isBesideBroker), async (reader) => {
    for (let [next, batches] = [offset, 0]; batches < MAX_BATCHES; batches++) {
      const batch = (await readBatches(client, from, next, 1))[0]?.batch
      if (batch === undefined) break
      let passed = 0
      for (const record of batch.isControl ? [] : lazyRecords(batch, await reader.recordBytes(batch))) {
        if (record.offset >= offset) return { offset: record.offset, timestamp: Number(record.timestamp) }
        if (++passed % RECORDS_PER_STEP === 0) await reader.pace.rest()
      }
      next = batch.nextOffset
    }
    return undefined
  })
}
