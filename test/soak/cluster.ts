import { ClusterClient } from './cluster-client.ts'
import { inEachLayout } from './each-layout.ts'
import { Ledger } from './ledger.ts'
import { KafkaJsGroup, KafkaJsLoad, KcatLoad, type Load } from './loads.ts'
import { type Nodes, SOAK_TIMES } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say } from './outcome.ts'
import { Probe } from './probe.ts'
import { Tail } from './tail.ts'
import { sleep, spread, until } from './waiting.ts'

/** Settings that let a three-broker cluster tolerate the loss of one broker. */
export const REPLICATED = {
  'min.insync.replicas': '2',
  'default.replication.factor': '3',
  'offsets.topic.replication.factor': '3',
}
// The segments are small, so that a restarted broker has several segments to recover.
const CONFIG = { ...SOAK_TIMES, ...REPLICATED, 'log.segment.bytes': String(1 << 20) }
const PROBE = { topic: 'probe', partitions: 6 }
/** Once all replicas are in sync, the test waits a random time of up to this long before it kills the next node. */
const PAUSE_MS = 2000
/** Longest time until a killed node is restarted. */
const DOWN_MS = 7000

/**
 * Kills a node of a three-broker cluster with SIGKILL every few seconds, while three kinds of clients write with
 * acks=all and min.insync.replicas=2. At the end, all nodes are killed and restarted at once. No acknowledged record
 * may be lost, and no record of an idempotent producer may be duplicated. The test also reports how long partitions
 * were unavailable.
 */
export function clusterSoak(run: SoakRun): Promise<Outcome> {
  return inEachLayout(run, CONFIG, (nodes, checks) => killAround(run, nodes, checks, run.minutes / run.layouts.length))
}

async function killAround(run: SoakRun, nodes: Nodes, checks: Checks, minutes: number): Promise<void> {
  const client = new ClusterClient(nodes)
  const { bootstrap } = nodes
  const loads: Load[] = [
    new KafkaJsLoad(bootstrap, new Ledger('kafkajs-idempotent', 3, true), run.random.fork(), { patient: true }),
    new KafkaJsLoad(bootstrap, new Ledger('kafkajs-plain', 3, false), run.random.fork()),
  ]
  if (await KcatLoad.isInstalled()) loads.push(new KcatLoad(bootstrap, new Ledger('kcat', 2, true), run.random.fork()))
  else say('skipped: kcat is not installed')
  const probe = new Probe(client, new Ledger(PROBE.topic, PROBE.partitions, false))
  const ledgers = [...loads.map(({ ledger }) => ledger), probe.ledger]
  for (const { topic, partitions } of ledgers) await client.createTopic(topic, partitions, 3)
  const tail = new Tail(client, ledgers[0]!.topic, ledgers[0]!.partitions)
  const group = new KafkaJsGroup(bootstrap, 'readers', [tail.topic])
  for (const load of loads) await load.start()
  await group.start()
  probe.start()
  tail.start()

  const kills = await killUntil(performance.now() + minutes * 60_000, run, nodes, client)
  await client.waitForIsr(null)
  group.expectFullStop()
  await Promise.all(nodes.all.map((node) => node.kill()))
  await Promise.all(nodes.all.map((node) => node.start()))
  await client.waitForIsr(null)
  for (const load of loads) await load.stop()
  await probe.stop()
  await tail.stop()
  report(kills, probe, loads)
  for (const ledger of ledgers) await verify(client, ledger, checks)
  await checks.run(`records of ${tail.topic} that consumers have read still exist`, async () => {
    for (const [index] of tail.seen.entries()) tail.verify(index, await client.readAll(tail.topic, index))
  })
  const [{ stored }] = ledgers as [Ledger]
  await checks.run('a consumer group read every record', async () => {
    const ask = async () => group.seen.size
    await until(90_000, `the consumer group did not read all ${stored} records`, ask, (size) => size === stored)
  })
  for (const { ledger, errors } of loads.filter(({ ledger }) => ledger.exact)) {
    checks.check(`${ledger.topic}: the application saw no error`, errors.length === 0, () => errors.join('; '))
  }
  await group.stop()
  await client.close()
}

interface Kill {
  readonly atMs: number
  readonly node: number
  readonly wasController: boolean
  /** The partitions that the killed node was leading, in the topic that the test uses to measure availability. */
  readonly led: readonly number[]
  readonly followed: readonly number[]
}

async function killUntil(endMs: number, run: SoakRun, nodes: Nodes, client: ClusterClient): Promise<Kill[]> {
  const { random } = run
  const kills: Kill[] = []
  let reportedMs = performance.now()
  while (performance.now() < endMs) {
    await client.waitForIsr(null)
    await sleep(random.below(PAUSE_MS))
    const victim = nodes.all[random.below(nodes.all.length)]!
    const partitions = await client.partitions([PROBE.topic])
    const controller = await client.controller().catch(() => undefined)
    const atMs = performance.now()
    const killed = victim.kill()
    const led = partitions.filter(({ leader }) => leader === victim.id).map(({ index }) => index)
    const followed = partitions.filter(({ leader, isr }) => leader !== victim.id && isr.includes(victim.id))
    const wasController = controller?.leader === victim.id
    kills.push({ atMs, node: victim.id, wasController, led, followed: followed.map(({ index }) => index) })
    await killed
    await sleep(random.below(DOWN_MS))
    await victim.start()
    if (performance.now() - reportedMs < 60_000) continue
    reportedMs = performance.now()
    say(`${kills.length} kills so far`)
  }
  return kills
}

function report(kills: readonly Kill[], probe: Probe, loads: readonly Load[]): void {
  const times = (indexes: (kill: Kill) => readonly number[]) =>
    kills.flatMap((kill) => indexes(kill).flatMap((index) => probe.unavailableMs(index, kill.atMs) ?? []))
  const brokers = kills.filter(({ led, followed }) => led.length + followed.length > 0).length
  say(
    `killed ${kills.length} nodes, ${brokers} of them with replicas; broker.session.timeout.ms is ${CONFIG['broker.session.timeout.ms']}`,
  )
  say(`unavailable for acks=all after a kill, partitions led by the killed node: ${spread(times(({ led }) => led))}`)
  say(
    `  of these, if it was also the active controller: ${spread(times((kill) => (kill.wasController ? kill.led : [])))}`,
  )
  say(`  partitions of which it was a follower: ${spread(times(({ followed }) => followed))}`)
  say(`latency of the probe's requests: ${spread(probe.latenciesMs)}`)
  for (const { ledger, errors } of [...loads, { ledger: probe.ledger, errors: [] }])
    say(`${ledger.topic}: ${ledger.acknowledged} records acknowledged, ${ledger.sent} sent, ${errors.length} errors`)
}

/**
 * Reads the ledger's whole topic from the current leaders, and compares the records with the ledger. The ledger knows
 * which records the producer has sent, and which of those records the brokers have acknowledged.
 */
export async function verify(client: ClusterClient, ledger: Ledger, checks: Checks): Promise<void> {
  const { topic, partitions, exact } = ledger
  await checks.run(
    `${topic}: no acknowledged record is lost${exact ? ' or duplicated' : ''}, all are in order`,
    async () => {
      for (let index = 0; index < partitions; index++) ledger.verify(index, await client.readAll(topic, index))
    },
  )
  if (ledger.duplicates > 0) say(`${topic}: ${ledger.duplicates} duplicates, which are allowed without idempotence`)
}
