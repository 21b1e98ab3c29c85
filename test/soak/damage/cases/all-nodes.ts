import { cpSync, renameSync } from 'node:fs'
import type { Finding } from '../../../../src/tools/findings/finding.ts'
import { run } from '../../../node/broker-process.ts'
import { sleep, until } from '../../waiting.ts'
import { type DamageCase, type DamagedCluster, WITHIN_MS } from '../damaged-cluster.ts'
import { dataDir, remove } from '../files.ts'

const TOPICS = ['orders', 'invoices']
/** Long enough for the metadata log to grow. */
const BETWEEN_COPIES_MS = 1500
const LATE_MS = 3000

/** All nodes die, and broker 3 returns only when `resolve` has made the others take writes. */
async function oneStaysAway(cluster: DamagedCluster, resolve: () => Promise<void>): Promise<void> {
  const { nodes, client } = cluster
  for (const topic of TOPICS) await cluster.fill(topic, 300)
  await client.waitForIsr(null)
  cluster.faultBegins()
  await cluster.kill(nodes.all)
  cluster.launch(nodes.all.filter(({ id }) => id !== 3))
  await cluster.ready()
  await resolve()
  for (const topic of TOPICS) await cluster.write(topic, 10)
  cluster.launch([nodes.node(3)])
}

/** Both brokers get the same election. Apache Kafka has no finding for it, so there it follows the loss of the leaders. */
async function followDoctor(cluster: DamagedCluster): Promise<void> {
  const { nodes, client, isApacheKafka } = cluster
  const bootstrap = ['-b', nodes.bootstrap[0]!]
  const partitions = () => Promise.all(TOPICS.map((topic) => client.partition(topic)))
  if (isApacheKafka)
    await until(WITHIN_MS, 'broker 3 still led', partitions, (all) => all.every(({ leader }) => leader !== 3))
  else await checkAdvice(cluster, bootstrap)
  const { code } = await run(['elect', '--unclean', '--all', ...bootstrap])
  if (code !== 0) cluster.remarks.push('the election has reported an error')
}

async function checkAdvice({ checks }: DamagedCluster, bootstrap: readonly string[]): Promise<void> {
  const errors = async () => {
    const { findings } = JSON.parse((await run(['doctor', '--json', ...bootstrap])).stdout) as { findings: Finding[] }
    return findings.filter(({ severity }) => severity === 'error')
  }
  const isWaiting = ({ kind }: Finding) => kind === 'partition-waiting'
  const found = await until(WITHIN_MS, 'doctor found no wait', errors, (all) => all.some(isWaiting), 1000)
  const isOne = found.length === 1 && found[0]!.advice.endsWith(`odradek elect --unclean --all ${bootstrap.join(' ')}`)
  checks.check('doctor has one error with one command', isOne, () => JSON.stringify(found))
}

/** Copies the nodes one after the other while they run, restores all copies, and starts the newest voter last. */
async function restoreSnapshots(cluster: DamagedCluster): Promise<void> {
  const { all } = cluster.nodes
  await cluster.fill('orders', 0)
  for (const node of all) {
    if (node.isBroker) await cluster.write('orders', 300)
    await sleep(BETWEEN_COPIES_MS)
    node.pause()
    cpSync(dataDir(node), `${dataDir(node)}.copy`, { recursive: true, filter: (path) => !path.endsWith('.sock') })
    node.resume()
  }
  await cluster.kill(all)
  for (const node of all) {
    remove(dataDir(node))
    renameSync(`${dataDir(node)}.copy`, dataDir(node))
  }
  cluster.faultBegins()
  cluster.launch(all.slice(0, -1))
  await sleep(LATE_MS)
  cluster.launch(all.slice(-1))
}

export const ALL_NODES_CASES: readonly DamageCase[] = [
  {
    name: 'one-stays-away',
    about: 'all nodes die, one does not return, and the operator follows doctor',
    compared: true,
    run: (cluster) => oneStaysAway(cluster, () => followDoctor(cluster)),
  },
  {
    name: 'limited-wait',
    about: 'all nodes die, one does not return, and the wait for it has a limit',
    config: { 'odradek.unclean.recovery.max.wait.ms': '3000' },
    run: (cluster) => oneStaysAway(cluster, async () => {}),
  },
  {
    name: 'snapshots',
    about: 'all nodes are restored from copies of different times',
    compared: true,
    run: restoreSnapshots,
  },
]
