import { REPLICATED, verify } from './cluster.ts'
import { ClusterClient } from './cluster-client.ts'
import { inEachLayout } from './each-layout.ts'
import { Ledger } from './ledger.ts'
import { KafkaJsLoad, KcatLoad, type Load } from './loads.ts'
import type { Nodes } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say } from './outcome.ts'
import { Probe } from './probe.ts'
import { sleep, spread, until } from './waiting.ts'

const PARTITIONS = 3
/**
 * The maximum length of the random pause before the next node is killed. The pause begins once all replicas are in
 * sync.
 */
const PAUSE_MS = 300

/**
 * Kills the leader of a partition `count` times while clients write with acks=all, in a cluster with default timeouts.
 * Reports how long it takes until all partitions accept writes again, and until the restarted node is ready.
 */
export function failoverSoak(run: SoakRun, count: number): Promise<Outcome> {
  return inEachLayout(run, REPLICATED, (nodes, checks) => killLeaders(run, nodes, checks, count))
}

async function killLeaders({ random }: SoakRun, nodes: Nodes, checks: Checks, count: number): Promise<void> {
  const client = new ClusterClient(nodes)
  const probe = new Probe(client, new Ledger('probe', PARTITIONS, false))
  const loads: Load[] = [
    new KafkaJsLoad(nodes.bootstrap, new Ledger('kafkajs', PARTITIONS, true), random.fork(), { patient: true }),
  ]
  if (await KcatLoad.isInstalled())
    loads.push(new KcatLoad(nodes.bootstrap, new Ledger('kcat', PARTITIONS, true), random.fork()))
  const ledgers = [probe, ...loads].map(({ ledger }) => ledger)
  for (const { topic } of ledgers) await client.createTopic(topic, PARTITIONS, 3)
  for (const load of [probe, ...loads]) await load.start()

  const kills: Kill[] = []
  while (kills.length < count) {
    await sleep(random.below(PAUSE_MS))
    const { leader } = await client.partition(probe.ledger.topic, random.below(PARTITIONS))
    kills.push(await killAndRestart(leader, nodes, client, probe))
  }
  const outages = (of: readonly Kill[]) => spread(of.map(({ outageMs }) => outageMs))
  say(`from a kill until all partitions accept writes: ${outages(kills)}`)
  say(`  of these, if the node was also the active controller: ${outages(kills.filter((kill) => kill.wasController))}`)
  say(`from a restart until the node is ready: ${spread(kills.map(({ restartMs }) => restartMs))}`)

  for (const load of [probe, ...loads]) await load.stop()
  for (const ledger of ledgers) {
    say(`${ledger.topic}: ${ledger.acknowledged} records acknowledged`)
    await verify(client, ledger, checks)
  }
  await client.close()
}

interface Kill {
  readonly wasController: boolean
  readonly outageMs: number
  readonly restartMs: number
}

async function killAndRestart(id: number, nodes: Nodes, client: ClusterClient, probe: Probe): Promise<Kill> {
  const wasController = (await client.controller()).leader === id
  const killedMs = performance.now()
  await nodes.node(id).kill()
  const ofPartition = (_: unknown, index: number) => probe.unavailableMs(index, killedMs) ?? Number.POSITIVE_INFINITY
  const longest = async () => Math.max(...Array.from({ length: PARTITIONS }, ofPartition))
  const outageMs = await until(30_000, 'not all partitions accepted writes', longest, Number.isFinite)
  const startedMs = performance.now()
  await nodes.node(id).start()
  const restartMs = performance.now() - startedMs
  await client.waitForIsr(null)
  return { wasController, outageMs, restartMs }
}
