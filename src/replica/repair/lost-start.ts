// Missing oldest segments may be the work of another program's retention. If no replica has them, the log then begins
// after them. Those that are known to be lost are damage like any other.
import type { Offsets } from '../../../protocol/offsets.ts'
import { unlessFailed } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import type { Log } from '../../log/log.ts'
import type { DamagedRange } from '../../log/state/damage/log-damage.ts'
import { isDeleted } from '../../log/topic-config.ts'
import type { Partition } from '../partition.ts'
import type { PeerReader } from './peer-reader.ts'

/** Returns the offsets of the lost oldest segments. A tiered log would give up the records in the store with them. */
export function lostStartOf({ segments: [oldest], damage, config, isTiered }: Log): DamagedRange | undefined {
  const isLost = oldest!.sizeBytes === 0 && damage.ranges[0]?.file === oldest!.path
  return isLost && damage.ranges[0]!.mayBeExpired && isDeleted(config) && !isTiered ? damage.ranges[0] : undefined
}

/** Returns the first of these offsets that another replica has, or may have because it does not answer. */
export async function firstOffsetElsewhere(
  peers: PeerReader,
  partition: Partition,
  { start, end }: Offsets,
): Promise<number> {
  const others = peers.of(partition)
  if (others.length < partition.replicas.length - 1) return start
  const firstOn = async (brokerId: number): Promise<number> => {
    const copy = await peers.read(brokerId, partition, start)
    if (copy?.batches.length !== 0) return start
    if (copy.resumesAt > start) return copy.resumesAt
    // Apache Kafka does not say where its log begins.
    const last = await peers.read(brokerId, partition, end - 1)
    return last?.batches.length === 0 ? end : start
  }
  return Math.min(end, ...(await Promise.all(others.map(firstOn))))
}

export function beginAt(log: Log, logStartOffset: number, logger: Logger): void {
  if (log.isClosed || lostStartOf(log) === undefined || !log.advanceLogStart(logStartOffset)) return
  const fields = { dir: log.dir, logStartOffset }
  logger.warn('no replica has the oldest segments; the log begins after them', fields, 'damage')
}

/**
 * Drops the records that retention has removed from all other replicas, none of which could otherwise be the reference
 * of a repair (ADR 45). Returns whether there were any.
 */
export async function followRetention(peers: PeerReader, partition: Partition): Promise<boolean> {
  const { log } = partition
  if (!isDeleted(log.config)) return false
  const { logStartOffset: start, highWatermark: end } = log
  const first = await firstOffsetElsewhere(peers, partition, { start, end })
  // No replica has named `end` as its start. One of Apache Kafka may as well end below it.
  if (first <= start || first === end) return false
  for (const brokerId of peers.othersOf(partition))
    if (!(await peers.read(brokerId, partition, first - 1))?.isOutside) return false
  return !log.isClosed && first <= log.highWatermark && log.advanceLogStart(first)
}

/**
 * Gives a leader that may have lost its log start the lowest one of its live followers. A later start may come from the
 * limit of one disk, or from missing files. Under compaction alone, it always comes from missing files.
 */
export function takeStart({ log, leaderState }: Partition, fetched: number): boolean {
  if (log.startDoubtedTo <= log.logStartOffset || log.isTiered || !isDeleted(log.config)) return false
  const start = Math.min(fetched, leaderState!.followersStart, log.startDoubtedTo)
  // The log has reported a failure of its disk.
  return unlessFailed(false, () => log.advanceLogStart(start))
}
