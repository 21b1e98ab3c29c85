import type { Profile } from '../../src/node/config/profiles.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { CoordinatorChecker } from './checkers/coordinator-checker.ts'
import { DeadlineChecker, findUnfinished } from './checkers/deadline-checker.ts'
import { DeletedTopicChecker } from './checkers/deleted-topic-checker.ts'
import { ElectionChecker } from './checkers/election-checker.ts'
import { FetchChecker } from './checkers/fetch-checker.ts'
import { ImageChecker } from './checkers/image-checker.ts'
import { PartitionChecker } from './checkers/partition-checker.ts'
import { PlacementChecker } from './checkers/placement-checker.ts'
import { QuorumChecker } from './checkers/quorum-checker.ts'
import { RecoveryChecker } from './checkers/recovery-checker.ts'
import { TombstoneChecker } from './checkers/tombstone-checker.ts'
import { CLEANUP_TOPICS } from './cleanup.ts'
import { addNodes, type ClusterPlan, planCluster } from './cluster.ts'
import { diskCrashTopics } from './disk-crashes.ts'
import { runDiskDamage } from './disk-damage/run.ts'
import { forbidAlarms } from './false-alarms.ts'
import { FaultScriptRunner } from './fault-script-runner.ts'
import type { History } from './history.ts'
import { LibrdkafkaProducer } from './librdkafka-producer.ts'
import { compactAlone } from './lone-cleaners.ts'
import { MixedWorkload } from './mixed/mixed-workload.ts'
import { Nemesis } from './nemesis.ts'
import { finished, until } from './phases.ts'
import { findUnhealthy } from './progress.ts'
import { hasQuietTopic, QUIET } from './quiet-partitions.ts'
import { FRAGILE, forbidUncleanElections } from './settings.ts'
import { findKeptOut, setThrottle } from './throttles.ts'
import { runTiered } from './tiered/run.ts'
import { findOpenTransactions } from './transactions/open-transactions.ts'
import type { TransactionWorkload } from './transactions/transaction-workload.ts'
import type { Violation } from './violation.ts'
import { type TopicPlan, Workload } from './workload.ts'
import { World } from './world.ts'

/**
 * The time limit for the final verification. The limit is generous, since share consumers may still have thousands of
 * records to acknowledge.
 */
const VERIFIED_WITHIN_MS = 300_000
const THROTTLED_MS = 2000
/** The seeds that are multiples of this run the development profile. */
const DEVELOPMENT_EVERY = 4

export interface SimulationOptions {
  readonly seed: number
  /**
   * The number of simulated minutes during which faults are injected. Start-up and the final verification take
   * additional time.
   */
  readonly minutes: number
  /** The number of brokers. By default, a number from 3 to 5 is chosen at random from the seed. */
  readonly brokers?: number | undefined
  /** Adds transactional producers and read_committed consumers. By default, half of the seeds include them. */
  readonly transactions?: boolean
  /**
   * If true, the simulation includes topics with retention and compaction. Otherwise the random seed decides, and half
   * of the runs include such topics.
   */
  readonly cleanup?: boolean
  /**
   * Selects a small simulation that tests consumer, streams and share groups. That simulation has three nodes, no
   * scripted fault sequences, and few clients besides the group members. Without this option, the seed decides whether
   * a run includes groups, and about a third of the runs do.
   */
  readonly groups?: boolean
  /**
   * Concentrates the simulation on one kind of fault: a node crashes just before it changes something on disk. The run
   * is small, with three nodes. It uses transactions, retention and compaction, and often makes followers fetch a whole
   * log again.
   */
  readonly diskCrashes?: boolean
  /** Damages what the disks have stored, but leaves one intact copy of each committed record. */
  readonly diskDamage?: boolean
  readonly tiered?: boolean
  readonly keepAll?: boolean
}

export interface Outcome {
  readonly seed: number
  readonly violation: Violation | undefined
  /** A hash of all events of the simulation run. Two runs with the same seed must have the same hash. */
  readonly hash: number
  readonly simulatedMs: number
  readonly acknowledged: number
  readonly counts: World['counts']
  /** The simulated cluster in its final state, which helps to find the cause of a violation. */
  readonly world: World
}

/**
 * Runs one simulation, which is fully determined by its seed. The simulation starts a cluster and injects faults while
 * clients use the cluster. Finally, the simulation ends the faults, and verifies that the cluster recovers and has lost
 * no acknowledged record.
 */
export async function simulate(options: SimulationOptions): Promise<Outcome> {
  const { seed, keepAll = false } = options
  const world = new World(seed, { keepAll, hasTraits: true, hasAllTraits: !options.tiered && !options.diskDamage })
  world.trace.note('simulation', 'traits', world.traits)
  const onUnhandled = (error: unknown) => world.fail(error)
  process.on('unhandledRejection', onUnhandled)
  const { partitions } = await run(world, options)
  process.off('unhandledRejection', onUnhandled)
  let acknowledged = 0
  for (const history of partitions.values()) acknowledged += history.acknowledged.size
  return {
    seed,
    violation: world.violation,
    hash: world.trace.hash,
    simulatedMs: world.time.monotonicMs(),
    acknowledged,
    counts: world.counts,
    world,
  }
}

function run(world: World, options: SimulationOptions): Promise<History> {
  world.checkers.push(new RecoveryChecker(world), new FetchChecker(world))
  if (options.tiered) return runTiered(world, options.minutes)
  const profile = options.seed % DEVELOPMENT_EVERY === 0 ? 'development' : 'production'
  world.count(`profile: ${profile}`)
  return options.diskDamage ? runDiskDamage(world, options.minutes, profile) : runFaults(world, options, profile)
}

async function runFaults(world: World, options: SimulationOptions, profile: Profile): Promise<History> {
  const { seed, brokers, groups: isLight = false, diskCrashes = false } = options
  const { random } = world
  const transactions = (random.below(2) === 0 && !isLight) || options.transactions === true || diskCrashes
  const cleanup = (random.below(2) === 0 && !isLight) || options.cleanup === true || diskCrashes
  const plan = planCluster(world, brokers ?? (isLight || diskCrashes ? 3 : 3 + random.below(3)), {
    hasTransactions: transactions,
    hasCleanup: cleanup,
    hasGroups: isLight || (seed % 3 === 0 && !diskCrashes),
    hasDiskCrashes: diskCrashes,
    profile,
  })
  forbidAlarms(world)
  addNodes(world, plan)
  world.checkers.push(
    new QuorumChecker(world),
    new PartitionChecker(world),
    new ImageChecker(),
    new PlacementChecker(world),
    new DeletedTopicChecker(world),
    new CoordinatorChecker(world),
    new DeadlineChecker(world),
    new ElectionChecker(world),
  )
  if (cleanup && world.hasLoneCleaners) compactAlone(world)
  else world.checkers.push(new TombstoneChecker(world))
  const topics = planTopics(random, plan)
  if (hasQuietTopic(seed) && !isLight && !diskCrashes)
    topics.push({ ...topics[0]!, name: QUIET.name, partitions: QUIET.partitions })
  const workload = new Workload(world, topics, { ...plan, isLight })
  await runPhases(world, workload, plan, options)
  return workload.history
}

function planTopics(random: SeededRandom, plan: ClusterPlan): TopicPlan[] {
  const replicationFactor = Math.min(3, plan.brokers)
  if (plan.hasDiskCrashes) return diskCrashTopics(random).map((topic) => ({ ...topic, replicationFactor }))
  // Half of the runs use small segments, so that logs roll and truncations cross segment boundaries.
  const configs = random.below(2) === 0 ? {} : { 'internal.segment.bytes': '4000' }
  return [
    { name: 'orders', partitions: 1 + random.below(3), replicationFactor, configs },
    { name: 'events', partitions: plan.hasTransactions || plan.hasGroups ? 2 : 1, replicationFactor, configs: {} },
    ...(plan.hasCleanup ? CLEANUP_TOPICS.map((topic) => ({ ...topic, replicationFactor })) : []),
  ]
}

async function runPhases(
  world: World,
  workload: Workload,
  plan: ClusterPlan,
  options: SimulationOptions,
): Promise<void> {
  const nemesis = new Nemesis(world, plan)
  const scripts = new FaultScriptRunner(world, nemesis, plan)
  for (const node of world.nodes) world.time.after(world.random.below(300), () => node.boot())
  await until(world, 'start', () => findUnhealthy(world))
  if (!(await finished(world, 'settings', applySettings(world, workload)))) return
  if (!(await finished(world, 'topic creation', workload.start()))) return
  const mixed = new MixedWorkload(world, workload)
  if (!options.groups && !(await finished(world, 'mixed topics', mixed.start()))) return
  const hasLibrdkafka = world.traits.replication.hasLibrdkafka && !options.groups && !options.diskCrashes
  const librdkafka = hasLibrdkafka && world.nodes.length >= 3 ? new LibrdkafkaProducer(world, workload) : undefined
  if (librdkafka && !(await finished(world, 'topics of librdkafka', librdkafka.start()))) return
  mixed.startOperators()
  nemesis.start()
  if (!options.groups) scripts.start()
  await world.run(options.minutes * 60_000)
  if (world.violation) return
  workload.stopOperating()
  const stopping = mixed.stop()
  scripts.end()
  nemesis.pause()
  if (world.traits.replication.throttledSide) await outlastThrottle(world, workload, nemesis)
  await until(world, 'recovery', () => {
    nemesis.bootStoppedNodes()
    return findUnhealthy(world)
  })
  if (world.violation) return
  workload.stopProducing()
  librdkafka?.stop()
  if (librdkafka) await until(world, 'librdkafka', () => librdkafka.unfinished())
  await until(world, 'producers', () =>
    workload.producers
      .filter(({ isDone }) => !isDone)
      .map(({ options }) => `${options.topic}-${options.partition} acks=${options.acks}`),
  )
  if (world.violation) return
  if (workload.transactions) await finishTransactions(world, workload.transactions)
  if (world.violation) return
  await until(world, 'groups', () =>
    [workload.groups, workload.classicGroup].flatMap((each) => each?.unsettled() ?? []),
  )
  await finished(
    world,
    'mixed clients',
    stopping.then(() => mixed.verify()),
  )
  await until(world, 'moves', () => findUnfinished(world))
  await finished(world, 'verification', workload.verify(), VERIFIED_WITHIN_MS)
  if (librdkafka && !world.violation) await finished(world, 'records of librdkafka', librdkafka.verify())
}

/** The cluster begins to recover under the lowest throttle. */
async function outlastThrottle(world: World, workload: Workload, nemesis: Nemesis): Promise<void> {
  const client = workload.client('last-throttler')
  let isSet = false
  void setThrottle(world, client, 1).then(
    () => {
      isSet = true
    },
    (error: unknown) => world.fail(error),
  )
  await until(world, 'the last throttle', () => {
    nemesis.bootStoppedNodes()
    return isSet && world.nodes.every(({ state }) => state === 'up') ? [] : ['it is not set, or a node is down']
  })
  await world.run(THROTTLED_MS)
  await until(world, 'followers at the high watermark', () => findKeptOut(world))
  await finished(world, 'the end of the throttle', setThrottle(world, client))
}

async function applySettings(world: World, workload: Workload): Promise<void> {
  const { uncleanForbiddenFor, movesBesideDeadReplicas } = world.traits.settings
  if (!uncleanForbiddenFor && !movesBesideDeadReplicas) return
  const client = workload.client('settings')
  await forbidUncleanElections(world, client)
  // With three brokers, no other topic leaves one to move a replica to.
  const configs = { 'min.insync.replicas': '1' }
  if (uncleanForbiddenFor || world.nodes.length === 3)
    await workload.createTopic(client, { name: FRAGILE, partitions: world.nodes.length, replicationFactor: 2, configs })
}

/** Waits until all transactions have ended. Abandoned transactions end when they time out. */
async function finishTransactions(world: World, transactions: TransactionWorkload): Promise<void> {
  await until(world, 'transactional producers', () => (transactions.isDone ? [] : ['some are running']))
  await until(world, 'transactions', () => findOpenTransactions(world))
}
