import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { count } from '../../../base/words.ts'
import type { ClusterEvent } from '../../../journal/events.ts'
import type { Client } from '../../../tools/client/client.ts'
import { findLeaders } from '../../../tools/client/topic-partitions.ts'
import type { ShownRecord } from '../../../tools/console/answers.ts'
import { BatchReader } from '../../../tools/console/records/batch-reader.ts'
import { paceOf } from '../../../tools/console/records/pace.ts'
import { PartitionScan } from '../../../tools/console/records/partition-scan.ts'
import type { Serdes } from '../../../tools/records/serdes.ts'

const MAX_RECORDS = 10
const FETCH_BYTES = 64 * 1024

type Write = ClusterEvent<'wrote'>

export interface Written {
  readonly records: readonly ShownRecord[]
  /** Says why records of the write are missing. */
  readonly note?: string
}

/** Returns a function that fetches the first records of a write among `events`, since a journal holds none. */
export function recordsOfWrites(client: Client, events: readonly ClusterEvent[], serdes: Serdes) {
  const leaders = new Map<string, ReturnType<typeof findLeaders>>()
  // In a topic that was created again, the offsets of an earlier write mean other records.
  const deletedMs = new Map(events.flatMap((one) => (one.kind === 'topic-deleted' ? [[one.topic, one.atMs]] : [])))
  return async (write: Write): Promise<Written> => {
    const { topic, start, end } = write
    if (write.atMs <= (deletedMs.get(topic) ?? -1)) return { records: [], note: 'the topic has been deleted since' }
    try {
      if (!leaders.has(topic)) leaders.set(topic, findLeaders(client, [write]))
      const records = await firstRecords(client, serdes, write, (await leaders.get(topic)!)(write))
      const missing = Math.min(end - start, MAX_RECORDS) - records.length
      if (missing > 0) return { records, note: `${count(missing, 'record')} deleted, or not yet replicated` }
      return end - start > MAX_RECORDS ? { records, note: `and ${end - start - MAX_RECORDS} more` } : { records }
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
      return { records: [], note: error.message }
    }
  }
}

function firstRecords(client: Client, serdes: Serdes, write: Write, leaderId: number): Promise<ShownRecord[]> {
  const { topic, partition, start, end, producerId } = write
  return BatchReader.use(paceOf(client.system, false), async (reader) => {
    const options = {
      client,
      filter: undefined,
      isBackward: false,
      limit: MAX_RECORDS,
      reader,
      fetchBytes: FETCH_BYTES,
    }
    const scan = new PartitionScan({ topic, partition, leaderId }, start, Math.min(end, start + MAX_RECORDS), options)
    const found: ShownRecord[] = []
    while (scan.remaining > 0)
      // After a change of leader, another record may have taken the offset of one that was not replicated.
      for (const record of await scan.step())
        if (record.producerId === producerId) found.push(await scan.line(record, serdes))
    return found
  })
}
