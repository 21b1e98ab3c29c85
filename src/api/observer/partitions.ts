import { type CompactionObstacle, type PartitionEvidence, RECENT_MS, STALL_MS } from '../../../protocol/observations.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { Partition } from '../../replica/partition.ts'
import type { Link } from '../witness/facts.ts'
import { PastOffsets } from './past-offsets.ts'
import { type IsOpen, Positions } from './positions.ts'

type Log = Partition['log']

/**
 * Limits the per-client data kept for a partition. For example, at most this many clients are remembered as having
 * fetched a deleted offset.
 */
const MAX_CLIENTS = 8

class PartitionHistory {
  /** Maps each connection to its last attempt to fetch from an offset that had already been deleted. */
  gaps: Map<number, { clientId: string; from: number; to: number; atMs: number }> | undefined = undefined
  /**
   * Periodic samples of the partition's last stable offset, oldest first. They tell how long a record has been
   * readable, which is needed to detect stalled consumers.
   */
  readonly samples = new PastOffsets()
  positions: Positions | undefined = undefined
  /**
   * The pending compaction, if any. It became due at the time `sinceMs`, and must cover the log up to the offset `to`.
   */
  due: { readonly to: number; readonly sinceMs: number } | undefined = undefined
  /** Maps each replica that is out of the ISR to the time when this broker first noticed its absence. */
  outOfSync: Map<number, number> | undefined = undefined
}

/**
 * Tracks the progress of consumers and of compaction in this broker's partitions. A partition's history is discarded
 * together with its log.
 */
export class PartitionHistories {
  readonly #histories = new WeakMap<Log, PartitionHistory>()
  readonly #isOpen: IsOpen

  constructor(isOpen: IsOpen) {
    this.#isOpen = isOpen
  }

  #of({ log }: Partition): PartitionHistory {
    let history = this.#histories.get(log)
    if (history === undefined) {
      history = new PartitionHistory()
      this.#histories.set(log, history)
    }
    return history
  }

  positionsOf(partition: Partition): Positions {
    const history = this.#of(partition)
    history.positions ??= new Positions(this.#isOpen)
    return history.positions
  }

  /**
   * Records that a client tried to fetch from below the log start offset. A fetch at offset 0 is ignored, because many
   * clients simply begin there.
   */
  fetchFailed(partition: Partition, { clientId, number }: Link, from: number, atMs: number): void {
    const to = partition.log.logStartOffset
    if (from <= 0 || from >= to) return
    const history = this.#of(partition)
    history.gaps ??= new BoundedMap(MAX_CLIENTS)
    history.gaps.set(number, { clientId, from, to, atMs })
  }

  /**
   * Records a partition's last stable offset, and whether its compaction is due. `ageMs` returns the age of a record
   * with a given timestamp.
   */
  sample(partition: Partition, atMs: number, ageMs: (timestampMs: number) => number): void {
    const { log, lastStableOffset: end } = partition
    this.outOfSync(partition, atMs)
    if (log.logEndOffset === 0) return
    const history = this.#of(partition)
    history.samples.add(end, atMs)
    if (!log.config['cleanup.policy'].includes('compact')) history.due = undefined
    else if (history.due === undefined || compactedTo(log) >= history.due.to) {
      const to = dueEnd(log, ageMs)
      history.due = to === undefined ? undefined : { to, sinceMs: atMs }
    }
  }

  /**
   * Returns a map from each out-of-sync replica to the time at which it was first seen outside the ISR. Returns
   * undefined if all replicas are in sync.
   */
  outOfSync(partition: Partition, nowMs: number): ReadonlyMap<number, number> | undefined {
    const { replicas, isr, adding, log } = partition
    if (isr.length === replicas.length) {
      const history = this.#histories.get(log)
      if (history !== undefined) history.outOfSync = undefined
      return undefined
    }
    const history = this.#of(partition)
    const missing = replicas.filter((id) => !isr.includes(id) && !adding.includes(id))
    history.outOfSync = new Map(missing.map((id) => [id, history.outOfSync?.get(id) ?? nowMs]))
    return history.outOfSync
  }

  /**
   * Returns what the broker has observed about a partition, or undefined if it has observed nothing. The checks in
   * `src/tools/findings` use this data to diagnose problems.
   */
  evidence(
    partition: Partition,
    isCleanerOn: boolean,
    judgesRepeats: boolean,
    nowMs: number,
  ): PartitionEvidence | undefined {
    const { log, topic, index } = partition
    const history = this.#histories.get(log)
    if (history === undefined) return undefined
    const { samples, positions, due } = history
    const isHeldUp = partition.lastStableOffset < partition.highWatermark
    const gaps = [...(history.gaps ?? [])].filter(([, { atMs }]) => nowMs - atMs <= RECENT_MS)
    const past = samples.before(nowMs)
    const facts = {
      gaps:
        gaps.length > 0
          ? gaps.map(([connection, { clientId, from, to }]) => ({ clientId, connection, from, to }))
          : undefined,
      earlierEnd: past?.[0],
      pastEnds: past?.[0] === partition.lastStableOffset ? undefined : past,
      rewoundMs: positions?.rewoundMs,
      positions: past || judgesRepeats ? positions?.all() : undefined,
      committedReader: isHeldUp ? positions?.committedReader() : undefined,
      compaction:
        due && nowMs - due.sinceMs >= STALL_MS && compactedTo(log) < due.to
          ? { dueSinceMs: due.sinceMs, dirtyBytes: dirtyBytes(log), obstacle: obstacleOf(log, due.to, isCleanerOn) }
          : undefined,
    }
    return Object.values(facts).some((fact) => fact !== undefined) ? { topic, partition: index, ...facts } : undefined
  }
}

const compactedTo = (log: Log): number => Math.max(log.compactedTo ?? 0, log.logStartOffset)

const sizeBetween = ({ segments }: Log, from: number, to: number): number =>
  segments.reduce(
    (sum, { baseOffset, sizeBytes }) => (baseOffset >= from && baseOffset < to ? sum + sizeBytes : sum),
    0,
  )

const dirtyBytes = (log: Log): number => sizeBetween(log, compactedTo(log), log.segments.at(-1)!.baseOffset)

/**
 * Returns the offset up to which the log should have been compacted, judging by min.compaction.lag.ms and
 * min.cleanable.dirty.ratio. Returns undefined if no compaction is due. Does not check whether compaction is blocked,
 * for example by an open transaction.
 */
function dueEnd(log: Log, ageMs: (timestampMs: number) => number): number | undefined {
  const { segments, config } = log
  const from = compactedTo(log)
  const minLagMs = config['min.compaction.lag.ms']
  // The timestamp comes last, because it loads the segment's time index.
  const isRecent = (segment: Log['segments'][number]) =>
    segment.baseOffset >= from && minLagMs > 0 && ageMs(segment.largestTimestampMs) < minLagMs
  const to = (segments.find(isRecent) ?? segments.at(-1)!).baseOffset
  return sizeBetween(log, from, to) > sizeBetween(log, 0, to) * config['min.cleanable.dirty.ratio'] ? to : undefined
}

function obstacleOf(log: Log, to: number, isCleanerOn: boolean): CompactionObstacle | null {
  if (!isCleanerOn) return 'disabled'
  return log.lastStableOffset() < Math.min(to, log.highWatermark) ? 'transaction' : null
}
