import { setImmediate as nextIteration } from 'node:timers/promises'
import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { ByteRate } from '../../../base/scheduling/byte-rate.ts'
import { hold, release } from '../../../base/slabs.ts'
import { type Client, check } from '../../client/client.ts'
import { OFFSET_OF, offsetsAt } from '../../client/offsets.ts'
import { type CommittedBatches, fetchCommitted } from '../../client/read-batches.ts'
import { retrying } from '../../client/retry.ts'
import {
  findLeaders,
  leaderOf,
  partitionKey,
  partitionText,
  positionText,
  type TopicPartition,
} from '../../client/topic-partitions.ts'
import { DumpError } from '../manifest.ts'

// The next three constants limit the size and the number of concurrent Fetch requests, so that the memory use of
// `odradek dump` does not grow with the size of the cluster that it copies.
const FETCH_BYTES = 2 * 1024 * 1024
const PARTITIONS_PER_FETCH = 64
const LEADERS_AT_ONCE = 4
/**
 * In a rate-limited dump, each Fetch asks for this many seconds' worth of data: 1 MB at 10 MB/s. This avoids bursts of
 * load on the source cluster.
 */
const FETCH_SECONDS = 0.1

/** A range of a partition that is being read, and the receiver of its batches. */
export interface PartitionRead extends TopicPartition {
  /** The next offset to fetch. */
  offset: number
  readonly end: number
  /**
   * Receives the committed batches of one Fetch, which may reach beyond the range. Their bytes are valid only during
   * the call. `hasGaps` tells whether the source has no record at some of the fetched offsets.
   */
  take(batches: readonly BatchView[], hasGaps: boolean): void
  /** Resolves when the receiver can take more batches. */
  drained?(): Promise<void> | undefined
  /** Called if the source has deleted the offsets from `from` up to, but not including, `to` before they were read. */
  onDeleted?(from: number, to: number): void
}

const isUnfinished = ({ offset, end }: PartitionRead): boolean => offset < end

/** Reads each range to its end, and follows leaders that move. Fails after the client's timeout without progress. */
export function readPartitions(client: Client, reads: readonly PartitionRead[], bytesPerSecond: number): Promise<void> {
  return retrying(client, (progressed) =>
    readFromLeaders(client, reads.filter(isUnfinished), new Fetcher(client, bytesPerSecond, progressed)),
  )
}

async function readFromLeaders(client: Client, reads: readonly PartitionRead[], fetcher: Fetcher): Promise<void> {
  const byLeader = [...Map.groupBy(reads, await findLeaders(client, reads))]
  const work = async () => {
    for (let next = byLeader.pop(); next !== undefined; next = byLeader.pop()) await fetcher.copyFrom(...next)
  }
  // If one worker fails, wait for the others before throwing. The caller may retry, and the retry must not overlap with
  // workers that are still writing.
  const workers = Array.from({ length: LEADERS_AT_ONCE }, () => work().catch((error) => fetcher.fail(error)))
  await Promise.all(workers)
  if (fetcher.failure !== undefined) throw fetcher.failure
}

/** The batches fetched for one partition, and their receiver. */
type Answer = CommittedBatches & { readonly copy: PartitionRead }

/**
 * Advances a partition's fetch offset past the fetched batches. Returns false if the response has an error or no
 * batches for that partition.
 */
function advance({ copy, errorCode, next }: Answer): boolean {
  if (errorCode !== ErrorCode.NONE || next === undefined) return false
  if (next <= copy.offset)
    throw new DumpError(`${partitionText(copy)}: the broker sends no records from offset ${copy.offset}.`)
  copy.offset = Math.min(next, copy.end)
  return true
}

/**
 * Fetches the records for `odradek dump` from the partition leaders. All fetches share one rate limit. Fetching stops
 * if a fetch or a file write fails.
 */
class Fetcher {
  failure: Error | undefined
  readonly #client: Client
  readonly #bytesPerSecond: number
  readonly #onProgress: () => void
  readonly #rate: ByteRate

  constructor(client: Client, bytesPerSecond: number, onProgress: () => void) {
    this.#client = client
    this.#bytesPerSecond = bytesPerSecond
    this.#rate = new ByteRate(client.system.clock, () => bytesPerSecond)
    this.#onProgress = onProgress
  }

  /** Stops all fetching, and keeps the first error as the reason. */
  fail(error: Error): void {
    this.failure ??= error
  }

  /**
   * Copies the given partitions from their leader. Stops early if the dump has failed, even if the failure concerns
   * another broker.
   */
  async copyFrom(leaderId: number, copies: PartitionRead[]): Promise<void> {
    const leader = await leaderOf(this.#client, { ...copies[0]!, leaderId })
    const maxBytes = Math.min(FETCH_BYTES, Math.ceil(this.#bytesPerSecond * FETCH_SECONDS))
    let active: PartitionRead[] = []
    let writing: Promise<void> | undefined
    let throttledMs = 0
    try {
      while (this.failure === undefined) {
        active = active.filter(isUnfinished)
        active.push(...copies.splice(0, PARTITIONS_PER_FETCH - active.length))
        if (active.length === 0) return
        const sentMs = this.#client.system.clock.monotonicMs()
        const { partitions, throttleTimeMs } = await fetchCommitted(leader, active, maxBytes)
        await writing
        const byKey = new Map(active.map((copy) => [partitionKey(copy), copy]))
        const answers = partitions.map((answer) => ({ ...answer, copy: byKey.get(partitionKey(answer))! }))
        // The write is not awaited here. The next Fetch is sent first, so that the broker handles it while these
        // batches are written to disk.
        writing = this.#writeSoon(answers).catch((error) => this.#failForGood(error))
        for (const { copy, errorCode } of answers) await this.#checkError(copy, leaderId, errorCode)
        // There are still records to copy, so an empty response means that the high watermark is lagging. That happens
        // briefly after a leader change, so treat it as a retriable error.
        const isEmpty = partitions.every(({ errorCode, next }) => errorCode === ErrorCode.NONE && next === undefined)
        if (isEmpty && throttleTimeMs === 0) check(ErrorCode.OFFSET_NOT_AVAILABLE, partitionText(active[0]!))
        throttledMs = isEmpty
          ? throttledMs + Math.max(throttleTimeMs, this.#client.system.clock.monotonicMs() - sentMs)
          : 0
        if (throttledMs > this.#client.timeoutMs) throw this.#quotaError(active[0]!)
        await this.#pause(partitions, sentMs, throttleTimeMs)
      }
    } finally {
      await writing
    }
  }

  /** Apache Kafka never sends a batch that is larger than the quota allows in its whole window. */
  #quotaError(read: PartitionRead): DumpError {
    return new DumpError(
      `${positionText(read)}: a quota allows no progress within ${this.#client.timeoutMs / 1000} s. ` +
        'Raise the consumer_byte_rate of this user or of the client odradek-dump, or raise --timeout.',
    )
  }

  /**
   * Ends the dump after a failed file write. Any earlier error is overwritten, because it might be a retriable one,
   * which would make the caller resume copying.
   */
  #failForGood(error: Error): void {
    this.failure = error
  }

  async #checkError(copy: PartitionRead, leaderId: number, errorCode: number): Promise<void> {
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && (await this.#skipDeleted(copy, leaderId))) return
    check(errorCode, positionText(copy))
  }

  /**
   * Advances the fetch offsets now, and writes the batches to disk once the next Fetch has been sent. That way,
   * fetching and writing overlap. The batches' buffers are not reused until they have been written.
   */
  async #writeSoon(answers: readonly Answer[]): Promise<void> {
    const advanced = answers.filter(advance)
    const held = advanced.flatMap(({ batches }) => batches[0]?.buffer ?? [])
    for (const buffer of held) hold(buffer)
    // Send the next Fetch before writing these batches to disk, so that the broker can serve the Fetch during the
    // write. The client sends requests only at the end of an event loop iteration, so yield twice.
    await nextIteration()
    await nextIteration()
    for (const answer of advanced) this.#write(answer)
    for (const buffer of held) release(buffer)
    for (const { copy } of advanced) await copy.drained?.()
  }

  #write({ copy, batches, hasGaps }: Answer): void {
    try {
      copy.take(batches, hasGaps)
      this.#onProgress()
    } catch (error) {
      throw error instanceof ProtocolError ? new DumpError(`${partitionText(copy)}: ${error.message}.`) : error
    }
  }

  /**
   * Checks whether the source cluster has deleted the records that were to be fetched next. If so, this method advances
   * `copy` to the partition's log start offset and returns true.
   */
  async #skipDeleted(copy: PartitionRead, leaderId: number): Promise<boolean> {
    const { topic, partition } = copy
    const [start] = (await offsetsAt(this.#client, [{ topic, partition, leaderId }], OFFSET_OF.EARLIEST)).values()
    if (start === undefined || start.offset <= copy.offset) return false
    const next = Math.min(start.offset, copy.end)
    copy.onDeleted?.(copy.offset, next)
    copy.offset = next
    return true
  }

  /**
   * Waits after a Fetch, for as long as the limit on the transfer rate or the source broker's throttle time requires.
   */
  async #pause(partitions: readonly CommittedBatches[], sentMs: number, throttleTimeMs: number): Promise<void> {
    const bytes = partitions.reduce((sum, partition) => sum + partition.bytes, 0)
    this.#rate.charge(bytes, this.#client.system.clock.monotonicMs() - sentMs)
    const waitMs = Math.max(this.#rate.owedMs(), throttleTimeMs)
    if (waitMs > 0) await this.#client.pause(waitMs)
  }
}
