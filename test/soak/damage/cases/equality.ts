// Damage that no replica can see in its own files, and that no reader's checksum would catch.

import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { SIDE_FILES } from '../../../../src/log/file-names.ts'
import { run } from '../../../node/broker-process.ts'
import { BATCH_RECORDS, type DamageCase, type DamagedCluster } from '../damaged-cluster.ts'
import { damage, dataDir, filesOf, flippedValue, METADATA, middle, partitionDir, remove } from '../files.ts'
import { DEFAULT_READERS, lacking } from '../readers.ts'

const TOPIC = 'orders'

async function scrub({ nodes, checks }: DamagedCluster, what: string, expected: RegExp): Promise<void> {
  const { stdout, stderr } = await run(['scrub', '-b', nodes.bootstrap.join(',')])
  checks.check(what, expected.test(stdout), () => stdout + stderr)
}

async function readFromFirstBroker(cluster: DamagedCluster): Promise<void> {
  await cluster.letFirstBrokerLead(TOPIC)
  for (const [name, read] of Object.entries(DEFAULT_READERS)) {
    const problem = lacking(cluster.acknowledged.get(TOPIC)!, (await read(cluster, TOPIC)).values)
    cluster.checks.check(`${name} at its defaults gets the records from broker 1`, !problem, () => problem!)
  }
}

/** Broker 1 keeps the records that the two others have lost by going back to a backup. */
async function restoredMajority(cluster: DamagedCluster): Promise<void> {
  const { nodes, client, acknowledged } = cluster
  const [keeper, ...restored] = nodes.all
  const launchRestored = async () => {
    cluster.launch(restored)
    await cluster.ready()
  }
  await cluster.fill(TOPIC, 100)
  await client.waitForIsr(null)
  await keeper!.stop()
  await cluster.write(TOPIC, BATCH_RECORDS)
  await cluster.kill(restored)
  const before = new Map(acknowledged.get(TOPIC))
  for (const node of restored) cpSync(dataDir(node), `${dataDir(node)}.backup`, { recursive: true })
  await launchRestored()
  await keeper!.start()
  await client.waitForIsr([TOPIC])
  await cluster.write(TOPIC, 100)
  await cluster.kill(nodes.all)
  for (const node of restored) {
    remove(dataDir(node))
    cpSync(`${dataDir(node)}.backup`, dataDir(node), { recursive: true })
  }
  acknowledged.set(TOPIC, before)
  await launchRestored()
  await cluster.write(TOPIC, 200)
  remove(partitionDir(keeper!, METADATA))
  await keeper!.start()
  await readFromFirstBroker(cluster)
}

async function foreignSegment(cluster: DamagedCluster): Promise<void> {
  const node = cluster.nodes.node(1)
  for (const topic of [TOPIC, 'other']) await cluster.fill(topic, 3000)
  await cluster.client.waitForIsr(null)
  await node.stop()
  cpSync(filesOf(node, 'other')[1]!, filesOf(node, TOPIC)[1]!)
  await node.start()
  await cluster.client.waitForIsr(null)
  await scrub(cluster, 'scrub replaces the segment', /orders-0 on broker 1: offsets .* repaired from broker/)
  await readFromFirstBroker(cluster)
}

async function earlyAcceptLoss(cluster: DamagedCluster): Promise<void> {
  const { nodes, checks } = cluster
  const [first, second, keeper] = [nodes.node(1), nodes.node(2), nodes.node(3)]
  await cluster.fill(TOPIC, 3000)
  await cluster.client.waitForIsr(null)
  for (const node of [keeper, first]) await node.stop()
  await cluster.kill([second])
  for (const node of [first, second]) damage(filesOf(node, TOPIC)[1]!, middle, flippedValue)
  cluster.launch([first, second])
  await cluster.ready()
  await scrub(cluster, 'scrub waits for the third replica', /waiting for 1 more/)
  await cluster.kill([first])
  const command = ['storage', 'accept-loss', '-c', first.file, '--execute']
  const { code, stderr } = await run(command)
  checks.check('accept-loss refuses', code === 1 && stderr.includes('broker 3 has not answered'), () => stderr)
  checks.check('accept-loss --force goes on', (await run([...command, '--force'])).code === 0)
  cluster.launch([first, keeper])
  await cluster.ready()
  await cluster.client.waitForIsr(null)
  await scrub(cluster, 'scrub brings the records back', /orders-0 on broker 1: offsets .* repaired from broker/)
  await readFromFirstBroker(cluster)
}

async function cachedDamage(cluster: DamagedCluster): Promise<void> {
  const { nodes, checks, acknowledged } = cluster
  const node = nodes.node(1)
  await cluster.fill(TOPIC, 12_000)
  await node.stop()
  const file = filesOf(node, TOPIC)[0]!
  const intact = readFileSync(file)
  for (const [name, read] of Object.entries(DEFAULT_READERS)) {
    damage(file, middle, flippedValue)
    await node.start()
    const { values, error = '' } = await read(cluster, TOPIC)
    const wrong = [...values].filter(([offset, value]) => acknowledged.get(TOPIC)!.get(offset) !== value)
    const isRefused = wrong.length === 0 && /Invalid message|CRC checksum/.test(error)
    checks.check(`${name} gets an error, and no changed value`, isRefused, () => `${wrong.length} changed; ${error}`)
    await node.stop()
    writeFileSync(file, intact)
    // The next reader, too, shall meet damage that the broker does not know.
    remove(join(dirname(file), SIDE_FILES.damage.name))
  }
  await node.start()
}

export const EQUALITY_CASES: readonly DamageCase[] = [
  { name: 'restored-majority', about: 'two restored nodes use a leader epoch again', run: restoredMajority },
  { name: 'foreign-segment', about: 'a replica has a segment of another topic', run: foreignSegment },
  { name: 'early-accept-loss', about: 'a loss is accepted while the last copy is away', run: earlyAcceptLoss },
  {
    name: 'cached-damage',
    about: 'a value changes in a large segment that the page cache holds',
    isSingleBroker: true,
    config: { 'log.segment.bytes': '100000000' },
    run: cachedDamage,
  },
]
