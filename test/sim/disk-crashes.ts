import type { DiskOperation } from '../../src/testing/memory-disk.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { CLEANUP_TOPICS, isCompacted } from './cleanup.ts'
import { areOthersFullyReplicated } from './fully-replicated.ts'
import type { Crash, SimNode } from './sim-node.ts'
import type { TopicPlan } from './workload.ts'
import type { World } from './world.ts'

/**
 * The broker configs for a simulation run that crashes nodes at disk operations. These configs keep the number of
 * partitions small, and make the brokers change their files often.
 */
export const DISK_CRASH_FLAGS = {
  'log.initial.task.delay.ms': '500',
  'log.cleaner.backoff.ms': '700',
  'log.retention.check.interval.ms': '1500',
  'log.flush.offset.checkpoint.interval.ms': '2000',
  'broker.session.timeout.ms': '2000',
  'broker.heartbeat.interval.ms': '600',
  'replica.lag.time.max.ms': '1500',
  'replica.fetch.backoff.ms': '500',
  'metadata.max.idle.interval.ms': '3000',
  'controller.quorum.fetch.max.bytes': '1048576',
  'num.replica.fetchers': '1',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
}

/** Returns the topics for a simulation run that crashes nodes at disk operations. */
export function diskCrashTopics(random: SeededRandom): Omit<TopicPlan, 'replicationFactor'>[] {
  const small = { 'internal.segment.bytes': '700' }
  // In half of the runs, compaction never removes tombstones. Removing them can make a follower refetch its whole log
  // (ADR 14), which would hide any damage that a crash did to that log.
  const tombstones = random.below(2) === 0 ? {} : { 'delete.retention.ms': '600000' }
  return [{ name: 'events', configs: {} }, ...CLEANUP_TOPICS].map(({ name, configs }) => ({
    name,
    partitions: 1,
    configs: { ...configs, ...small, ...(isCompacted(name) && tombstones) },
  }))
}

/** A window of consecutive disk operations. The simulator crashes a node at a random operation in this window. */
export interface Aim {
  /**
   * The simulator waits for a disk operation that matches this pattern before it crashes the node. An operation is
   * written as its kind and path, such as 'remove /data/orders-0/00000000000000000000.log'.
   */
  readonly begins: RegExp
  /**
   * The length of the crash window, in disk operations. For example, to crash during a segment roll, the simulator
   * waits for a roll to begin, and picks one of the next `span` operations at random.
   */
  readonly span: number
}

/**
 * The disk activities at which the simulator aims its crashes. Randomly timed crashes would mostly hit plain appends,
 * and rarely a change that spans several files.
 */
export const AIMS = {
  any: { begins: /./, span: 60 },
  truncation: { begins: /^(remove|truncate) .*\.log$/, span: 16 },
  roll: { begins: /^create .*\.snapshot$/, span: 24 },
  compaction: { begins: /^rename .*\.log\.cleaned$/, span: 24 },
  retention: { begins: /^rename .*\/recent-\d+\/\d+\.(snapshot|log)$/, span: 10 },
  checkpoint: { begins: /^create .*checkpoint.*\.tmp$/, span: 6 },
  directory: { begins: /^(makeDir|rename) .*-(\d+|future)$/, span: 12 },
  metadata: { begins: /^(rename|remove) .*__cluster_metadata/, span: 8 },
} as const satisfies Record<string, Aim>

/** Makes the node crash during its next start, at one of the disk operations that recover its logs. */
export const RECOVERY: Aim = { begins: /^lock /, span: 80 }

/** Makes the node crash as it shortens or removes a segment of events-0, or right afterwards. */
export const CUT: Aim = { begins: /^(truncate|remove|rename) .*\/events-0\/\d+\.log/, span: 2 }

const POWER_FAILURES = ['synced', 'journaled', 'partial'] as const

/**
 * Returns whether the simulator may kill this node. The simulator must wait while another node is recovering from data
 * loss, because a second fault could lose acknowledged records.
 */
const mayKill = ({ nodes }: World, node: SimNode): boolean => nodes.every((other) => other === node || !other.unclean)

/**
 * Makes a node crash before one of its next disk operations. The crash is either a process kill or a power failure.
 *
 * @param onCrash runs synchronously inside the node's call to the disk, so it must only set timers or flags
 */
export function crashAtDiskOperation(
  world: World,
  node: SimNode,
  { aim, random, onCrash }: { aim: Aim; random: SeededRandom; onCrash(): void },
): void {
  let left = random.below(aim.span)
  let hasBegun = false
  const powerFailure = random.below(2) === 0 ? POWER_FAILURES[random.below(POWER_FAILURES.length)]! : undefined
  node.crashBefore = ({ kind, path }: DiskOperation): Crash | undefined => {
    hasBegun ||= aim.begins.test(`${kind} ${path}`)
    if (!hasBegun || left-- > 0) return undefined
    node.crashBefore = undefined
    if (node.hasBrokenDir || !mayKill(world, node)) return undefined
    // A power failure loses unsynced data, so simulate one only when the other nodes have all records. Otherwise just
    // kill the process (crash type 'written'), which loses no written data.
    const crash = powerFailure !== undefined && areOthersFullyReplicated(world, node) ? powerFailure : 'written'
    const event = crash === 'written' ? 'kills at disk operations' : 'power failures at disk operations'
    world.count(event)
    if (kind === 'remove' || kind === 'rename') world.count(`${event} that remove or rename`)
    if (aim === CUT || (kind === 'truncate' && path.endsWith('.log'))) world.count('crashes at the cut of a segment')
    world.trace.note('nemesis', `crashes ${node.host} before ${kind} ${path}`)
    onCrash()
    return crash
  }
}

/**
 * Picks the disk activity during which a node will crash, such as a segment roll or a log truncation. A rare activity
 * might never occur, so two are picked and the first to occur triggers the crash.
 */
export function pickAim(random: SeededRandom): Aim {
  const aims = Object.values(AIMS)
  const [one, other] = [aims[random.below(aims.length)]!, aims[random.below(aims.length)]!]
  return { begins: new RegExp(`${one.begins.source}|${other.begins.source}`), span: Math.max(one.span, other.span) }
}
