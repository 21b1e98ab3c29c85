import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { loopTurn } from '../../src/base/system/time.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { batchOf, Wire } from '../api/harness.ts'

const VALUE_BYTES = 900_000
const PARTITIONS = 6
const BATCHES = 10
const STALLED = 20

async function start(t: Test) {
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-stalled-'))
  const topics = [{ name: 't', partitions: PARTITIONS, replicationFactor: 1, configs: {} }]
  const setup = setUp({ port: 0, host: '127.0.0.1', dataDir, flags: {}, topics })
  const broker = new Node(createSystem(), setup, silentLogger, (error) => {
    throw error
  })
  await broker.start()
  const wires: Wire[] = []
  const connect = async () => {
    const wire = await Wire.open(broker.listeners[0]!.advertised.port)
    wires.push(wire)
    return wire
  }
  t.teardown(async () => {
    for (const wire of wires) wire.close()
    await broker.stop()
    rmSync(dataDir, { recursive: true, force: true })
  })
  return { traffic: broker.components!.broker!.replicas.clientTraffic, connect }
}

async function produce(wire: Wire): Promise<void> {
  for (let i = 0; i < BATCHES; i++) {
    const partitionData = Array.from({ length: PARTITIONS }, (_, index) => ({
      index,
      records: batchOf(['x'.repeat(VALUE_BYTES)]),
    }))
    const topicData = [{ name: 't', partitionData }]
    const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: 1, timeoutMs: 10_000, topicData })
    if (responses[0]!.partitionResponses.some(({ errorCode }) => errorCode !== 0)) throw new Error('not appended')
  }
}

/** Returns a Fetch request for up to 50 MiB in total. `offsets` gives the fetch offset of each partition. */
const fetchBody = (offsets: readonly number[]) => ({
  maxWaitMs: 0,
  minBytes: 0,
  maxBytes: 50 * 1024 * 1024,
  topics: [
    {
      topic: 't',
      partitions: offsets.map((fetchOffset, partition) => ({ partition, fetchOffset, partitionMaxBytes: 2 ** 30 })),
    },
  ],
  forgottenTopicsData: [],
})

/** Reads the topic to its end, as a consumer does. Returns the number of requests. */
async function consume(wire: Wire): Promise<number> {
  const batchBytes = batchOf(['x'.repeat(VALUE_BYTES)]).length
  const offsets = Array.from({ length: PARTITIONS }, () => 0)
  for (let requests = 0; ; requests++) {
    if (offsets.every((offset) => offset === BATCHES)) return requests
    const { responses } = await wire.send(API_KEY.FETCH, 11, fetchBody(offsets))
    for (const { partitionIndex, records } of responses[0]!.partitions) {
      offsets[partitionIndex]! += Math.floor(((records as Buffer | null)?.length ?? 0) / batchBytes)
    }
  }
}

t.test(
  'consumers that request 50 MB and do not read the response leave memory for responses to other clients',
  async (t) => {
    const { traffic, connect } = await start(t)
    const reader = await connect()
    await produce(reader)
    const stalled = await Promise.all(Array.from({ length: STALLED }, connect))
    for (const wire of stalled) {
      const before = traffic.fetchRequests
      wire.socket.pause()
      wire.send(API_KEY.FETCH, 11, fetchBody(Array.from({ length: PARTITIONS }, () => 0))).catch(() => {})
      while (traffic.fetchRequests === before) await loopTurn()
    }
    const requests = await consume(reader)
    t.ok(requests < (PARTITIONS * BATCHES) / 2, `${requests} requests for ${PARTITIONS * BATCHES} batches`)
  },
)
