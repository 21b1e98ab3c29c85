import { DELIVERY_STATE, type OffsetRange, placeOf } from '../../../protocol/share/state.ts'
import { type InFlightRecords, isAvailable, type Run, sizeOf } from './in-flight.ts'
import type { ShareSettings } from './ports.ts'

/** The offsets of a batch in the log. */
export interface LogBatch extends OffsetRange {
  /** Whether the batch belongs to an aborted transaction, so that a group with read_committed must skip it. */
  readonly isAborted: boolean
}

/** The parameters of a ShareFetch request that determine which records a share group member acquires. */
export interface Demand {
  readonly memberId: string
  readonly maxRecords: number
  /**
   * A ShareFetch response lists the acquired records as offset ranges. This is the preferred number of records per
   * range.
   */
  readonly batchSize: number
  /**
   * If true, `maxRecords` is a hard limit (KIP-1206). If false, the member also gets the rest of the batch in which the
   * limit is reached.
   */
  readonly isStrict: boolean
}

export interface AcquiredRange extends OffsetRange {
  readonly deliveryCount: number
}

/** Returns how many records a fetch at this offset may acquire, and up to which offset. */
export function roomFor(records: InFlightRecords, fetchOffset: number, maxRecords: number, maxLocks: number) {
  const free = maxLocks - (records.endOffset - records.startOffset)
  if (free > 0) return { count: Math.min(maxRecords, free), lastOffset: Number.POSITIVE_INFINITY }
  return { count: Math.min(maxRecords, records.endOffset - fetchOffset), lastOffset: records.endOffset - 1 }
}

/**
 * Locks the available records in the given batches for a member of a share group.
 *
 * @param batches the batches of the log from `fetchOffset` on; there is at least one
 */
export function acquire(
  records: InFlightRecords,
  fetchOffset: number,
  batches: readonly LogBatch[],
  demand: Demand,
  { maxLocks, deliveryLimit }: Pick<ShareSettings, 'maxLocks' | 'deliveryLimit'>,
  lockedUntilMs: number,
): AcquiredRange[] {
  // Any offsets between the fetch offset and the first batch were removed by compaction. Mark those offsets as
  // archived, since there is nothing to deliver.
  archive(records, { firstOffset: fetchOffset, lastOffset: batches[0]!.firstOffset - 1 })
  for (const batch of batches) if (batch.isAborted && batch.firstOffset <= records.endOffset) archive(records, batch)
  records.advance()
  const firstOffset = Math.max(fetchOffset, batches[0]!.firstOffset, records.startOffset)
  const room = roomFor(records, firstOffset, demand.maxRecords, maxLocks)
  const range = { firstOffset, lastOffset: Math.min(batches.at(-1)!.lastOffset, room.lastOffset) }
  if (room.count <= 0 || range.lastOffset < firstOffset) return []

  const acquisition = new Acquisition(records, batches, demand, deliveryLimit, lockedUntilMs)
  acquisition.take(range, room.count)
  return acquisition.ranges
}

/**
 * Marks the available records in the range as archived, so that they will not be delivered. The share coordinator is
 * not told now. The change becomes durable when the share partition's start offset is next stored.
 */
function archive(records: InFlightRecords, range: OffsetRange): void {
  if (range.lastOffset < range.firstOffset) return
  records.extendTo(range.lastOffset + 1)
  for (const run of records.isolate(range)) if (isAvailable(run)) records.setState(run, DELIVERY_STATE.ARCHIVED)
}

class Acquisition {
  readonly ranges: { firstOffset: number; lastOffset: number; deliveryCount: number }[] = []
  readonly #records: InFlightRecords
  readonly #batches: readonly LogBatch[]
  readonly #demand: Demand
  readonly #deliveryLimit: number
  readonly #lockedUntilMs: number
  #count = 0
  /**
   * The offset range in which the most recently acquired records were first delivered. The range is remembered so that
   * records that were first delivered together are also redelivered together.
   */
  #delivery: OffsetRange | undefined

  constructor(
    records: InFlightRecords,
    batches: readonly LogBatch[],
    demand: Demand,
    deliveryLimit: number,
    lockedUntilMs: number,
  ) {
    this.#records = records
    this.#batches = batches
    this.#demand = demand
    this.#deliveryLimit = deliveryLimit
    this.#lockedUntilMs = lockedUntilMs
  }

  /** Acquires up to `maxCount` records of the range, in offset order. */
  take(range: OffsetRange, maxCount: number): void {
    const records = this.#records
    const available = records.isolate(range).filter(isAvailable)
    for (const run of available) {
      // Records that were first delivered together are also redelivered together, even if the total then exceeds
      // `maxCount`. The exception is a consumer that has asked for a strict record limit (KIP-1206).
      const isSameDelivery = run.delivery === this.#delivery && !this.#demand.isStrict
      if (this.#count >= maxCount && !isSameDelivery) return
      if (this.#isSuspect(run)) {
        if (this.#count === 0) this.#takeSuspects(run, available, maxCount)
        return
      }
      if (run.deliveryCount === 0) this.#takeNew(run, maxCount)
      else this.#lock(run, this.#demand.isStrict ? maxCount - this.#count : sizeOf(run))
    }
    const fresh = { firstOffset: records.endOffset, lastOffset: range.lastOffset }
    if (this.#count < maxCount && sizeOf(fresh) > 0) this.#takeNew(fresh, maxCount)
  }

  /**
   * Returns whether the records in an offset range have failed delivery so often that they are suspected of crashing
   * their consumer. Suspect records are delivered separately. Otherwise each crash would also use up a delivery attempt
   * of the harmless records in the same response.
   */
  #isSuspect({ deliveryCount }: Run): boolean {
    return deliveryCount >= this.#suspectFrom
  }

  get #suspectFrom(): number {
    return Math.max(2, Math.ceil(this.#deliveryLimit / 2))
  }

  /**
   * Acquires records whose delivery has failed repeatedly. To isolate the record that causes the failures, the broker
   * delivers the suspect records apart from all others, in groups that halve in size after each failure. On its last
   * attempt, a record is delivered alone.
   */
  #takeSuspects(first: Run, available: readonly Run[], maxCount: number): void {
    const isLastAttempt = (run: Run) => this.#deliveryLimit > 2 && run.deliveryCount >= this.#deliveryLimit - 1
    const halved = Math.floor(sizeOf(first.delivery) / 2 ** (first.deliveryCount - this.#suspectFrom + 1))
    const count = isLastAttempt(first) ? 1 : Math.max(1, this.#demand.isStrict ? Math.min(halved, maxCount) : halved)
    for (const run of available) {
      if (this.#count >= count || run.delivery !== first.delivery || (run !== first && isLastAttempt(run))) return
      this.#lock(run, count - this.#count)
    }
  }

  /** Acquires records that were never delivered, in ranges that end at batch boundaries of the log. */
  #takeNew({ firstOffset, lastOffset: limit }: OffsetRange, maxCount: number): void {
    const { isStrict, batchSize } = this.#demand
    const wanted = firstOffset + maxCount - this.#count - 1
    const batches = this.#batches
    const cut = isStrict ? undefined : batches[placeOf(batches, wanted)]
    const lastOffset = Math.min(cut && cut.firstOffset <= wanted ? cut.lastOffset : wanted, limit)
    this.#records.extendTo(lastOffset + 1)
    let from = firstOffset
    const deliver = (to: number) => {
      const delivery = { firstOffset: from, lastOffset: to }
      for (const run of to < from ? [] : this.#records.isolate(delivery)) {
        run.delivery = delivery
        if (isAvailable(run)) this.#lock(run, sizeOf(run))
      }
      from = Math.max(from, to + 1)
    }
    for (const batch of batches.slice(placeOf(batches, firstOffset), placeOf(batches, lastOffset) + 1)) {
      if (batch.lastOffset < from || batch.firstOffset > lastOffset) continue
      if (batch.isAborted) archive(this.#records, { ...batch, lastOffset: Math.min(batch.lastOffset, lastOffset) })
      if (!isStrict && batch.firstOffset - from >= batchSize) deliver(batch.firstOffset - 1)
    }
    deliver(lastOffset)
  }

  /** Locks up to `count` offsets from the start of a range, on behalf of the fetching member. */
  #lock(run: Run, count: number): void {
    if (count < sizeOf(run)) this.#records.isolate({ ...run, lastOffset: run.firstOffset + count - 1 })
    this.#records.setState(run, DELIVERY_STATE.ACQUIRED)
    run.deliveryCount++
    run.owner = this.#demand.memberId
    run.lockedUntilMs = this.#lockedUntilMs
    const { firstOffset, lastOffset, deliveryCount } = run
    const last = this.ranges.at(-1)
    const continues = run.delivery === this.#delivery && last?.lastOffset === firstOffset - 1
    if (continues && last.deliveryCount === deliveryCount) last.lastOffset = lastOffset
    else this.ranges.push({ firstOffset, lastOffset, deliveryCount })
    this.#delivery = run.delivery
    this.#count += sizeOf(run)
  }
}
