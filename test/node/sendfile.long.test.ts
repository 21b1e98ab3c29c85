import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, truncateSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { batches } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { hasSendfile } from '../../src/base/system/sendfile.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { Wire } from '../api/harness.ts'
import { until } from '../until.ts'

const VALUE = randomBytes(100_000)
const withSendfile = { skip: !hasSendfile() && 'sendfile is not available' }

/** Starts a broker whose topic `t` has `count` batches of 100 kB, none of them in the broker's memory. */
async function start(t: Test, count: number, flags: Record<string, string> = {}) {
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-sendfile-'))
  const topics = ['t', 'u'].map((name) => ({ name, partitions: 1, replicationFactor: 1, configs: {} }))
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
  for (let i = 0; i < count; i++) await produce(wire)
  const { logs, broker: part } = broker.components!
  logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  return { wire, connect, dataDir, logs, files: logs.environment.files, server: part!.server, replicas: part!.replicas }
}

async function produce(wire: Wire, topic = 't'): Promise<void> {
  const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: VALUE }] })
  const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }]
  await wire.send(API_KEY.PRODUCE, 9, { acks: 1, timeoutMs: 10_000, topicData })
}

const WHOLE_LOG = { partition: 0, fetchOffset: 0, partitionMaxBytes: 2 ** 30 }
const FETCH_ALL = {
  maxWaitMs: 0,
  minBytes: 0,
  maxBytes: 2 ** 30,
  topics: [{ topic: 't', partitions: [WHOLE_LOG] }],
  forgottenTopicsData: [],
}

/** Fetches the whole log, and returns the number of batches that have a valid checksum. */
async function fetchAll(wire: Wire, { version = 11, minBytes = 0, maxWaitMs = 0 } = {}): Promise<number> {
  const { responses } = await wire.send(API_KEY.FETCH, version, { ...FETCH_ALL, minBytes, maxWaitMs })
  return [...batches(responses[0]!.partitions[0]!.records as Buffer)].filter((batch) => batch.verifyCrc()).length
}

/**
 * Sends a Fetch from a client that does not read its socket. Resolves once the broker holds response bytes that it
 * cannot send to that client.
 */
async function stalledFetch(wire: Wire, server: { unsentBytes: number }) {
  wire.socket.pause()
  const fetched = fetchAll(wire)
  await until(() => server.unsentBytes > 0)
  return { fetched }
}

t.test(
  'a slow consumer gets its whole Fetch response, even if the topic is deleted while the response is being sent',
  withSendfile,
  async (t) => {
    const { wire, connect, files, server } = await start(t, 150)
    const { fetched } = await stalledFetch(wire, server)
    t.equal(files.leasedFiles, 1)
    await (await connect()).send(API_KEY.DELETE_TOPICS, 4, { topicNames: ['t'], timeoutMs: 10_000 })
    wire.socket.resume()
    t.equal(await fetched, 150)
    await until(() => files.leasedFiles === 0)
  },
)

t.test(
  'the segment file is released if the client disconnects while a Fetch response is being sent',
  withSendfile,
  async (t) => {
    const { wire, files, server } = await start(t, 150)
    const { fetched } = await stalledFetch(wire, server)
    t.equal(files.leasedFiles, 1)
    wire.socket.resetAndDestroy()
    await t.rejects(fetched)
    await until(() => files.leasedFiles === 0 && server.unsentBytes === 0)
  },
)

t.test(
  'if a new Fetch supersedes a waiting Fetch of the same session, the waiting Fetch releases its segment files',
  withSendfile,
  async (t) => {
    const { wire, connect, files, replicas } = await start(t, 5)
    const { sessionId } = await wire.send(API_KEY.FETCH, 11, { ...FETCH_ALL, sessionEpoch: 0 })
    const waiting = { ...FETCH_ALL, sessionId, sessionEpoch: 1, minBytes: 550_000, maxWaitMs: 60_000 }
    const overtaken = wire.send(API_KEY.FETCH, 11, waiting)
    await until(() => replicas.fetches.size > 0)
    const other = await connect()
    await other.send(API_KEY.FETCH, 11, { ...FETCH_ALL, sessionId, sessionEpoch: 2 })
    await produce(other)
    t.equal((await overtaken).errorCode, ErrorCode.INVALID_FETCH_SESSION_EPOCH)
    t.equal(files.leasedFiles, 0)
  },
)

t.test('a Fetch that fails unexpectedly releases the files of the partitions that it has read', async (t) => {
  const { wire, files, logs } = await start(t, 5)
  await produce(wire, 'u')
  logs.get('u', 0)!.readToSend = () => {
    throw new RangeError('a bug in the read of the second partition')
  }
  const topics = [
    { topic: 't', partitions: [WHOLE_LOG] },
    { topic: 'u', partitions: [WHOLE_LOG] },
  ]
  const { errorCode } = await wire.send(API_KEY.FETCH, 11, { ...FETCH_ALL, topics })
  t.equal(errorCode, ErrorCode.UNKNOWN_SERVER_ERROR)
  t.equal(files.leasedFiles, 0)
})

t.test(
  'when a throttled Fetch gets an empty response, the segment file that was opened for sendfile is released',
  withSendfile,
  async (t) => {
    const { wire, files } = await start(t, 5)
    const ops = [{ key: 'consumer_byte_rate', value: 30_000, remove: false }]
    const entries = [{ entity: [{ entityType: 'client-id', entityName: null }], ops }]
    await wire.send(API_KEY.ALTER_CLIENT_QUOTAS, 1, { entries, validateOnly: false })
    let response = await wire.send(API_KEY.FETCH, 11, FETCH_ALL)
    while (response.responses.length > 0) response = await wire.send(API_KEY.FETCH, 11, FETCH_ALL)
    t.ok(response.throttleTimeMs > 0)
    t.equal(files.leasedFiles, 0)
  },
)

t.test('with odradek.sendfile.enable=false a response holds no file open', async (t) => {
  const { wire, files, server } = await start(t, 150, { 'odradek.sendfile.enable': 'false' })
  const { fetched } = await stalledFetch(wire, server)
  t.equal(files.leasedFiles, 0)
  wire.socket.resume()
  t.equal(await fetched, 150)
})

t.test(
  'a Fetch returns all records and releases its segment files, even if it has to wait for min_bytes or needs down-conversion',
  async (t) => {
    const { wire, files } = await start(t, 5)
    t.equal(await fetchAll(wire, { minBytes: 1_000_000, maxWaitMs: 1 }), 5)
    t.equal(await fetchAll(wire, { version: 3 }), 5)
    await until(() => files.leasedFiles === 0)
  },
)

t.test(
  'if another program has truncated a segment file, a Fetch gets the batches that remain in the file',
  withSendfile,
  async (t) => {
    const { wire, dataDir } = await start(t, 5)
    truncateSync(join(dataDir, 't-0', '00000000000000000000.log'), 350_000)
    t.equal(await fetchAll(wire), 3)
  },
)
