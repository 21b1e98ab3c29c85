import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY, type ApiKey, type ApiOf, apiByKey } from '../protocol/api/index.ts'
import { Codec } from '../protocol/compression/index.ts'
import { errorName } from '../protocol/errors.ts'
import { decodeResponse, encodeRequest } from '../protocol/frame.ts'
import { buildBatch } from '../protocol/records/build.ts'
import { buildMessageSet } from '../protocol/records/legacy.ts'
import { REQUEST_LIMITS } from '../protocol/request-limits.ts'
import { startBroker } from './child.ts'
import { Connection } from './connection.ts'

/** Sends small requests that cost a lot to a broker with a heap of 256 MB, while another client measures its stalls. */

const MIB = 1024 * 1024
const ARGUMENTS = [
  '--topic',
  'wide:20',
  '--set',
  'queued.max.request.bytes=67108864',
  '--set',
  'log.cleaner.backoff.ms=200',
]
const COMPACTION_MS = 2000
const IDLE_MS = 500

/** Sends its requests. Returns a function that describes the outcome, so that decoding is not part of the stall. */
type Input = (address: string) => Promise<() => string>

/** Encodes a request at once, and returns the input that sends it. */
function request<Key extends ApiKey>(
  key: Key,
  version: number,
  body: ApiOf<Key>['request']['Input'],
  errorOf: (response: ApiOf<Key>['response']['T']) => number,
): Input {
  const api = apiByKey(key)
  const bytes = Buffer.concat(encodeRequest(api, version, 1, 'bench', body))
  return async (address) => {
    const connection = await Connection.open(address)
    const frame = await new Promise<Buffer | undefined>((resolve) => {
      connection.listen(resolve, () => resolve(undefined))
      connection.write(bytes)
    })
    connection.close()
    return () => (frame ? errorName(errorOf(decodeResponse(api, version, frame).body as never)) : 'connection closed')
  }
}

function produce(version: number, name: string, batches: readonly Buffer[]): Input {
  const partitionData = batches.map((records, index) => ({ index, records }))
  const body = { acks: 1, timeoutMs: 60_000, topicData: [{ name, partitionData }] }
  return request(API_KEY.PRODUCE, version, body, ({ responses }) => responses[0]!.partitionResponses.at(-1)!.errorCode)
}

const zeros = () => ({ offset: 0, timestamp: Date.now(), key: null, value: Buffer.alloc(120 * MIB) })

function manyHeaders(): Input {
  const record = { timestamp: Date.now(), key: Buffer.from('key'), value: Buffer.from('value') }
  const headers = Array(5_000_000).fill({ key: '', value: null })
  const configs = Object.entries({ 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' })
  const topic = { name: 'compacted', numPartitions: 1, replicationFactor: 1, assignments: [] }
  const topics = [{ ...topic, configs: configs.map(([name, value]) => ({ name, value })) }]
  const create = request(API_KEY.CREATE_TOPICS, 7, { topics }, () => 0)
  const large = produce(9, topic.name, [buildBatch({ codec: Codec.GZIP, records: [{ ...record, headers }, record] })])
  const roll = produce(9, topic.name, [buildBatch({ records: [{ ...record, timestamp: Date.now() + 60_000 }] })])
  return async (address) => {
    await create(address)
    const outcome = await large(address)
    await roll(address)
    await sleep(COMPACTION_MS)
    return outcome
  }
}

function brokerConfigs(times: number): Input {
  const resources = Array(times).fill({ resourceType: 4, resourceName: '1', configurationKeys: null })
  const body = { resources, includeSynonyms: true, includeDocumentation: true }
  return request(API_KEY.DESCRIBE_CONFIGS, 4, body, ({ results }) => results[0]!.errorCode)
}

function unknownTopics(count: number): Input {
  const topics = Array.from({ length: count }, (_, index) => ({ name: `u${index.toString(36)}` }))
  return request(API_KEY.METADATA, 9, { topics, allowAutoTopicCreation: false }, ({ topics }) => topics[0]!.errorCode)
}

/** The most that is handled in one piece. */
function listOffsets(): Input {
  const partitions = Array.from({ length: REQUEST_LIMITS.pieceElements - 1 }, (_, partitionIndex) => ({
    partitionIndex,
    timestamp: -1n,
  }))
  const body = { replicaId: -1, topics: [{ name: 'wide', partitions }] }
  return request(API_KEY.LIST_OFFSETS, 7, body, ({ topics }) => topics[0]!.partitions[0]!.errorCode)
}

const announcements: Input = async (address) => {
  const silent = await Connection.openMany(address, 3)
  for (const connection of silent) connection.write(Buffer.from([0x06, 0, 0, 0]))
  await sleep(IDLE_MS)
  for (const connection of silent) connection.close()
  return () => 'others are served'
}

const INPUTS: Record<string, () => Input> = {
  '5 million headers, compacted': manyHeaders,
  '20 zstd batches of 120 MiB': () =>
    produce(9, 'wide', Array(20).fill(buildBatch({ codec: Codec.ZSTD, records: [zeros()] }))),
  '4 old gzip messages of 120 MiB': () =>
    produce(2, 'wide', [
      Buffer.concat(Array(4).fill(buildMessageSet({ magic: 1, codec: Codec.GZIP, records: [zeros()] }))),
    ]),
  "the broker's configs 200 times": () => brokerConfigs(200),
  "the broker's configs 15,000 times": () => brokerConfigs(15_000),
  'Metadata of 1 million names': () => unknownTopics(1_000_000),
  'Metadata of 2 million names': () => unknownTopics(2_000_000),
  'ListOffsets of 100,000 partitions': listOffsets,
  '3 announced requests of 100 MB': () => announcements,
}

/** Returns the longest time that another client has waited for a response while `work` ran. */
async function longestStallMs(address: string, work: Promise<unknown>): Promise<number> {
  const other = await Connection.open(address)
  let isDone = false
  void work.finally(() => {
    isDone = true
  })
  let longestMs = 0
  while (!isDone) {
    const startMs = performance.now()
    await other.call(API_KEY.API_VERSIONS, 0, {})
    longestMs = Math.max(longestMs, performance.now() - startMs)
    await sleep(2)
  }
  other.close()
  return Math.round(longestMs)
}

export async function cost() {
  process.env.NODE_OPTIONS = '--max-old-space-size=256'
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-bench-'))
  let broker = await startBroker(dataDir, ARGUMENTS)
  try {
    const rows: Record<string, string> = {}
    for (const [input, prepare] of Object.entries(INPUTS)) {
      const work = prepare()(broker.address)
      const stallMs = await longestStallMs(broker.address, work)
      const peakKiB = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${broker.pid}/status`, 'utf8'))![1]
      rows[input] = `stall ${stallMs} ms, peak so far ${Math.round(Number(peakKiB) / 1024)} MiB, ${(await work)()}`
    }
    await broker.stop()
    broker = await startBroker(dataDir, ARGUMENTS)
    return { ...rows, stallAfterRestartMs: await longestStallMs(broker.address, sleep(COMPACTION_MS)) }
  } finally {
    await broker.stop()
    rmSync(dataDir, { recursive: true, force: true })
  }
}
