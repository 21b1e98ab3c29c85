import type { BatchView } from '../../../protocol/records/batch.ts'
import type { Int64 } from '../../../protocol/records/integers.ts'
import { walkRecords } from '../../../protocol/records/walk.ts'
import { Slices } from '../../base/scheduling/slices.ts'
import { release } from '../../base/slabs.ts'
import type { Log } from '../../log/log.ts'
import { type FoundRecord, timestampOf } from '../../log/operations/read/log-read.ts'
import type { TieringContext } from '../context.ts'
import { inQueue } from '../job.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import type { CachedStore } from './cached-store.ts'
import { fromAnyCopy } from './find-piece.ts'
import { scanTo, seekOffset, seekTimestamp } from './seek.ts'

/** Finds the first record at or after a time among those that only the store has. */
export class TimestampSearch {
  readonly #context: TieringContext
  readonly #store: CachedStore
  readonly #timestamp: Int64
  /** Segments and indexes round the timestamps above 2^53. */
  readonly #roundedMs: number

  constructor(context: TieringContext, store: CachedStore, timestamp: Int64) {
    this.#context = context
    this.#store = store
    this.#timestamp = timestamp
    this.#roundedMs = Math.min(Number(timestamp), Number.MAX_SAFE_INTEGER)
  }

  async in(log: Log): Promise<FoundRecord | undefined> {
    for (let from = log.logStartOffset; from < log.localLogStartOffset;) {
      const { result: found, end } = await fromAnyCopy(this.#context.metadata, log, from, async ({ segment }) =>
        segment.maxTimestampMs < this.#roundedMs ? undefined : this.#inSegment(segment, from),
      )
      if (found !== undefined && found.offset < end) return found
      from = Math.max(end, log.logStartOffset)
    }
    return undefined
  }

  async #inSegment(segment: RemoteSegment, from: number): Promise<FoundRecord | undefined> {
    const store = this.#store
    let at = await seekOffset(store, segment, Math.max(from, await seekTimestamp(store, segment, this.#roundedMs)))
    for (;;) {
      at = await scanTo(store, segment, at, (batch) => batch.exactMaxTimestamp >= this.#timestamp)
      if (at.position >= segment.sizeBytes) return undefined
      const { bytes, batches, next } = await store.batches(segment, at, 1)
      // Each decompressor can hold 128 MiB, so one runs at a time.
      const found = await inQueue(this.#context.environment.largeSearches, () => this.#inBatch(batches[0]!, from))
      release(bytes)
      if (found !== undefined) return found
      at = next
    }
  }

  async #inBatch(batch: BatchView, from: number): Promise<FoundRecord | undefined> {
    let found: FoundRecord | undefined
    const steps = walkRecords(batch, (record) => {
      if (record.offset >= from && timestampOf(record) >= this.#timestamp)
        found = { offset: record.offset, timestamp: timestampOf(record), leaderEpoch: batch.partitionLeaderEpoch }
      return found === undefined
    })
    const slices = new Slices(this.#context)
    for (const _ of steps) if (slices.isOver) await slices.pause(0)
    return found
  }
}
