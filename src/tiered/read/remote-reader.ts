import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { ReadFailure } from '../../../protocol/observations.ts'
import { type BatchView, batches as batchesIn } from '../../../protocol/records/batch.ts'
import type { Int64 } from '../../../protocol/records/integers.ts'
import { assert } from '../../base/assert.ts'
import { RecentMap } from '../../base/bounded.ts'
import { ByteRate } from '../../base/scheduling/byte-rate.ts'
import { giveBack, lend, release } from '../../base/slabs.ts'
import type { ReadStep } from '../../log/files/disk-reader.ts'
import type { Log } from '../../log/log.ts'
import type { AbortedTransaction, FetchSlice, FoundRecord, ReadOptions } from '../../log/operations/read/log-read.ts'
import type { TieringContext } from '../context.ts'
import { forClient, isFailure, unavailable } from '../failures.ts'
import { type Piece, pieceAt } from '../metadata/lineage.ts'
import { abortedIn } from './aborted.ts'
import { AHEAD_SHARE } from './block-cache.ts'
import { BLOCK_BYTES, CachedStore } from './cached-store.ts'
import { ensureRetained, fromAnyCopy } from './find-piece.ts'
import { ReadSlots } from './read-slots.ts'
import { seekOffset } from './seek.ts'
import { TimestampSearch } from './timestamp-search.ts'

/** A reader gets an error after this time, before the usual request timeout of clients. */
const MAX_WAIT_MS = 20_000
const AHEAD_SEGMENTS = 32
/** A reader takes its share of the read-ahead for this long after its last read. */
const ACTIVE_MS = 2000
const MAX_MARKS = 1024

/** Where a read has ended, and so where the next read of the same consumer begins. */
interface Mark {
  readonly segmentId: string
  readonly position: number
  /** What this consumer has read in sequence, and without a pause. */
  readonly readBytes: number
  readonly atMs: number
  /** The size of the batch at this place, once a Fetch has had no room for it. */
  batchBytes?: number
}

interface Fetched {
  readonly bytes: Buffer
  readonly batches: readonly BatchView[]
  readonly aborted: AbortedTransaction[]
  /** Where the bytes begin, unless they are local. */
  readonly mark?: Mark
}

const NOTHING: Fetched = { bytes: Buffer.alloc(0), batches: [], aborted: [] }

const placeOf = (log: Log, offset: number): string => `${log.topicId}:${log.partition}:${offset}:${log.epochOf(offset)}`

/** Serves the offsets below the local log start offset. */
export class RemoteReader {
  /** The last failed read of each log, until a read from that offset succeeds. */
  readonly failures = new WeakMap<Log, ReadFailure>()
  readonly #context: TieringContext
  readonly #store: CachedStore
  readonly #reads: ReadSlots<Fetched>
  readonly #searches: ReadSlots<{ found: FoundRecord | undefined }>
  readonly #rate: ByteRate
  readonly #marks = new RecentMap<string, Mark>(MAX_MARKS)

  constructor(context: TieringContext) {
    const { clock, scheduler, config } = context
    this.#context = context
    this.#store = new CachedStore(context)
    this.#store.meter()
    this.#reads = new ReadSlots(clock, scheduler)
    this.#searches = new ReadSlots(clock, scheduler)
    this.#rate = new ByteRate(clock, () => config['remote.log.manager.fetch.max.bytes.per.second'])
  }

  get load(): { readonly reads: number; readonly cachedBytes: number } {
    return { reads: this.#reads.size + this.#searches.size, cachedBytes: this.#store.cachedBytes }
  }

  dropIdle(): void {
    this.#store.dropIdle()
    this.#reads.dropUncollected()
    this.#searches.dropUncollected()
  }

  async read(log: Log, options: ReadOptions): Promise<FetchSlice> {
    const { clock, store, countersOf } = this.#context
    const { offset, remoteWaitMs, isolated = false } = options
    const counter = countersOf(log.topic).fetch
    const deadlineMs = clock.monotonicMs() + (remoteWaitMs ?? MAX_WAIT_MS)
    try {
      if (remoteWaitMs === 0 && !this.#isWorthwhile(log, options)) return sliceOf(NOTHING, options)
      const key = `${placeOf(log, offset)}:${isolated}`
      const fetched = await this.#reads.run(key, deadlineMs, () => counter.count(this.#fetch(log, options)))
      if (fetched === undefined && (remoteWaitMs === undefined || this.#reads.runningMs(key) > MAX_WAIT_MS))
        throw unavailable(`${store.name} is too slow`)
      ensureRetained(log, offset)
      if (fetched === undefined)
        return { ...sliceOf(NOTHING, options), leftOutBytes: this.#reads.has(key) ? options.maxBytes : 0 }
      this.#advance(log, fetched, options)
      const slice = sliceOf(fetched, options)
      counter.bytes += slice.bytes
      if (this.failures.get(log)?.offset === offset) this.failures.delete(log)
      return slice
    } catch (error) {
      if (isFailure(error)) ensureRetained(log, offset)
      const atMs = this.#context.environment.clock.wallMs()
      if (isFailure(error)) this.failures.set(log, { offset, reason: error.message, atMs })
      throw this.#reported(log, error)
    }
  }

  /** A read that its Fetch does not wait for must not displace what other partitions have yet to deliver. */
  #isWorthwhile(log: Log, { offset, maxBytes, minOneBatch }: ReadOptions): boolean {
    const mark = this.#marks.get(placeOf(log, offset))
    if (maxBytes === 0 || (!minOneBatch && (mark?.batchBytes ?? 0) > maxBytes)) return false
    if (mark !== undefined && this.#store.has(mark.segmentId, mark.position)) return true
    return this.#store.hasRoomAhead(Math.min(maxBytes, BLOCK_BYTES))
  }

  /** Moves the mark behind the batches that the reader gets. The others stay in the cache for its next read. */
  #advance(log: Log, { batches, mark }: Fetched, options: ReadOptions): void {
    if (mark === undefined) return
    const last = lastToSend(batches, options)
    if (last === undefined) {
      mark.batchBytes = batches[0]!.sizeInBytes
      return
    }
    const { segmentId } = mark
    const position = mark.position + last.end
    const atMs = this.#context.clock.monotonicMs()
    this.#store.spend(segmentId, position)
    this.#marks.delete(placeOf(log, options.offset))
    this.#marks.set(placeOf(log, last.nextOffset), { segmentId, position, readBytes: mark.readBytes + last.end, atMs })
  }

  async offsetForTimestamp(log: Log, timestamp: Int64, timeoutMs = 0): Promise<FoundRecord | undefined> {
    const { clock, config } = this.#context
    const deadlineMs =
      clock.monotonicMs() + (timeoutMs > 0 ? timeoutMs : config['remote.list.offsets.request.timeout.ms'])
    const key = `${placeOf(log, log.logStartOffset)}:${log.localLogStartOffset}:${timestamp}`
    const search = async () => ({ found: await new TimestampSearch(this.#context, this.#store, timestamp).in(log) })
    const result = await this.#searches.run(key, deadlineMs, search).catch((error: unknown) => {
      throw this.#reported(log, error)
    })
    if (result === undefined) throw new ProtocolError(ErrorCode.REQUEST_TIMED_OUT)
    return result.found
  }

  #reported({ topic, partition, isClosed }: Log, error: unknown): unknown {
    const { logger, scheduler } = this.#context
    if (isFailure(error) && !isClosed && !scheduler.isStopped)
      logger.warn('cannot read from tiered storage', { topic, partition, reason: error.message })
    return forClient(error)
  }

  async #fetch(log: Log, options: ReadOptions): Promise<Fetched> {
    const { metadata, scheduler } = this.#context
    const maxBytes = Math.min(options.maxBytes, BLOCK_BYTES)
    while (this.#rate.delayMs() > 0) await scheduler.pause(this.#rate.delayMs())
    let { offset } = options
    // A segment may end in a gap, which compaction or the load of a dump has left.
    do {
      const from = { ...options, offset, maxBytes }
      const { result, end } = await fromAnyCopy(metadata, log, offset, (piece) => this.#fetchFrom(piece, log, from))
      if (result !== undefined) return result
      assert(end > offset, 'a piece has the offset that it was found for')
      offset = end
    } while (offset < log.localLogStartOffset)
    return fetchLocal(log, { ...options, offset, maxBytes, minOneBatch: true })
  }

  async #fetchFrom(piece: Piece, log: Log, { offset, maxBytes, isolated }: ReadOptions): Promise<Fetched | undefined> {
    const { metadata, clock } = this.#context
    const { segment, end } = piece
    const { segmentId } = segment
    const store = this.#store
    const known = this.#marks.get(placeOf(log, offset))
    const from =
      known?.segmentId === segmentId ? { offset, position: known.position } : await seekOffset(store, segment, offset)
    const { position } = from
    if (position >= segment.sizeBytes) return undefined
    const atMs = clock.monotonicMs()
    const isActive = (one: Mark) => one.atMs > atMs - ACTIVE_MS
    const mark = { segmentId, position, readBytes: known && isActive(known) ? known.readBytes : 0, atMs }
    this.#marks.set(placeOf(log, offset), mark)
    // The read-ahead grows with what a consumer has read, so that a look at a few records costs little.
    // All sequential readers share the read-ahead. At 50 ms for each answer of the store, 32 MiB allow 640 MB/s.
    const aheadBytes = Math.floor(AHEAD_SHARE * this.#context.environment.memory.limitOf('tieredRecords'))
    const length = Math.min(8 * mark.readBytes, aheadBytes / this.#marks.values().filter(isActive).length)
    if (length > Math.min(maxBytes, segment.sizeBytes - position))
      this.#readAhead(log, piece, { position, length }, isolated)
    const read = await store.batches(segment, from, maxBytes)
    const batches = read.batches.filter(({ lastOffset }) => lastOffset < end)
    const last = batches.at(-1)
    if (last === undefined) return undefined
    this.#rate.charge(last.end)
    const needsAborts = isolated && batches.some(({ isTransactional }) => isTransactional)
    const aborted = needsAborts ? await abortedIn({ metadata, store }, log, { from: offset, to: last.nextOffset }) : []
    return { bytes: read.bytes, batches, aborted, mark }
  }

  #readAhead(log: Log, first: Piece, { position, length }: ReadStep, isolated = false): void {
    const catalog = this.#context.metadata.known(log)
    let leftBytes = length
    let piece: Piece | undefined = first
    for (let count = 0; piece !== undefined && leftBytes > 0 && count < AHEAD_SEGMENTS; count++) {
      const from = count === 0 ? position : 0
      const to = Math.min(from + leftBytes, piece.segment.sizeBytes)
      if (isolated) this.#store.readTxnIndexAhead(piece.segment)
      if (
        !this.#store.readAhead(piece.segment, from, to, Math.ceil(length / 2)) ||
        piece.end >= log.localLogStartOffset
      )
        return
      leftBytes -= to - from
      piece = pieceAt(catalog, log.epochs.entries, piece.end)
    }
  }
}

async function fetchLocal(log: Log, options: ReadOptions): Promise<Fetched> {
  const { records, abortedTransactions: aborted = [] } = await log.read(options)
  const bytes = Buffer.concat(records)
  giveBack(records)
  return { bytes, batches: [...batchesIn(bytes)], aborted }
}

const lastToSend = (batches: readonly BatchView[], { maxBytes, minOneBatch, upTo }: ReadOptions) =>
  batches.findLast((batch, i) => batch.lastOffset < upTo && (batch.end <= maxBytes || (i === 0 && minOneBatch)))

/** Applies the limits of the request that collects a read, which need not be the one that began it. */
function sliceOf(fetched: Fetched, options: ReadOptions): FetchSlice {
  const { maxBytes, minOneBatch, isolated } = options
  const isTooLarge = !minOneBatch && (fetched.batches[0]?.end ?? 0) > maxBytes
  const bytes = isTooLarge ? maxBytes : (lastToSend(fetched.batches, options)?.end ?? 0)
  const records = bytes === 0 ? [] : [fetched.bytes.subarray(0, bytes)]
  records.forEach(lend)
  release(fetched.bytes)
  const leftOutBytes = isTooLarge ? maxBytes : 0
  const slice: FetchSlice = {
    records,
    bytes,
    leftOutBytes,
    firstBatchIncomplete: isTooLarge,
    segmentBaseOffset: -1,
    position: -1,
  }
  if (!isTooLarge && fetched.batches.some(({ recordCount }) => recordCount === 0)) slice.mayHaveEmptyBatches = true
  return isolated ? { ...slice, abortedTransactions: fetched.aborted } : slice
}
