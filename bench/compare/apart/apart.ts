import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { freePorts } from '../../../test/soak/nodes.ts'
import { withBoth } from '../../both-brokers.ts'
import type { Settings } from '../../main.ts'
import { median } from '../../numbers.ts'
import { type Contender, type Figures, inTurns } from '../contender.ts'
import { type Summary, summarize, tableRows } from '../summary.ts'
import { CONFIG } from '../testbed.ts'
import { type Clients, committers, producers, type Step, shareConsumers, transactionalProducers } from './clients.ts'
import { Cluster } from './cluster.ts'
import { startDelayingProxy } from './delaying-proxy.ts'

/** The network delay in each direction between two brokers. Clients and controllers are not delayed. */
const DELAY_MS = 20
const NODES = 3
const LOWEST_RATIO = 0.9
const RATE = 'a second'

const ROWS: Readonly<Record<string, Clients>> = {
  'Produce with acks=all, 20 producers': producers(20),
  'Offset commits, 150 consumers': committers(150),
  'Transactions with offsets, 20 producers': transactionalProducers(20, 'by brokers'),
  'Transactions with offsets, 150 producers': transactionalProducers(150, 'by brokers'),
  'Transactions with AddOffsetsToTxn, 150 producers': transactionalProducers(150, 'by clients'),
  'Share acknowledgements, 50 consumers of a group': shareConsumers(1, 50),
  'Share acknowledgements, 50 groups': shareConsumers(50, 1),
}

const REPLICATED = Object.fromEntries(
  ['offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic'].flatMap((topic) => [
    [`${topic}.replication.factor`, String(NODES)],
    [`${topic}.num.partitions`, String(NODES)],
  ]),
)

/**
 * Compares Odradek with Apache Kafka on clusters with a long network delay between brokers, so that throughput depends
 * on the number of round trips. Sets the exit code to 1 if Odradek's throughput is too far below Apache Kafka's, or if
 * a request to Odradek failed.
 */
export async function apart(settings: Settings): Promise<object> {
  const parts = settings.workloads
  const rows = Object.entries(ROWS).filter(([name]) => parts.length === 0 || parts.some((part) => name.includes(part)))
  if (rows.length === 0) throw new Error(`no row has one of these in its name: ${Object.keys(ROWS).join('; ')}`)
  const ports = await freePorts(new SeededRandom(Date.now()), 2 * NODES)
  const proxies = await Promise.all(ports.map((port) => startDelayingProxy(port, DELAY_MS)))
  let next = 0
  const configOf = (listeners: string) => {
    const at = next++
    return {
      listeners: `${listeners},BROKERS://127.0.0.1:${ports[at]}`,
      'advertised.listeners': `${listeners},BROKERS://127.0.0.1:${proxies[at]!.port}`,
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,BROKERS:PLAINTEXT',
      'inter.broker.listener.name': 'BROKERS',
    }
  }
  try {
    return await withBoth({ count: NODES, config: { ...CONFIG, ...REPLICATED }, configOf }, async (both) => {
      const summaries: Record<string, Summary> = {}
      for (const [name, clients] of rows) summaries[name] = report(name, await measureRow(both, clients, settings))
      return summaries
    })
  } finally {
    for (const proxy of proxies) proxy.close()
  }
}

function report(name: string, rounds: readonly (readonly Figures[])[]): Summary {
  const { failed, ...others } = summarize(rounds)
  // The counts of failed requests are shown without a ratio. Usually no request fails on either Odradek or Apache
  // Kafka, so the ratio would be 0/0.
  const summary = { ...others, 'failed requests': [...failed!.slice(0, 2), ''] }
  process.stderr.write(`${tableRows(name, summary).join('\n')}\n`)
  const ratio = median(rounds.map(([ours, theirs]) => ours![RATE]! / theirs![RATE]!))
  if (ratio < LOWEST_RATIO || rounds.some(([ours]) => ours!.failed! > 0)) process.exitCode = 1
  return summary
}

async function measureRow(both: readonly Contender[], clients: Clients, { rounds, seconds }: Settings) {
  const clusters = both.map(({ bootstrap }) => new Cluster(bootstrap))
  try {
    const runs = await Promise.all(clusters.map(async (cluster) => ({ cluster, steps: await clients(cluster) })))
    const measure = ({ cluster, steps }: (typeof runs)[number]) => runFor(seconds, cluster, steps)
    // The first round is discarded. It warms up the brokers, and it includes the time that coordinators need to load
    // their state.
    return (await inTurns(runs, 1 + rounds, measure)).slice(1)
  } finally {
    for (const cluster of clusters) cluster.close()
  }
}

/**
 * Runs the clients in parallel for `seconds`. `steps` has one function per client, and each function is called in a
 * loop. The last call may finish after the deadline, so each client's rate is computed from how long that client
 * actually ran.
 */
async function runFor(seconds: number, cluster: Cluster, steps: readonly Step[]): Promise<Figures> {
  cluster.failures = 0
  const startMs = performance.now()
  let slowestMs = 0
  const rates = await Promise.all(
    steps.map(async (step) => {
      let count = 0
      for (let nowMs = startMs; nowMs - startMs < seconds * 1000; nowMs = performance.now()) {
        await step()
        count++
        slowestMs = Math.max(slowestMs, performance.now() - nowMs)
      }
      return (1000 * count) / (performance.now() - startMs)
    }),
  )
  return { [RATE]: rates.reduce((sum, rate) => sum + rate), 'slowest ms': slowestMs, failed: cluster.failures }
}
