import type { BrokerHeartbeatRequest } from '../../protocol/api/63-broker-heartbeat.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { assert } from '../base/assert.ts'
import { EPOCH_JUMP, isActive, type MetadataImage, type PartitionImage, type TopicImage } from '../metadata/image.ts'
import { withoutLostDirectories } from './assign-replicas.ts'
import { isAcceptable, topicChange } from './leadership.ts'
import { changePartition, lacksCleanReplica } from './partition-change.ts'
import type { DecisionConfig } from './ports.ts'

/** How far a replica's log reaches. It cannot change while the partition has no leader and the broker keeps running. */
export type LogEnd = BrokerHeartbeatRequest['logEnds'][number]

export interface Leaderless {
  readonly topic: TopicImage
  readonly partition: PartitionImage
}

/** The longest wait for absent replicas in a topic with unclean.leader.election.enable. */
const UNCLEAN_TOPIC_WAIT_MS = 5000
/** However short odradek.unclean.recovery.max.wait.ms is, a running replica has this long to report its log. */
const REPORT_WAIT_MS = 5000

export interface Choice {
  /** The best replica that can lead now. */
  readonly leader: number | undefined
  /** The replicas whose logs are unknown. */
  readonly absent: readonly number[]
  /** How long to wait for them, from the moment when the first replica could lead. */
  readonly waitMs: number
  /** True if an absent replica is in the ISR or an eligible leader. */
  readonly awaitsClean: boolean
}

const lastLeaderOf = ({ isr, lastKnownElr }: PartitionImage): number | undefined => isr[0] ?? lastKnownElr[0]

/** Returns whether a log is known to have records in whose place a log of a newer epoch has unconfirmed ones. */
function divergesFrom(older: LogEnd, newer: LogEnd): boolean {
  if (older.lastEpoch < 0 || older.lastEpoch >= newer.lastEpoch) return false
  const common = newer.earlierEpochs.findLast(({ epoch }) => epoch <= older.lastEpoch)
  // The newer log was committed beyond the place where the two part, so the older one is outdated.
  if (common === undefined || newer.highWatermark > Math.min(common.endOffset, older.endOffset)) return false
  return common.endOffset < older.endOffset || (common.epoch >= 0 && common.epoch < older.lastEpoch)
}

/**
 * Returns whether the end of a log was never committed, although its epoch is newer than that of the last leader's log.
 * A leader can commit older records without writing any. It may also run on an earlier copy of its disk, so a second
 * replica must agree with it.
 */
function isOverruled(partition: PartitionImage, ends: ReadonlyMap<number, LogEnd>, end: LogEnd): boolean {
  // Without its high watermark, a log that was committed long ago looks like one that never was.
  if (end.highWatermark < 0) return false
  // The partition has lost its leader with its present epoch.
  if (end.lastEpoch >= partition.leaderEpoch - 1) return false
  // The survivor of a recovery only stands in for the last leader. Its metadata may lag, so half of the jump counts.
  if (partition.leaderEpoch - end.lastEpoch > EPOCH_JUMP / 2) return false
  const last = ends.get(lastLeaderOf(partition) ?? -1)
  if (last === undefined || !divergesFrom(last, end)) return false
  return [...ends.values()].filter((one) => one.lastEpoch === last.lastEpoch && divergesFrom(one, end)).length >= 2
}

/**
 * Orders replicas by their logs, the most complete first. The epoch counts before the length, because a longer log of an
 * older epoch ends in records that a later leader has replaced.
 */
export function byCompleteness(partition: PartitionImage, ends: ReadonlyMap<number, LogEnd>): number[] {
  const last = lastLeaderOf(partition)
  // A log that retention has emptied has no epoch. All offsets below its end were committed, so only its length counts.
  // The same goes for an epoch that no leader has had yet, which is damage.
  const isKnown = (epoch: number) => epoch >= 0 && epoch <= partition.leaderEpoch
  const standing = [...ends.values()].filter((end) => !isOverruled(partition, ends, end))
  const rankOf = (end: LogEnd) => Number(!standing.includes(end))
  const newest = Math.max(-1, ...standing.map(({ lastEpoch }) => lastEpoch).filter(isKnown))
  const epochOf = ({ lastEpoch }: LogEnd) => (isKnown(lastEpoch) ? lastEpoch : newest)
  const compare = (one: number, other: number) => {
    const [a, b] = [ends.get(one)!, ends.get(other)!]
    const byLog =
      rankOf(a) - rankOf(b) ||
      epochOf(b) - epochOf(a) ||
      b.endOffset - a.endOffset ||
      a.damagedOffsets - b.damagedOffsets
    return byLog || Number(other === last) - Number(one === last)
  }
  return partition.replicas.filter((id) => ends.has(id)).sort(compare)
}

/** Chooses the leader of a partition that has none. `ends` has the known logs of the live replicas. */
export function choose(
  image: MetadataImage,
  { topic, partition }: Leaderless,
  ends: ReadonlyMap<number, LogEnd>,
  config: DecisionConfig,
): Choice {
  const { replicas, isr, elr } = partition
  const limitMs = config['odradek.unclean.recovery.max.wait.ms']
  const awaitsReport = replicas.some((id) => !ends.has(id) && isAcceptable(image, partition, id))
  const maxWaitMs = limitMs < 0 ? Infinity : Math.max(limitMs, awaitsReport ? REPORT_WAIT_MS : 0)
  if (!lacksCleanReplica(partition)) {
    const leader =
      maxWaitMs < Infinity
        ? byCompleteness(partition, ends).find((id) => isAcceptable(image, partition, id))
        : undefined
    return { leader, absent: [...isr, ...elr], waitMs: maxWaitMs, awaitsClean: true }
  }
  const { minIsr, election } = topicChange(image, topic, config)
  // A log outside of its assigned directory may win, but the missing directory may hold a newer one.
  const absent = replicas.filter((id) => !ends.has(id) || !isAcceptable(image, partition, id))
  const last = lastLeaderOf(partition)
  const unanswered = absent.filter((id) => isAcceptable(image, partition, id))
  const mayAnswer = unanswered.length > 0 || absent.some((id) => image.cluster.brokers.has(id) && !isActive(image, id))
  // An empty log beside one with records may be a replaced disk, which says nothing about what the absent replicas have.
  const doubtsEmpty = mayAnswer && last !== undefined && [...ends.values()].some(({ endOffset }) => endOffset > 0)
  const witnesses = replicas.filter((id) => !absent.includes(id) && !(doubtsEmpty && ends.get(id)!.endOffset === 0))
  // Each committed record was written by the last leader, and by min.insync.replicas replicas in all.
  const isCovered = replicas.length - witnesses.length < minIsr || witnesses.some((id) => id === last)
  // If the controller cannot ask the last leader, it falls back on the rule of Apache Kafka and trusts it.
  const trusted = isCovered ? undefined : unanswered.find((id) => id === last)
  const leader = trusted ?? byCompleteness(partition, ends)[0] ?? unanswered[0]
  const limitsMs = [config['odradek.unclean.recovery.timeout.ms'], maxWaitMs]
  if (isCovered || trusted !== undefined) limitsMs.push(mayAnswer ? config['odradek.unclean.recovery.wait.ms'] : 0)
  // After `storage recover` no last leader is known, and the other brokers run on new disks.
  if (last === undefined && !mayAnswer) limitsMs.push(0)
  if (election === 'UNCLEAN') limitsMs.push(UNCLEAN_TOPIC_WAIT_MS)
  return { leader, absent, waitMs: Math.min(...limitsMs), awaitsClean: false }
}

/** Returns whether the most complete log is known to have all records of another. */
function isPrefix(other: LogEnd | undefined, best: LogEnd | undefined): boolean {
  if (other === undefined || best === undefined) return false
  if (other.lastEpoch === best.lastEpoch) return true
  if (other.lastEpoch < 0) return other.endOffset <= best.endOffset
  return best.earlierEpochs.some(({ epoch, endOffset }) => epoch === other.lastEpoch && other.endOffset <= endOffset)
}

/** Returns the record that makes `leader` the leader of a partition that has no clean replica, or none that runs. */
export function electMostComplete(
  image: MetadataImage,
  { topic, partition }: Leaderless,
  { leader, ends }: { leader: number; ends: ReadonlyMap<number, LogEnd> },
  config: DecisionConfig,
): MetadataRecord {
  const place = partition.replicas.indexOf(leader)
  const online = withoutLostDirectories(image, partition) ?? partition.directories
  const directories = partition.directories.map((id, at) => (at === place ? online[at]! : id))
  const canLead = (id: number) => isAcceptable(image, { ...partition, directories }, id)
  assert(canLead(leader), `broker ${leader} cannot lead ${topic.name}-${partition.index}`)
  return changePartition({
    ...topicChange(image, topic, config),
    partition,
    election: 'UNCLEAN',
    favored: [leader],
    mayHaveMore: partition.replicas.filter((id) => !isPrefix(ends.get(id), ends.get(leader))),
    directories,
    isAcceptable: canLead,
  })!
}
