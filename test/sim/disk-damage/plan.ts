import type { Profile } from '../../../src/node/config/profiles.ts'
import { CLEANUP_TOPICS, isCompacted } from '../cleanup.ts'
import { type ClusterPlan, planCluster } from '../cluster.ts'
import { DISK_CRASH_FLAGS } from '../disk-crashes.ts'
import type { TopicPlan } from '../workload.ts'
import type { World } from '../world.ts'
import { DATA_DIR } from './stored-records.ts'

export const PLAIN_TOPIC = 'events'
const NODES = 3
/** The controller waits this long for absent replicas before it elects the most complete one of the others. */
export const ELECTION_WAIT_MS = 5000
/** It applies only while an incident gives a disk a size. */
export const RESERVE_BYTES = 200_000

/** This node keeps values and tombstones long after the others have removed both. */
const LAGGING_CLEANER = { 'log.cleaner.backoff.ms': '20000' }

export interface DamagePlan extends ClusterPlan {
  /** Each has one partition. */
  readonly topics: readonly TopicPlan[]
}

/** Tiny files and short timeouts, so that a run of a few seconds has many segments and several recoveries. */
export const QUICK_FLAGS = {
  ...DISK_CRASH_FLAGS,
  'log.dirs': DATA_DIR,
  'log.index.interval.bytes': '200',
  'log.index.size.max.bytes': '240',
  'log.roll.ms': '2000',
  'log.segment.delete.delay.ms': '500',
  'metadata.log.segment.ms': '2500',
  'broker.session.timeout.ms': '1500',
  'broker.heartbeat.interval.ms': '400',
  'replica.fetch.backoff.ms': '200',
  'replica.high.watermark.checkpoint.interval.ms': '1500',
  'controller.quorum.election.timeout.ms': '300',
  'controller.quorum.election.backoff.max.ms': '300',
  'controller.quorum.fetch.timeout.ms': '1000',
  'controller.quorum.request.timeout.ms': '1000',
  'controller.quorum.retry.backoff.ms': '100',
  'odradek.disk.reserve.bytes': String(RESERVE_BYTES),
  'odradek.disk.reserve.file.enable': 'true',
  'odradek.step.back.delay.ms': '400',
  'odradek.unclean.recovery.wait.ms': String(ELECTION_WAIT_MS),
  'odradek.unclean.recovery.timeout.ms': String(2 * ELECTION_WAIT_MS),
}

export function planDamage(world: World, profile: Profile): DamagePlan {
  const { random } = world
  const cluster = planCluster(world, NODES, { hasTransactions: random.below(3) === 0, profile })
  const compaction = random.pick(['even', 'lagging', 'none'] as const)
  const compacted = compaction === 'none' ? [] : CLEANUP_TOPICS.filter(({ name }) => isCompacted(name))
  const lagging = compaction === 'lagging' ? random.below(NODES) : undefined
  if (lagging !== undefined) world.count('runs with a lagging cleaner')
  // Without frequent rounds, damage stays hidden and meets the next incident.
  const scrubbing = random.below(3) === 0 && { 'odradek.scrub.interval.ms': '3000' }
  const joining = cluster.isDynamic && { 'controller.quorum.auto.join.enable': 'true' }
  return {
    ...cluster,
    flags: cluster.flags.map(({ 'replica.selector.class': _, ...flags }, place) => ({
      ...flags,
      ...QUICK_FLAGS,
      ...scrubbing,
      ...joining,
      ...(place === lagging && LAGGING_CLEANER),
    })),
    topics: [{ name: PLAIN_TOPIC, configs: {} }, ...compacted].map(({ name, configs }) => ({
      name,
      partitions: 1,
      replicationFactor: NODES,
      configs: { ...configs, 'internal.segment.bytes': '900' },
    })),
  }
}
