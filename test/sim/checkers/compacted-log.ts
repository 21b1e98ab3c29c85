import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { parseMarker } from '../../../protocol/records/control.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import type { Log } from '../../../src/log/log.ts'
import { AbortedTransactions } from '../transactions/aborted-transactions.ts'
import { must } from '../violation.ts'

/** A replica's contents are checked again after this many more offsets have been committed. */
const COMPARE_EVERY = 25

interface Write {
  readonly offset: number
  readonly key: string
  readonly value: string | null
  isAborted: boolean
}

/**
 * An uncompacted copy of a partition's committed records, against which the replicas are checked. Replicas compact at
 * different times, so their batches may differ. But every replica must give a read_committed consumer the same latest
 * value for each key.
 */
export class CompactedLog {
  readonly #name: string
  readonly #writes: Write[] = []
  /** The records that each open transaction has written, keyed by producer id. */
  readonly #open = new Map<number, Write[]>()
  /**
   * The high watermark that each log had when it was last checked. A reopened log is a new object, so it starts without
   * an entry.
   */
  readonly #comparedAt = new WeakMap<Log, number>()
  #end = 0

  constructor(name: string) {
    this.#name = name
  }

  /**
   * Adds a replica's newly committed records to the checker's reference copy of the log. Periodically checks that the
   * replica and the copy agree on each key's latest value.
   */
  verify(replica: string, log: Log, committed: number): void {
    if (committed < this.#end) return
    const isBehind = (this.#comparedAt.get(log) ?? -COMPARE_EVERY) + COMPARE_EVERY <= committed
    for (const batch of batchesIn(log, this.#end, committed)) this.#add(batch)
    if (isBehind) this.compare(replica, log)
  }

  /**
   * Checks a replica's keys, values and last stable offset against the committed records that this checker has
   * collected. A replica that lacks the newest committed records is skipped.
   */
  compare(replica: string, log: Log): void {
    if (log.highWatermark !== this.#end || log.repair.holeOffset !== undefined) return
    this.#comparedAt.set(log, this.#end)
    const stableWithout = (ended: readonly number[]) =>
      Math.min(this.#end, ...[...this.#open].flatMap(([id, [first]]) => (ended.includes(id) ? [] : first!.offset)))
    const stable = stableWithout([])
    // Collect the transaction markers above the high watermark. These markers should not advance the last stable offset
    // yet, but may do so if the replica has loaded a producer snapshot. The check below tolerates this, because Apache
    // Kafka behaves the same way.
    const markers = [...batchesIn(log, this.#end, log.writtenEndOffset)].filter(({ isControl }) => isControl)
    must(
      // The replica's last stable offset may be higher than expected, because the replica may already have applied
      // transaction markers that lie above the high watermark.
      log.lastStableOffset() >= stable && log.lastStableOffset() <= stableWithout(markers.map((one) => one.producerId)),
      'a replica has other open transactions',
      () => `${this.#name}: ${replica} is stable up to ${log.lastStableOffset()} instead of ${stable}`,
    )
    const expected = valuesOf(this.#writes.filter(({ offset, isAborted }) => offset < stable && !isAborted))
    const served = valuesOf(committedWrites(log, stable))
    for (const key of new Set([...expected.keys(), ...served.keys()])) {
      must(
        served.get(key) === expected.get(key),
        'a replica serves other keys',
        () => `${this.#name}: ${replica} has ${served.get(key)} for ${key} instead of ${expected.get(key)}`,
      )
    }
  }

  #add(batch: BatchView): void {
    const { producerId } = batch
    this.#end = batch.nextOffset
    if (batch.isControl) {
      const isAborted = parseMarker(readRecords(batch).next().value!)?.isCommit === false
      for (const write of this.#open.get(producerId) ?? []) write.isAborted = isAborted
      this.#open.delete(producerId)
      return
    }
    const writes = writesIn(batch)
    this.#writes.push(...writes)
    if (batch.isTransactional) this.#open.set(producerId, [...(this.#open.get(producerId) ?? []), ...writes])
  }
}

function* batchesIn(log: Log, from: number, to: number): Generator<BatchView> {
  if (from >= to) return
  for (const bytes of log.batches(from)) {
    for (const batch of batches(bytes)) {
      if (batch.baseOffset >= to) return
      if (batch.baseOffset >= from) yield batch
    }
  }
}

const writesIn = (batch: BatchView): Write[] =>
  Array.from(readRecords(batch), ({ offset, key, value }) => ({
    offset,
    key: key?.toString('latin1') ?? '',
    value: value?.toString('latin1') ?? null,
    isAborted: false,
  }))

/** Yields the records that a read_committed consumer gets from this replica. */
function* committedWrites(log: Log, to: number): Generator<Write> {
  const indexed = log.segments.flatMap(({ txnIndex }) => [...txnIndex.entries()])
  const aborted = new AbortedTransactions(
    indexed.map(({ producerId, firstOffset }) => ({ producerId: BigInt(producerId), firstOffset })),
  )
  for (const batch of batchesIn(log, log.logStartOffset, to)) {
    if (!aborted.has(batch) && !batch.isControl) yield* writesIn(batch)
  }
}

function valuesOf(writes: Iterable<Write>): Map<string, string> {
  const values = new Map<string, string>()
  for (const { key, value } of writes) {
    if (value === null) values.delete(key)
    else values.set(key, value)
  }
  return values
}
