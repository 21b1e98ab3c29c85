import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { type Logger, silentLogger } from '../../src/base/logger.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { batchOf, Wire } from './harness.ts'

const PURGED = 'app-counts-repartition'
const timeoutMs = 10_000

async function start(t: Test) {
  const lines: object[] = []
  const info: Logger['info'] = (message, fields) => message.startsWith('deleted') && lines.push({ message, ...fields })
  const logger: Logger = { ...silentLogger, info, child: () => logger }
  const topics = ['t', PURGED].map((name) => ({ name, partitions: 1, replicationFactor: 1, configs: {} }))
  const setup = setUp({ port: 0, host: '127.0.0.1', dataDir: '/data', topics })
  const node = new Node({ ...createSystem(), disk: new MemoryDisk() }, setup, logger, t.error)
  await node.start()
  t.teardown(() => node.stop())
  return { lines, wire: await Wire.open(node.listeners[0]!.advertised.port) }
}

t.test('the log is silent when Kafka Streams purges a repartition topic, but not when a tool does', async (t) => {
  const { lines, wire } = await start(t)
  const topicData = [{ name: PURGED, partitionData: [{ index: 0, records: batchOf(['a', 'b']) }] }]
  await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs, topicData })
  for (const [at, clientId] of ['app-1-admin', 'adminclient-1'].entries()) {
    const partitions = [{ partitionIndex: 0, offset: at + 1 }]
    await wire.send(API_KEY.DELETE_RECORDS, 2, { topics: [{ name: PURGED, partitions }], timeoutMs }, { clientId })
  }
  wire.close()
  t.match(lines, [{ startOffsets: '0:2', clientId: 'adminclient-1' }])
})

t.test('the log says who has truncated or deleted a topic, and is silent if a request changes nothing', async (t) => {
  const { lines, wire } = await start(t)
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: batchOf(['a', 'b']) }] }]
  await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs, topicData })
  for (const offset of [-1, 1, 9]) {
    const partitions = [{ partitionIndex: 0, offset }]
    await wire.send(API_KEY.DELETE_RECORDS, 2, { topics: [{ name: 't', partitions }], timeoutMs })
  }
  await wire.send(API_KEY.DELETE_TOPICS, 5, { topicNames: ['t', 'unknown'], timeoutMs })
  wire.close()
  const sender = { topic: 't', user: 'User:ANONYMOUS', host: '127.0.0.1', clientId: String }
  t.equal(lines.length, 2)
  t.match(lines, [
    { message: 'deleted records', startOffsets: '0:2', ...sender },
    { message: 'deleted a topic', ...sender },
  ])
})
