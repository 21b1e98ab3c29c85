import { REPLICATED, verify } from './cluster.ts'
import { ClusterClient } from './cluster-client.ts'
import { Ledger } from './ledger.ts'
import { KafkaJsGroup, KafkaJsLoad } from './loads.ts'
import { COMBINED, Nodes } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, withNodes } from './outcome.ts'
import { spread, until } from './waiting.ts'

const PARTITIONS = 6

/** Restarts all nodes one after the other under load. Applications that use kafkajs must not see any error. */
export function rollingSoak(run: SoakRun): Promise<Outcome> {
  // The cluster keeps the default timeouts. Shorter timeouts only help to detect a killed broker sooner, and this test
  // stops every broker cleanly.
  const start = () => Nodes.start({ random: run.random, roles: COMBINED, config: REPLICATED })
  return withNodes(run, 'rolling restarts', start, (nodes, checks) =>
    underLoad(run, nodes, checks, (client) => roll(run, nodes, client)),
  )
}

async function roll(run: SoakRun, nodes: Nodes, client: ClusterClient): Promise<void> {
  const stopMs: number[] = []
  const endMs = performance.now() + run.minutes * 60_000
  let rounds = 0
  do {
    for (const node of nodes.all) {
      const askedMs = performance.now()
      await node.stop()
      stopMs.push(performance.now() - askedMs)
      await node.start()
      await client.waitForIsr(null)
    }
    rounds++
  } while (performance.now() < endMs)
  say(`restarted all three nodes ${rounds} times; time to stop a node: ${spread(stopMs)}`)
}

/** Runs `restart` while kafkajs writes and reads, and checks that it has seen no error and lost no record. */
export async function underLoad(
  run: SoakRun,
  nodes: Nodes,
  checks: Checks,
  restart: (client: ClusterClient) => Promise<void>,
  { toleratedConsumerError, pauseMs }: { toleratedConsumerError?: RegExp; pauseMs?: number } = {},
): Promise<void> {
  const client = new ClusterClient(nodes)
  const ledgers = [new Ledger('plain', PARTITIONS, false), new Ledger('idempotent', PARTITIONS, true)]
  const loads = ledgers.map(
    (ledger) => new KafkaJsLoad(nodes.bootstrap, ledger, run.random.fork(), { access: nodes.access, pauseMs }),
  )
  const topics = ledgers.map(({ topic }) => topic)
  for (const topic of topics) await client.createTopic(topic, PARTITIONS, 3)
  const group = new KafkaJsGroup(nodes.bootstrap, 'readers', topics, { access: nodes.access })
  for (const load of loads) await load.start()
  await group.start()
  await until(
    30_000,
    'the consumer group read nothing',
    async () => group.seen.size,
    (size) => size > 0,
  )
  await client.waitForIsr(null)

  await restart(client)

  for (const load of loads) await load.stop()
  for (const { ledger, errors } of loads) {
    say(`${ledger.topic}: ${ledger.acknowledged} records acknowledged`)
    checks.check(`${ledger.topic}: producers saw no error`, errors.length === 0, () => errors.slice(0, 5).join('; '))
  }
  for (const ledger of ledgers) await verify(client, ledger, checks)
  const stored = ledgers.reduce((sum, { stored }) => sum + stored, 0)
  await checks.run('the consumer group read every record', async () => {
    const ask = async () => group.seen.size
    await until(60_000, `the consumer group did not read all ${stored} records`, ask, (size) => size === stored)
  })
  const errors = group.errors.filter((error) => !toleratedConsumerError?.test(error))
  if (errors.length < group.errors.length) say(`tolerated errors of consumers: ${group.errors.length - errors.length}`)
  checks.check('consumers saw no error', errors.length === 0, () => errors.join('; '))
  await group.stop()
  await client.close()
}
