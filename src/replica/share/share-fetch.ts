import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { idOf } from '../../../protocol/share/state.ts'
import type { Partition } from '../partition.ts'
import type { Allowance } from '../serve/fetch-memory.ts'
import { type Failure, failure } from './acknowledgements.ts'
import type { AcquiredRange } from './acquire.ts'
import { sizeOf } from './in-flight.ts'
import { LogBatches } from './log-batches.ts'
import type { ShareContext, ShareSettings } from './ports.ts'
import { SharePartition } from './share-partition.ts'
import type { ShareSession } from './share-sessions.ts'

/**
 * The minimum size of a log read for a share fetch. The read size is estimated from the average record size, and a low
 * estimate would otherwise cause many small reads.
 */
const MIN_READ_BYTES = 16 * 1024

export interface ShareFetchOptions {
  readonly maxWaitMs: number
  readonly minBytes: number
  readonly maxBytes: number
  readonly maxRecords: number
  readonly batchSize: number
  /**
   * If true, the member gets at most `maxRecords` records (KIP-1206). If false, the count may be rounded up to the end
   * of a batch.
   */
  readonly isStrict: boolean
}

/** The result of a fetch for one partition. */
export interface SharedRecords {
  readonly failure: Failure | undefined
  /**
   * The batches to send to the member. They are whole batches, so they may contain records that were not acquired. The
   * buffers are slices of the log's memory.
   */
  readonly records: readonly Buffer[]
  readonly acquiredRecords: AcquiredRange[]
}

const nothing = (failure?: Failure): SharedRecords => ({ failure, records: [], acquiredRecords: [] })

/**
 * Serves one ShareFetch request. Reads and acquires records from the request's partitions in order, and waits if no
 * records are available.
 */
export class ShareFetch {
  readonly #context: ShareContext
  readonly #session: ShareSession
  readonly #shares: readonly (SharePartition | Failure)[]
  /** The share partitions that this broker leads. */
  readonly #led: readonly SharePartition[]
  readonly #options: ShareFetchOptions
  readonly #settings: ShareSettings
  /**
   * Remembers which offsets were available in each partition when this fetch last read it. A partition is read again
   * only after its available offsets have changed.
   */
  readonly #seen = new Map<SharePartition, string>()
  #recordCount = 0
  #bytes = 0
  #allowance: Allowance = 'usual'
  /** All partitions share one wait for tiered storage, which ends once the locks of acquired records are running. */
  #remoteDeadlineMs: number

  constructor(
    context: ShareContext,
    session: ShareSession,
    shares: readonly (SharePartition | Failure)[],
    options: ShareFetchOptions,
  ) {
    this.#context = context
    this.#session = session
    this.#shares = shares
    this.#led = shares.filter((share) => share instanceof SharePartition)
    const maxBytes = Math.min(options.maxBytes, context.replicas.config['fetch.max.bytes'])
    this.#options = { ...options, maxBytes, minBytes: Math.min(options.minBytes, maxBytes) }
    this.#remoteDeadlineMs = context.replicas.clock.monotonicMs() + context.replicas.config['remote.fetch.max.wait.ms']
    this.#settings = context.settingsOf(session.groupId)
  }

  async run(): Promise<SharedRecords[]> {
    const { clock } = this.#context.replicas
    const { maxWaitMs } = this.#options
    const deadlineMs = clock.monotonicMs() + maxWaitMs
    for (let isLast = maxWaitMs <= 0 || this.#led.length === 0; ;) {
      const results = await this.#attempt(isLast)
      isLast ||= this.#allowance === 'nothing'
      if (results && (isLast || this.#recordCount > 0 || results.some(this.#isNewFailure))) return results
      isLast = this.#isOver || !(await this.#wait(deadlineMs - clock.monotonicMs()))
    }
  }

  /** Tries to acquire records. Returns undefined if the fetch must wait for more bytes. */
  async #attempt(isLast: boolean): Promise<SharedRecords[] | undefined> {
    try {
      const isEnough = isLast || this.#options.minBytes <= 1 || (await this.#hasMinBytes())
      return isEnough ? await this.#acquireAll() : undefined
    } finally {
      this.#stopReading(this.#led)
    }
  }

  /**
   * Returns whether a partition failed after this fetch began. Only such new failures make the fetch return early.
   * Returning early for older failures too would make the client retry in a tight loop.
   */
  readonly #isNewFailure = (result: SharedRecords, place: number): boolean =>
    result.failure !== undefined && this.#shares[place] instanceof SharePartition

  get #isOver(): boolean {
    return this.#session.isClosed || this.#led.some((share) => share.ended)
  }

  /** Resolves with true when a partition has records for this fetch, and with false on timeout. */
  #wait(timeoutMs: number): Promise<boolean> | boolean {
    if (timeoutMs <= 0) return false
    if (this.#led.some((share) => this.#startReading(share))) return true
    const byPartition = new Map(this.#led.map((share) => [share.partition, share]))
    return new Promise((resolve) => {
      const tryComplete = (changed: Partition) => {
        const share = byPartition.get(changed)!
        const isComplete = this.#session.isClosed || share.ended !== undefined || this.#startReading(share)
        if (isComplete) resolve(true)
        return isComplete
      }
      this.#context.replicas.fetches.park(
        { tryComplete, expire: () => resolve(false) },
        [...byPartition.keys()],
        timeoutMs,
      )
    })
  }

  #readable(share: SharePartition): string | undefined {
    const next = share.nextRead(1, this.#settings)
    return next && `${next.offset} to ${share.readableEnd(this.#settings)}`
  }

  /**
   * Claims the partition for this fetch. Several fetches may be waiting for the same partition, but only one fetch
   * should read the new records. Returns false if the partition is already claimed, or if there is nothing new to read.
   */
  #startReading(share: SharePartition): boolean {
    const readable = share.reader === undefined ? this.#readable(share) : undefined
    if (readable === undefined || readable === this.#seen.get(share)) return false
    share.reader = this
    return true
  }

  #stopReading(shares: readonly SharePartition[]): void {
    for (const share of shares) {
      if (share.reader !== this) continue
      share.reader = undefined
      share.wake()
    }
  }

  async #hasMinBytes(): Promise<boolean> {
    let missing = this.#options.minBytes
    for (const share of this.#led) {
      const next = share.nextRead(1, this.#settings)
      if (!next) continue
      this.#seen.set(share, this.#readable(share)!)
      const read = new LogBatches(this.#context.replicas, share.partition, next.offset)
      // A read error is ignored here, because the next read reports it.
      const hasRead = await read
        .read(missing, this.#settings.isReadCommitted, this.#remoteDeadlineMs)
        .catch(() => undefined)
      read.release()
      missing -= read.bytes
      // The read asked for just enough bytes to reach min_bytes. So if the read stopped before the last readable
      // record, the partition has enough data.
      if (hasRead === undefined || missing <= 0 || read.nextOffset < share.readableEnd(this.#settings)) return true
    }
    return false
  }

  async #acquireAll(): Promise<SharedRecords[]> {
    const { maxRecords, maxBytes } = this.#options
    const results: SharedRecords[] = []
    for (const share of this.#shares) {
      if (!(share instanceof SharePartition)) {
        results.push(nothing(share))
        continue
      }
      const isFree = (share.reader ?? this) === this && this.#recordCount < maxRecords && this.#bytes < maxBytes
      const next = isFree ? share.nextRead(maxRecords - this.#recordCount, this.#settings) : undefined
      results.push(next && !this.#session.isClosed ? await this.#acquire(share, next) : nothing(share.ended))
    }
    return results
  }

  async #acquire(share: SharePartition, { offset, count }: { offset: number; count: number }): Promise<SharedRecords> {
    const { replicas } = this.#context
    const read = new LogBatches(replicas, share.partition, offset)
    share.reader = this
    this.#seen.set(share, this.#readable(share)!)
    try {
      await this.#read(share, read, offset + count)
      if (read.batches.length === 0 || this.#session.isClosed) return nothing()
      const { batchSize, isStrict, maxRecords } = this.#options
      const demand = {
        memberId: this.#session.memberId,
        maxRecords: maxRecords - this.#recordCount,
        batchSize,
        isStrict,
      }
      const acquiredRecords = share.acquire(offset, read.batches, demand, this.#settings)
      if (acquiredRecords.length === 0) return nothing(share.ended)
      this.#session.acquiredIn.add(idOf(share.key))
      const records = read.lend({ ...acquiredRecords[0]!, lastOffset: acquiredRecords.at(-1)!.lastOffset })
      const bytes = records.reduce((sum, { length }) => sum + length, 0)
      replicas.clientTraffic.fetched(share.partition.topic, bytes)
      this.#bytes += bytes
      this.#remoteDeadlineMs = 0
      for (const range of acquiredRecords) this.#recordCount += sizeOf(range)
      return { failure: undefined, records, acquiredRecords }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      // OFFSET_OUT_OF_RANGE is not reported to the client. The error only means that the log start offset advanced
      // during the read. The next read begins at the new offset.
      return nothing(error.code === ErrorCode.OFFSET_OUT_OF_RANGE ? undefined : failure(error.code))
    } finally {
      read.release()
      this.#stopReading([share])
    }
  }

  /**
   * Reads the records before `endOffset`, within the byte limits of the fetch. The log is read by size, not by end
   * offset, so this method estimates how many bytes it needs.
   */
  async #read(share: SharePartition, read: LogBatches, endOffset: number): Promise<void> {
    const { fetchMemory } = this.#context.replicas
    if (this.#allowance !== 'nothing') this.#allowance = fetchMemory.allowanceOf(this.#session)
    if (this.#allowance !== 'usual') return
    const room = Math.min(this.#options.maxBytes - this.#bytes, fetchMemory.room(false, this.#bytes))
    const end = Math.min(endOffset, share.readableEnd(this.#settings))
    while (read.nextOffset < end && (read.bytes < room || read.bytes + this.#bytes === 0)) {
      const guess = Math.max(MIN_READ_BYTES, Math.ceil((end - read.nextOffset) * share.bytesPerRecord))
      if (
        !(await read.read(
          Math.max(1, Math.min(guess, room - read.bytes)),
          this.#settings.isReadCommitted,
          this.#remoteDeadlineMs,
        ))
      )
        break
      share.bytesPerRecord = read.bytes / (read.nextOffset - read.batches[0]!.firstOffset)
    }
    // Drop the batches that do not fit into `room`. The first batch of a response is always kept, however large, so
    // that the consumer can make progress (KIP-74).
    const fewest = this.#bytes === 0 ? 1 : 0
    while (read.bytes > room && read.batches.length > fewest) read.bytes -= read.batches.pop()!.view.sizeInBytes
  }
}
