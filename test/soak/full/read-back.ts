import { API_KEY } from '../../../protocol/api/index.ts'
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { expect } from '../content.ts'
import { PATIENCE_MS, succeeded, TOPIC, VALUE, type Writer } from './writer.ts'

const FETCH_BYTES = 8 * 1024 * 1024

/** Checks that a read_committed consumer gets each acknowledged record of a partition once, in order, and no other. */
export async function readBack(client: ClusterClient, index: number, writers: readonly Writer[]): Promise<void> {
  const counts = new Map<number, number>()
  for await (const batch of committedBatches(client, index)) {
    let next = counts.get(batch.producerId) ?? 0
    for (const { key, value, offset } of readRecords(batch)) {
      expect(
        String(key) === String(next),
        () => `${TOPIC}-${index}: offset ${offset} has record ${key} instead of ${next}`,
      )
      expect(value?.equals(VALUE) === true, () => `${TOPIC}-${index}: offset ${offset} has another value`)
      next++
    }
    counts.set(batch.producerId, next)
  }
  for (const writer of writers) {
    const [found, wanted] = [counts.get(writer.producerId) ?? 0, writer.counts[index]]
    expect(
      found === wanted,
      () => `${TOPIC}-${index} has ${found} of the ${wanted} records of producer ${writer.producerId}`,
    )
  }
}

async function* committedBatches(client: ClusterClient, index: number): AsyncGenerator<BatchView> {
  const deadlineMs = performance.now() + PATIENCE_MS
  for (let offset = 0; ;) {
    const { records, abortedTransactions, highWatermark } = await succeeded('Fetch', () => fetch(client, index, offset))
    const ahead = (abortedTransactions ?? []).toSorted((one, other) => one.firstOffset - other.firstOffset)
    const aborting = new Set<number>()
    for (const batch of batches(records ?? Buffer.alloc(0))) {
      while (ahead[0] && ahead[0].firstOffset <= batch.lastOffset) aborting.add(Number(ahead.shift()!.producerId))
      if (batch.isControl) aborting.delete(batch.producerId)
      else if (!aborting.has(batch.producerId)) yield batch
      offset = batch.nextOffset
    }
    if (offset >= highWatermark) return
    expect(performance.now() < deadlineMs, () => `${TOPIC}-${index} cannot be read beyond offset ${offset}`)
  }
}

async function fetch(client: ClusterClient, partition: number, fetchOffset: number) {
  const peer = await client.peer((await client.partition(TOPIC, partition)).leader)
  const topics = [{ topic: TOPIC, partitions: [{ partition, fetchOffset, partitionMaxBytes: FETCH_BYTES }] }]
  const body = { maxWaitMs: 500, minBytes: 1, isolationLevel: 1, topics, forgottenTopicsData: [] }
  const { responses } = await peer.send(API_KEY.FETCH, body, { version: 12, timeoutMs: PATIENCE_MS })
  return responses[0]!.partitions[0]!
}
