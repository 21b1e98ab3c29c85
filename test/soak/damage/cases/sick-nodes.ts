import { ErrorCode } from '../../../../protocol/errors.ts'
import { say } from '../../outcome.ts'
import { sleep, until } from '../../waiting.ts'
import { type DamageCase, type DamagedCluster, WITHIN_MS } from '../damaged-cluster.ts'
import { delayCalls, dropPackets } from '../machine.ts'
import { checkFinding, checkHealth, checkMetric } from '../reports.ts'

const SYNCS = ['fsync', 'fdatasync']
const WRITES = ['pwrite64', 'pwritev']
const TIMED_PARTITIONS = 3
const WINDOW_MS = 4000

/** The namespace has no other programs, so this port is free. */
const interBrokerPort = (clientPort: number): number => clientPort - 10_000

function withInterBrokerListener(listeners: string): Record<string, string> {
  const clientPort = /PLAINTEXT:[^,]*:(\d+)/.exec(listeners)?.[1]
  if (clientPort === undefined) return {}
  return {
    listeners: `${listeners},BROKERS://127.0.0.1:${interBrokerPort(Number(clientPort))}`,
    'inter.broker.listener.name': 'BROKERS',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,BROKERS:PLAINTEXT',
  }
}

async function checkReturn({ checks, client, isApacheKafka }: DamagedCluster): Promise<void> {
  if (isApacheKafka) return
  await checks.run('broker 1 gets its partition back', async () => {
    await until(
      WITHIN_MS,
      'it did not',
      () => client.partition('orders'),
      ({ leader }) => leader === 1,
      500,
    )
  })
}

async function cutLeader(cluster: DamagedCluster): Promise<void> {
  const leader = cluster.nodes.node(1)
  await cluster.fill('orders', 100)
  cluster.faultBegins()
  const heal = dropPackets(interBrokerPort(leader.address.port))
  try {
    const cutMs = performance.now()
    await cluster.write('orders', 1)
    const seconds = (performance.now() - cutMs) / 1000
    cluster.checks.check(`writes resume within 15 s: after ${seconds.toFixed(1)} s`, seconds <= 15)
    await checkMetric(cluster, leader, 'odradek_broker_stepped_back')
    await checkFinding(cluster, 'stepped-back')
  } finally {
    heal()
  }
  await checkReturn(cluster)
}

/** Writes to each partition in turn, and returns the median time of the slowest one. A failed write counts as endless. */
async function medianWriteMs({ client }: DamagedCluster): Promise<number> {
  const times = Array.from({ length: TIMED_PARTITIONS }, (): number[] => [])
  for (const endMs = performance.now() + WINDOW_MS; performance.now() < endMs; await sleep(20)) {
    for (const { index, leader } of await client.partitions(['timed'], 2)) {
      const sentMs = performance.now()
      const answer = await client.produce(leader, 'timed', index, ['x'], { timeoutMs: 3000 }).catch(() => undefined)
      times[index]!.push(answer?.errorCode === ErrorCode.NONE ? performance.now() - sentMs : Number.POSITIVE_INFINITY)
    }
  }
  return Math.max(...times.map((all) => all.sort((one, other) => one - other)[all.length >> 1]!))
}

async function slowDisk(cluster: DamagedCluster): Promise<void> {
  const { nodes, client, checks, isApacheKafka } = cluster
  await cluster.fill('orders', 100)
  await client.createTopic('timed', TIMED_PARTITIONS, 3)
  cluster.faultBegins()
  // The first window only warms the nodes up.
  await medianWriteMs(cluster)
  const normalMs = await medianWriteMs(cluster)
  const heal = await delayCalls(nodes.node(1), [...SYNCS, ...WRITES, ...(isApacheKafka ? ['write'] : [])], 400)
  try {
    const startMs = performance.now()
    let [medianMs, afterMs] = [Number.POSITIVE_INFINITY, 0]
    while (medianMs > 2 * normalMs && afterMs < 60_000) {
      medianMs = await medianWriteMs(cluster)
      afterMs = performance.now() - startMs
    }
    const median = Number.isFinite(medianMs) ? medianMs.toFixed(1) : 'over 3000'
    const figures = `${Math.round(afterMs / 1000)} s later, writes took ${median} ms (before: ${normalMs.toFixed(1)})`
    cluster.remarks.push(figures)
    checks.check(`writes are back within twice their time in a minute: ${figures}`, afterMs < 60_000)
    await checkFinding(cluster, 'stepped-back')
  } finally {
    await heal()
  }
  await checkReturn(cluster)
}

async function stuckSyncs(cluster: DamagedCluster): Promise<void> {
  const { nodes, client } = cluster
  const stuck = nodes.node(1)
  const { epoch } = await client.controller()
  await cluster.fill('orders', 100)
  cluster.faultBegins()
  const heal = await delayCalls(stuck, SYNCS, 2 * WITHIN_MS)
  try {
    client.avoided.add(stuck.id)
    await until(
      WITHIN_MS,
      'no other broker led',
      () => client.partition('orders'),
      ({ leader }) => leader > 1,
      500,
    )
    await cluster.write('orders', 10)
    // A voter syncs its election state on the event loop. After an election it is silent, and its session ends.
    if ((await client.controller()).epoch === epoch) {
      await checkHealth(cluster, stuck, 503, 'is stuck')
      await checkFinding(cluster, 'stepped-back')
    } else say('the quorum has had an election, so the node may hang in a sync')
  } finally {
    client.avoided.clear()
    await heal()
  }
}

/** These cases use the default timeouts. */
const COMMON = { config: { 'broker.heartbeat.interval.ms': '2000' }, needsRoot: true }

export const SICK_NODE_CASES: readonly DamageCase[] = [
  {
    ...COMMON,
    name: 'cut-leader',
    about: "packets to the leader's inter-broker port are dropped",
    configOf: withInterBrokerListener,
    compared: true,
    run: cutLeader,
  },
  {
    ...COMMON,
    name: 'slow-disk',
    about: 'each write and sync of one node takes 400 ms',
    compared: true,
    run: slowDisk,
  },
  { ...COMMON, name: 'stuck-syncs', about: 'the syncs of one node hang', run: stuckSyncs },
]
