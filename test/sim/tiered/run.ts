import { addNodes } from '../cluster.ts'
import { Clients } from '../disk-damage/clients.ts'
import { CommitChecker } from '../disk-damage/commit-checker.ts'
import { PLAIN_TOPIC } from '../disk-damage/plan.ts'
import { forbidAlarms } from '../false-alarms.ts'
import { isFullyReplicated } from '../fully-replicated.ts'
import type { History } from '../history.ts'
import { finished, finishedWithStalls, until } from '../phases.ts'
import { findUnhealthy } from '../progress.ts'
import { findOpenTransactions } from '../transactions/open-transactions.ts'
import { Workload } from '../workload.ts'
import type { World } from '../world.ts'
import { FLIPPED, INCIDENTS, partitionIn, type Scene } from './incidents.ts'
import { runLosses } from './losses.ts'
import { planTiered } from './plan.ts'
import { StoreChecker } from './store-checker.ts'
import { STORE_FAULTS } from './store-faults.ts'

const WARM_UP_MS = 1500

/**
 * Tests this promise: whatever the store and the leaders do, each retained record stays readable, and in the end the
 * store has the closed segments and nothing else of this cluster.
 */
export async function runTiered(world: World, minutes: number): Promise<History> {
  const { random, time } = world
  if (random.below(2) === 0) return runLosses(world)
  const plan = planTiered(world)
  addNodes(world, plan)
  const commits = new CommitChecker(world, { hasHappened: false, excuses: () => false })
  const checker = new StoreChecker(world, commits, plan.isTrimmed)
  world.checkers.push(commits, checker)
  forbidAlarms(world, () => !world.counts[FLIPPED])
  const clients = new Clients(world, plan, commits)
  const admin = new Workload(world, []).client('operator')
  await recover(world)
  await finished(
    world,
    'topic creation',
    clients.start((error) => world.fail(error)),
  )
  await world.run(WARM_UP_MS)
  const endMs = time.monotonicMs() + minutes * 60_000
  while (world.violation === undefined && time.monotonicMs() < endMs)
    await incident({ world, random, plan, admin, checker })
  await finished(world, 'last writes', clients.stop())
  await until(world, 'transactions', () => findOpenTransactions(world))
  await finished(world, 'purge', purgeUnknownTopics(world))
  await until(world, 'tiering', () => findUnsettled(world, checker))
  if (world.violation === undefined) await finished(world, 'verification', clients.verify())
  return clients.history
}

async function incident(stage: Omit<Scene, 'leader' | 'follower'>): Promise<void> {
  const { world, random } = stage
  const leader = world.nodes.find(({ id }) => id === partitionIn(world, PLAIN_TOPIC)!.leader) ?? world.nodes[0]!
  const follower = random.pick(world.nodes.filter((node) => node !== leader))
  const [fault, faultsOf] = random.pick(Object.entries(STORE_FAULTS))
  const [name, happen] = random.pick(Object.entries(INCIDENTS))
  world.count(`store: ${fault}`)
  world.count(`incident: ${name}`)
  world.trace.note('nemesis', `incident: ${name}`, { store: fault })
  world.bucket.faults = faultsOf(random.fork(), leader.host)
  await world.run(random.below(700))
  await finishedWithStalls(world, name, happen({ ...stage, leader, follower }))
  for (const node of world.nodes) node.boot()
  await world.run(random.below(500))
  await recover(world)
}

/** Brokers that were down during the deletion of a topic leave its objects to the operator. */
async function purgeUnknownTopics(world: World): Promise<void> {
  const ask = (topicId?: string) => world.nodes[0]!.components?.broker?.tiering?.ask({ kind: 'purge', topicId })
  for (let unknown = (await ask())?.unknown; unknown?.length !== 0; await world.sleep(100))
    unknown = (await ask(unknown?.[0]?.topicId))?.unknown
}

async function recover(world: World): Promise<void> {
  world.bucket.faults = STORE_FAULTS.healthy(world.random.fork())
  await until(world, 'recovery', () => {
    for (const node of world.nodes) node.boot()
    return [...findUnhealthy(world), ...(isFullyReplicated(world) ? [] : ['replicas lag'])]
  })
  for (const node of world.nodes) node.crashBefore = undefined
}

function findUnsettled(world: World, checker: StoreChecker): string[] {
  const unhealthy = findUnhealthy(world)
  if (unhealthy.length > 0) return unhealthy
  return world.nodes.flatMap(({ host, components }) => {
    const { log, isLeader } = components!.broker!.replicas.partition(PLAIN_TOPIC, 0)!
    if (!isLeader) return []
    const laterBytes = log.sizeBytes - log.segments[0]!.sizeBytes
    const isOffloaded = laterBytes <= log.config['local.retention.bytes']
    return [...checker.orphans(log.logStartOffset), ...(isOffloaded ? [] : [`${host} exceeds its local retention`])]
  })
}
