import { verify } from '../cluster.ts'
import { ClusterClient } from '../cluster-client.ts'
import { Ledger } from '../ledger.ts'
import { KafkaJsGroup, KafkaJsLoad } from '../loads.ts'
import { inNamespaces } from '../namespaces.ts'
import type { Nodes } from '../nodes.ts'
import { type Checks, chosen, type Outcome, type SoakRun, say, total, withNodes } from '../outcome.ts'
import { Probe } from '../probe.ts'
import { until } from '../waiting.ts'
import { CASES } from './cases.ts'
import { Site } from './site.ts'
import { swappedNames } from './swapped.ts'

const PARTITIONS = 3
const PROTOCOLS = ['plain', 'tls']

/** Runs clusters whose nodes know each other by name through faults of DNS and of the network, under acks=all writes. */
export function namesSoak(run: SoakRun, words: readonly string[]): Promise<Outcome> {
  const protocols = chosen(
    PROTOCOLS,
    words.filter((word) => PROTOCOLS.includes(word)),
  )
  const names = chosen(
    [...Object.keys(CASES), 'swapped'],
    words.filter((word) => !PROTOCOLS.includes(word)),
  )
  return inNamespaces(run, async (namespaces) => {
    const site = new Site(namespaces)
    const outcomes: Outcome[] = []
    await site.open()
    for (const protocol of protocols)
      for (const name of names.filter((name) => name in CASES)) {
        const start = () => site.start(run.random, protocol === 'tls')
        outcomes.push(
          await withNodes(run, `${name}, ${protocol}`, start, (...args) => runCase(run, site, name, ...args)),
        )
      }
    if (names.includes('swapped')) outcomes.push(await swappedNames(run, site.hosts))
    site.close()
    return total(outcomes)
  })
}

async function runCase(run: SoakRun, site: Site, name: string, nodes: Nodes, checks: Checks): Promise<void> {
  const [client, ofProbe] = [new ClusterClient(nodes), new ClusterClient(nodes)]
  const probe = new Probe(ofProbe, new Ledger('probe', PARTITIONS, true))
  const pace = { patient: true, pauseMs: 400 }
  const load = new KafkaJsLoad(nodes.bootstrap, new Ledger('kafkajs', PARTITIONS, true), run.random.fork(), pace)
  const group = new KafkaJsGroup(nodes.bootstrap, 'readers', ['probe'])
  for (const { ledger } of [probe, load]) await client.createTopic(ledger.topic, PARTITIONS, 3)
  probe.start()
  try {
    await Promise.all([load.start(), group.start(), probe.allWritten()])
    const controller = nodes.node((await client.controller()).leader)
    const other = nodes.all.find((node) => node !== controller)!
    const sinceMs = performance.now()
    const victim = await CASES[name]!({ site, nodes, client, probe, controller, other })
    await checks.run('all partitions take writes while the fault lasts', () => probe.allWritten())
    say(`longest wait for a write: ${probe.longestWaitMs(sinceMs)} ms`)
    await checks.run('a producer and a consumer of kafkajs go on while it lasts', async () => {
      const { acknowledged } = await probe.stop().then(() => probe.ledger)
      await load.stop()
      await until(
        90_000,
        'the group did not read all',
        async () => group.seen.size,
        (seen) => seen >= acknowledged,
      )
    })
    const fenced = nodes.fenced.filter((id) => id !== victim?.id)
    checks.check('no healthy broker is fenced', fenced.length === 0, () => `${fenced}`)
    await group.stop()
    site.heal()
    if (victim?.isRunning) await checks.run('the node is in sync afterwards', () => client.waitForIsr(null))
    for (const { ledger } of [probe, load]) await verify(client, ledger, checks)
  } finally {
    await probe.stop()
    await Promise.all([client.close(), ofProbe.close()])
  }
}
