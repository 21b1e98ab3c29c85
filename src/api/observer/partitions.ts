import { type CompactionObstacle, type PartitionEvidence, RECENT_MS, STALL_MS } from '../../../protocol/observations.ts'
import type { Partition } from '../../replica/partition.ts'
import { BoundedMap } from './bounded.ts'

type Log = Partition['log']

/** Clients whose end offsets are kept for a partition that no consumer has fetched yet. */
const MAX_END_ASKERS = 8

class PartitionRecord {
  /** The end offsets that clients were told before the first fetch, by client id. */
  ends: Map<string, number> | undefined = undefined
  isFetched = false
  skip: PartitionEvidence['skip'] = undefined
  committedReader: string | undefined = undefined
  committedReadMs = 0
  /** Changes of the last stable offset. Only the first is older than STALL_MS. */
  readonly samples: { readonly atMs: number; readonly end: number }[] = []
  /** The segments below `to` have been due for a compaction since `sinceMs`. */
  due: { readonly to: number; readonly sinceMs: number } | undefined = undefined
}

/** How consumers and compaction get on with the partitions of this broker. A record ends with its log. */
export class PartitionRecords {
  readonly #records = new WeakMap<Log, PartitionRecord>()

  #of({ log }: Partition): PartitionRecord {
    let record = this.#records.get(log)
    if (record === undefined) {
      record = new PartitionRecord()
      this.#records.set(log, record)
    }
    return record
  }

  toldEnd(partition: Partition, clientId: string, offset: number): void {
    const record = this.#of(partition)
    if (record.isFetched || offset <= partition.log.logStartOffset) return
    record.ends ??= new BoundedMap(MAX_END_ASKERS)
    record.ends.set(clientId, offset)
  }

  fetched(partition: Partition, clientId: string, offset: number, isCommitted: boolean, nowMs: number): void {
    const record = this.#of(partition)
    if (isCommitted) {
      record.committedReader = clientId
      record.committedReadMs = nowMs
    }
    if (record.skip !== undefined && offset < record.skip.offset) record.skip = undefined
    if (record.isFetched) return
    record.isFetched = true
    if (record.ends?.get(clientId) === offset) record.skip = { clientId, offset, atMs: nowMs }
    record.ends = undefined
  }

  /** @param ageMs returns the age of a record by its timestamp */
  sample(partition: Partition, atMs: number, ageMs: (timestampMs: number) => number): void {
    const { log, lastStableOffset: end } = partition
    if (log.logEndOffset === 0) return
    const record = this.#of(partition)
    const { samples } = record
    if (record.isFetched && samples.at(-1)?.end !== end) samples.push({ atMs, end })
    while (samples.length > 1 && atMs - samples[1]!.atMs >= STALL_MS) samples.shift()
    if (!log.config['cleanup.policy'].includes('compact')) record.due = undefined
    else if (record.due === undefined || compactedTo(log) >= record.due.to) {
      const to = dueEnd(log, ageMs)
      record.due = to === undefined ? undefined : { to, sinceMs: atMs }
    }
  }

  /** Returns undefined if there is nothing to say. */
  evidence(partition: Partition, isCleanerOn: boolean, nowMs: number): PartitionEvidence | undefined {
    const { log, topic, index } = partition
    const record = this.#records.get(log)
    if (record === undefined) return undefined
    const { samples, skip, due } = record
    const isHeldUp = partition.lastStableOffset < partition.highWatermark
    const facts = {
      earlierEnd: samples.findLast(({ atMs }) => nowMs - atMs >= STALL_MS)?.end,
      skip: skip && nowMs - skip.atMs <= RECENT_MS ? skip : undefined,
      committedReader: isHeldUp && nowMs - record.committedReadMs <= RECENT_MS ? record.committedReader : undefined,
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

/** Returns the end of the segments that the topic's configuration wants compacted now, whatever keeps that from being done. */
function dueEnd(log: Log, ageMs: (timestampMs: number) => number): number | undefined {
  const { segments, config } = log
  const from = compactedTo(log)
  const minLagMs = config['min.compaction.lag.ms']
  const isRecent = ({ baseOffset, largestTimestampMs }: Log['segments'][number]) =>
    baseOffset >= from && minLagMs > 0 && ageMs(largestTimestampMs) < minLagMs
  const to = (segments.find(isRecent) ?? segments.at(-1)!).baseOffset
  return sizeBetween(log, from, to) > sizeBetween(log, 0, to) * config['min.cleanable.dirty.ratio'] ? to : undefined
}

function obstacleOf(log: Log, to: number, isCleanerOn: boolean): CompactionObstacle | null {
  if (!isCleanerOn) return 'disabled'
  return log.lastStableOffset() < Math.min(to, log.highWatermark) ? 'transaction' : null
}
