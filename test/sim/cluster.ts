import { PROFILE_KEY, type Profile } from '../../src/node/config/profiles.ts'
import { REPLICA_SELECTOR } from '../../src/replica/serve/preferred-replica.ts'
import { CLEANUP_FLAGS } from './cleanup.ts'
import { DISK_CRASH_FLAGS } from './disk-crashes.ts'
import { groupFlags } from './groups/plan.ts'
import { flagsOf } from './traits.ts'
import type { World } from './world.ts'

const MAX_VOTERS = 3

export interface ClusterPlan {
  readonly brokers: number
  readonly voters: readonly number[]
  /**
   * Whether the quorum is dynamic (kraft.version 1, KIP-853). Its voter set is then stored in the metadata log, and any
   * node can become a voter.
   */
  readonly isDynamic: boolean
  /**
   * Whether one node loses its stored data during the simulation run. With a dynamic quorum, the node's whole disk is
   * replaced by an empty one. With a static quorum, only the node's metadata directory is emptied.
   */
  readonly losesDisk: boolean
  /**
   * Consumers in these racks fetch from a replica in the same rack (KIP-392). With an empty list, all consumers fetch
   * from the leader.
   */
  readonly racks: readonly string[]
  readonly hasTransactions: boolean
  /** Whether retention and compaction remove old records from some topics during the simulation run. */
  readonly hasCleanup: boolean
  readonly hasGroups: boolean
  /**
   * Whether the simulation run mainly tests crashes between two disk operations. Nearly all injected faults are then
   * such crashes, and the brokers are configured to change their files often.
   */
  readonly hasDiskCrashes: boolean
  readonly profile: Profile
  readonly flags: readonly Readonly<Record<string, string>>[]
}

/** Chooses the nodes of a simulated cluster at random, and gives them the configs of the world's traits. */
export function planCluster(
  { random, traits }: World,
  brokers: number,
  {
    hasTransactions = false,
    hasCleanup = false,
    hasGroups = false,
    hasDiskCrashes = false,
    profile = 'production',
  }: Partial<ClusterPlan> = {},
): ClusterPlan {
  const ids = Array.from({ length: brokers }, (_, i) => i + 1)
  const voters = ids.slice(0, brokers >= 5 && random.below(2) === 0 ? 5 : Math.min(MAX_VOTERS, brokers))
  const isDynamic = random.below(3) === 0
  const losesDisk = random.below(isDynamic ? 2 : 4) === 0 && !hasDiskCrashes
  const racks = random.below(2) === 0 || hasDiskCrashes ? [] : ['r0', 'r1', 'r2']
  const shared = {
    ...(isDynamic
      ? {
          'controller.quorum.bootstrap.servers': ids.map((id) => `n${id}:9093`).join(','),
          'controller.quorum.auto.join.enable': String(random.below(4) === 0),
        }
      : { 'controller.quorum.voters': voters.map((id) => `${id}@n${id}:9093`).join(',') }),
    [PROFILE_KEY]: profile,
    'controller.listener.names': 'CONTROLLER',
    ...flagsOf(traits),
    'default.replication.factor': String(Math.min(3, brokers)),
    'min.insync.replicas': String(Math.min(2, brokers)),
    'offsets.topic.num.partitions': '2',
    'offsets.topic.replication.factor': String(Math.min(3, brokers)),
    'auto.create.topics.enable': 'false',
    ...(hasTransactions && {
      'transaction.state.log.num.partitions': '2',
      'transaction.state.log.replication.factor': String(Math.min(3, brokers)),
      'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
    }),
    ...(hasCleanup && CLEANUP_FLAGS),
    ...(hasDiskCrashes && DISK_CRASH_FLAGS),
    ...(hasGroups && groupFlags(random, brokers)),
    ...(racks.length > 0 && { 'replica.selector.class': REPLICA_SELECTOR.RACK_AWARE }),
  }
  const flags = ids.map((id) => {
    const isController = isDynamic || voters.includes(id)
    return {
      ...shared,
      'node.id': String(id),
      ...(racks.length > 0 && { 'broker.rack': racks[id % racks.length]! }),
      'process.roles': isController ? 'broker,controller' : 'broker',
      listeners: `PLAINTEXT://n${id}:9092${isController ? `,CONTROLLER://n${id}:9093` : ''}`,
    }
  })
  return {
    brokers,
    voters,
    isDynamic,
    losesDisk,
    racks,
    hasTransactions,
    hasCleanup,
    hasGroups,
    hasDiskCrashes,
    profile,
    flags,
  }
}

export function addNodes(world: World, { voters, isDynamic, hasDiskCrashes, flags }: ClusterPlan): void {
  for (const [index, own] of flags.entries()) {
    const id = index + 1
    const node = world.addNode(id, own, { hasJournal: hasDiskCrashes })
    if (isDynamic) node.format(voters.includes(id) ? { kind: 'listed', voters: firstVoters(voters) } : { kind: 'none' })
  }
}

/**
 * Returns the value of the `--initial-controllers` option of `storage format` that makes these nodes the first voters.
 */
export const firstVoters = (ids: readonly number[]): string =>
  ids.map((id) => `${id}@n${id}:9093:${Buffer.alloc(16, id).toString('base64url')}`).join(',')
