import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, truncateSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { batches } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { hasSendfile } from '../../src/base/system/sendfile.ts'
import { loopTurn } from '../../src/base/system/time.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { Wire } from '../api/harness.ts'

const VALUE = randomBytes(100_000)
const withSendfile = { skip: !hasSendfile() && 'sendfile is not available' }

/** Starts a broker whose topic `t` has `count` batches of 100 kB, none of them in the broker's memory. */
async function start(t: Test, count: number, flags: Record<string, string> = {}) {
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-sendfile-'))
  const topics = [{ name: 't', partitions: 1, replicationFactor: 1, configs: {} }]
  const setup = setUp({ port: 0, host: '127.0.0.1', dataDir, flags, topics })
  const broker = new Node(createSystem(), setup, silentLogger, (error) => {
    throw error
  })
  await broker.start()
  const wires: Wire[] = []
  const connect = async () => wires[wires.push(await Wire.open(broker.listeners[0]!.advertised.port)) - 1]!
  t.teardown(async () => {
    for (const wire of wires) wire.close()
    await broker.stop()
    rmSync(dataDir, { recursive: true, force: true })
  })
  const wire = await connect()
  const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: VALUE }] })
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
  for (let i = 0; i < count; i++) await wire.send(API_KEY.PRODUCE, 9, { acks: 1, timeoutMs: 10_000, topicData })
  const { logs, broker: part } = broker.components!
  logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  return { wire, connect, dataDir, files: logs.environment.files, server: part!.server }
}

/** Fetches the whole log, and returns the number of batches that have a valid checksum. */
async function fetchAll(wire: Wire, { version = 11, minBytes = 0, maxWaitMs = 0 } = {}): Promise<number> {
  const topics = [{ topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 2 ** 30 }] }]
  const body = { maxWaitMs, minBytes, maxBytes: 2 ** 30, topics, forgottenTopicsData: [] }
  const { responses } = await wire.send(API_KEY.FETCH, version, body)
  return [...batches(responses[0]!.partitions[0]!.records as Buffer)].filter((batch) => batch.verifyCrc()).length
}

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await loopTurn()
}

/** Starts a Fetch whose client does not read, and resolves when a part of the response waits for that client. */
async function stalledFetch(wire: Wire, server: { unsentBytes: number }) {
  wire.socket.pause()
  const fetched = fetchAll(wire)
  await until(() => server.unsentBytes > 0)
  return { fetched }
}

t.test('a slow reader gets all of its records although the topic is deleted meanwhile', withSendfile, async (t) => {
  const { wire, connect, files, server } = await start(t, 150)
  const { fetched } = await stalledFetch(wire, server)
  t.equal(files.leasedFiles, 1)
  await (await connect()).send(API_KEY.DELETE_TOPICS, 4, { topicNames: ['t'], timeoutMs: 10_000 })
  wire.socket.resume()
  t.equal(await fetched, 150)
  await until(() => files.leasedFiles === 0)
})

t.test('a client that disconnects during a send releases the segment file', withSendfile, async (t) => {
  const { wire, files, server } = await start(t, 150)
  const { fetched } = await stalledFetch(wire, server)
  t.equal(files.leasedFiles, 1)
  wire.socket.resetAndDestroy()
  await t.rejects(fetched)
  await until(() => files.leasedFiles === 0 && server.unsentBytes === 0)
})

t.test('with odradek.sendfile.enable=false a response holds no file open', async (t) => {
  const { wire, files, server } = await start(t, 150, { 'odradek.sendfile.enable': 'false' })
  const { fetched } = await stalledFetch(wire, server)
  t.equal(files.leasedFiles, 0)
  wire.socket.resume()
  t.equal(await fetched, 150)
})

t.test('a Fetch that waits for min_bytes and a Fetch that is converted get their records from the disk', async (t) => {
  const { wire, files } = await start(t, 5)
  t.equal(await fetchAll(wire, { minBytes: 1_000_000, maxWaitMs: 1 }), 5)
  t.equal(await fetchAll(wire, { version: 3 }), 5)
  await until(() => files.leasedFiles === 0)
})

t.test(
  'a segment that another program has cut short closes one connection, and is then read',
  withSendfile,
  async (t) => {
    const { wire, connect, dataDir } = await start(t, 5)
    truncateSync(join(dataDir, 't-0', '00000000000000000000.log'), 350_000)
    await t.rejects(fetchAll(wire))
    t.equal(await fetchAll(await connect()), 3)
  },
)
