import { programsOf } from './apache-kafka.ts'
import { REPLICATED, verify } from './cluster.ts'
import { ClusterClient } from './cluster-client.ts'
import { Ledger } from './ledger.ts'
import { KafkaJsGroup, KafkaJsLoad, KcatLoad, type Load } from './loads.ts'
import { COMBINED, Nodes, SOAK_TIMES } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, total, withNodes } from './outcome.ts'
import { spread, until } from './waiting.ts'

const CONFIG = {
  ...SOAK_TIMES,
  ...REPLICATED,
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'offsets.topic.num.partitions': '6',
  'group.initial.rebalance.delay.ms': '0',
}
/** The clusters to test, each given as the ids of its Apache Kafka nodes. The other nodes run Odradek. */
const MIXES: readonly (readonly number[])[] = [[2], [1, 3]]

/**
 * Runs a cluster of three nodes, some of which run Apache Kafka instead of Odradek. Each node is killed and restarted
 * once under load. No record that was acknowledged to the idempotent producers may be lost or duplicated.
 */
export async function mixedSoak(run: SoakRun): Promise<Outcome> {
  const outcomes: Outcome[] = []
  for (const apache of MIXES) {
    const program = programsOf(apache)
    const start = () => Nodes.start({ random: run.random, roles: COMBINED, config: CONFIG, program })
    const name = `three nodes, of which Apache Kafka runs ${apache.join(' and ')}`
    outcomes.push(await withNodes(run, name, start, (nodes, checks) => killEach(run, nodes, checks)))
  }
  return total(outcomes)
}

async function killEach(run: SoakRun, nodes: Nodes, checks: Checks): Promise<void> {
  const client = new ClusterClient(nodes)
  const { bootstrap } = nodes
  const loads: Load[] = [
    new KafkaJsLoad(bootstrap, new Ledger('kafkajs', 3, true), run.random.fork(), { patient: true }),
  ]
  if (await KcatLoad.isInstalled()) loads.push(new KcatLoad(bootstrap, new Ledger('kcat', 3, true), run.random.fork()))
  for (const { ledger } of loads) await client.createTopic(ledger.topic, ledger.partitions, 3)
  const topics = loads.map(({ ledger }) => ledger.topic)
  const group = new KafkaJsGroup(bootstrap, 'readers', topics)
  for (const load of loads) await load.start()
  await group.start()

  const failoverMs: number[] = []
  for (const node of nodes.all) {
    await client.waitForIsr(topics)
    await node.kill()
    const killedMs = performance.now()
    await until(
      60_000,
      `partitions of node ${node.id} got no other leader`,
      () => client.partitions(topics),
      (all) => all.every(({ leader }) => leader >= 0 && leader !== node.id),
    )
    failoverMs.push(performance.now() - killedMs)
    await node.start()
  }
  await client.waitForIsr(null)
  for (const load of loads) await load.stop()

  say(`killed each node once; time to new leaders: ${spread(failoverMs)}`)
  for (const { ledger, errors } of loads) {
    say(`${ledger.topic}: ${ledger.acknowledged} records acknowledged`)
    checks.check(`${ledger.topic}: the application saw no error`, errors.length === 0, () => errors.join('; '))
    await verify(client, ledger, checks)
  }
  const stored = loads.reduce((sum, { ledger }) => sum + ledger.stored, 0)
  await checks.run('a consumer group read every record', async () => {
    const ask = async () => group.seen.size
    await until(90_000, `the consumer group did not read all ${stored} records`, ask, (size) => size === stored)
  })
  await group.stop()
  await client.close()
}
