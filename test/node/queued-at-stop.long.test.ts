import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { type RunningCluster, startBroker, startCluster } from '../../src/index.ts'
import { batchOf, requestBytes, Wire } from '../api/harness.ts'
import { temporaryDir } from '../temporary-dir.ts'

const home = temporaryDir()
const PARTITIONS = 20
const VALUES = Array.from({ length: 100 }, (_, i) => Array.from({ length: 1200 }, (_, n) => n * 7919 + i).join(''))
/** Each test writes to half of the partitions, which is what one of two brokers leads. */
const SENT = (PARTITIONS / 2) * VALUES.length
const topics = { t: { partitions: PARTITIONS, replicationFactor: 1, config: { 'compression.type': 'gzip' } } }

/** Sends each partition a batch with acks=0. The broker needs many turns of its event loop to recompress them. */
async function sendAndClose(port: number, partitions: number[]): Promise<void> {
  const wire = await Wire.open(port)
  const partitionData = partitions.map((index) => ({ index, records: batchOf(VALUES) }))
  const topicData = [{ name: 't', partitionData }]
  wire.socket.end(requestBytes(API_KEY.PRODUCE, 9, { acks: 0, timeoutMs: 1000, topicData }))
  await wire.closed
}

const all = Array.from({ length: PARTITIONS }, (_, index) => index)
const clusterIn = (name: string) => startCluster({ dataDir: join(home, name), topics, brokers: 2, controllers: 1 })

async function sendToFirstNode(cluster: RunningCluster): Promise<void> {
  const states = await Promise.all(all.map((index) => cluster.waitForPartition('t', index)))
  const led = all.filter((index) => states[index]!.leader === 1)
  await sendAndClose(cluster.node(1).port, led)
}

t.test('a broker stores queued batches with acks=0 before it stops', async (t) => {
  const start = () => startBroker({ dataDir: join(home, 'broker'), topics })
  const first = await start()
  await sendAndClose(first.port, all.slice(0, PARTITIONS / 2))
  await first.stop()
  await using second = await start()
  t.equal((await second.messages('t')).length, SENT)
})

t.test('a node stores them before it gives up leadership', async (t) => {
  await using cluster = await clusterIn('node')
  await sendToFirstNode(cluster)
  await cluster.node(1).stop()
  await cluster.node(1).start()
  t.equal((await cluster.messages('t')).length, SENT)
})

t.test('a cluster stores them when all its nodes stop', async (t) => {
  const first = await clusterIn('cluster')
  await sendToFirstNode(first)
  await first.stop()
  await using second = await clusterIn('cluster')
  t.equal((await second.messages('t')).length, SENT)
})
