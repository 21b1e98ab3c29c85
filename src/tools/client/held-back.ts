// Committed records behind an open transaction, which no reader with read_committed gets until that transaction ends.
import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { parseMarker } from '../../../protocol/records/control.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { type Client, check } from './client.ts'
import { fetchPartitions } from './fetch.ts'
import { ISOLATION } from './offsets.ts'
import { openTransactions } from './open-transactions.ts'
import { type LedPartition, leaderOf, partitionKey, positionText, type TopicPartition } from './topic-partitions.ts'
import { listTransactions } from './transaction-info.ts'

const FETCH_BYTES = 1024 * 1024

/** Takes the batches of a partition from its last stable offset on. */
export class HeldBack {
  /** The offset after the last committed record so far, or 0. */
  end = 0
  /** For each open transaction, by producer id, the offset after its last record. */
  readonly #open = new Map<number, number>()

  add(batch: BatchView): void {
    if (batch.isControl) {
      const [record] = readRecords(batch)
      if (record && parseMarker(record)?.isCommit) this.end = Math.max(this.end, this.#open.get(batch.producerId) ?? 0)
      this.#open.delete(batch.producerId)
    } else if (batch.isTransactional) this.#open.set(batch.producerId, batch.nextOffset)
    else this.end = batch.nextOffset
  }
}

/** Returns the offset after the last committed record between a last stable offset and `upTo`, or 0. */
export async function heldBackUntil(client: Client, led: LedPartition, from: number, upTo: number): Promise<number> {
  const held = new HeldBack()
  const options = { isolationLevel: ISOLATION.READ_UNCOMMITTED, maxBytes: FETCH_BYTES, maxWaitMs: 500 }
  for (const position = { ...led, offset: from }; position.offset < upTo;) {
    const { partitions } = await fetchPartitions(await leaderOf(client, led), [position], options)
    for (const { errorCode, batches, highWatermark } of partitions) {
      check(errorCode, positionText(position))
      for (const { batch } of batches) held.add(batch)
      position.offset = batches.at(-1)?.batch.nextOffset ?? (highWatermark < upTo ? upTo : position.offset)
    }
  }
  return held.end
}

export const heldBackText = (transactionalId: string | undefined, where: TopicPartition, offset: number): string =>
  `${transactionalId === undefined ? 'an open transaction' : `the open transaction of ${transactionalId}`} holds back ` +
  `the records of ${partitionKey(where)} from offset ${offset}`

/** Names the transaction that begins at a partition's last stable offset, if this client may know it. */
export async function transactionalIdAt(
  client: Client,
  led: LedPartition,
  offset: number,
): Promise<string | undefined> {
  try {
    const open = (await openTransactions(client, [led])).filter(({ startOffset }) => startOffset <= offset)
    if (open.length === 0) return undefined
    const [listed] = await listTransactions(client, { producerIds: open.map(({ producerId }) => producerId) })
    return listed?.transactionalId
  } catch (error) {
    if (!(error instanceof ExpectedError)) throw error
    return undefined
  }
}
