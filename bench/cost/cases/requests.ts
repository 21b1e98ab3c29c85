import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../../protocol/api/index.ts'
import { Codec } from '../../../protocol/compression/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { buildMessageSet } from '../../../protocol/records/legacy.ts'
import { REQUEST_LIMITS } from '../../../protocol/request-limits.ts'
import { Connection } from '../../connection.ts'
import { type CostCase, errorOfRequest, type Load } from '../case.ts'

/** These benchmark cases send Kafka requests that are small on the wire, but expensive to check or to answer. */

const MIB = 1024 * 1024
const COMPACTION_MS = 2000
const IDLE_MS = 500
const flags = ['--topic', 'wide:20', '--set', 'queued.max.request.bytes=67108864']

export const cases: Record<string, CostCase> = {
  compactionOf5MillionHeaders: {
    flags: [...flags, '--set', 'log.cleaner.backoff.ms=200'],
    load: ({ address }) => compactManyHeaders(address),
    restarts: true,
  },
  produceOf20ZstdBatchesOf120MiB: {
    flags,
    load: ({ address }) =>
      produce(address, 9, 'wide', Array(20).fill(buildBatch({ codec: Codec.ZSTD, records: [zeros()] }))),
  },
  produceOf4OldGzipMessagesOf120MiB: {
    flags,
    load: ({ address }) =>
      produce(address, 2, 'wide', [
        Buffer.concat(Array(4).fill(buildMessageSet({ magic: 1, codec: Codec.GZIP, records: [zeros()] }))),
      ]),
  },
  brokerConfigs200Times: { flags, load: brokerConfigs(200) },
  brokerConfigs15000Times: { flags, load: brokerConfigs(15_000) },
  metadataOf1MillionNames: { flags, load: unknownTopics(1_000_000) },
  metadataOf2MillionNames: { flags, load: unknownTopics(2_000_000) },
  listOffsetsOf100000Partitions: { flags, load: ({ address }) => listOffsets(address) },
  announcedRequestsOf100MB: { flags, load: ({ address }) => announceRequests(address) },
}

function produce(address: string, version: number, name: string, batches: readonly Buffer[]): Promise<string> {
  const partitionData = batches.map((records, index) => ({ index, records }))
  const body = { acks: 1, timeoutMs: 60_000, topicData: [{ name, partitionData }] }
  return errorOfRequest(
    address,
    API_KEY.PRODUCE,
    version,
    body,
    ({ responses }) => responses[0]!.partitionResponses.at(-1)!.errorCode,
  )
}

const zeros = () => ({ offset: 0, timestamp: Date.now(), key: null, value: Buffer.alloc(120 * MIB) })

async function compactManyHeaders(address: string): Promise<string> {
  const record = { timestamp: Date.now(), key: Buffer.from('key'), value: Buffer.from('value') }
  const headers = Array(5_000_000).fill({ key: '', value: null })
  const configs = Object.entries({ 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' })
  const topic = { name: 'compacted', numPartitions: 1, replicationFactor: 1, assignments: [] }
  const topics = [{ ...topic, configs: configs.map(([name, value]) => ({ name, value })) }]
  await errorOfRequest(address, API_KEY.CREATE_TOPICS, 7, { topics }, () => 0)
  const large = buildBatch({ codec: Codec.GZIP, records: [{ ...record, headers }, record] })
  const outcome = await produce(address, 9, topic.name, [large])
  // The log cleaner skips the active segment. Force a new segment by producing a record whose timestamp is more than
  // `segment.ms` in the future.
  await produce(address, 9, topic.name, [buildBatch({ records: [{ ...record, timestamp: Date.now() + 60_000 }] })])
  await sleep(COMPACTION_MS)
  return outcome
}

function brokerConfigs(times: number): Load {
  return ({ address }) => {
    const resources = Array(times).fill({ resourceType: 4, resourceName: '1', configurationKeys: null })
    const body = { resources, includeSynonyms: true, includeDocumentation: true }
    return errorOfRequest(address, API_KEY.DESCRIBE_CONFIGS, 4, body, ({ results }) => results[0]!.errorCode)
  }
}

function unknownTopics(count: number): Load {
  return ({ address }) => {
    const topics = Array.from({ length: count }, (_, index) => ({ name: `u${index.toString(36)}` }))
    const body = { topics, allowAutoTopicCreation: false }
    return errorOfRequest(address, API_KEY.METADATA, 9, body, ({ topics }) => topics[0]!.errorCode)
  }
}

/**
 * Sends the largest ListOffsets request that the broker still processes in one piece, without pausing to serve other
 * clients.
 */
function listOffsets(address: string): Promise<string> {
  const partitions = Array.from({ length: REQUEST_LIMITS.pieceElements - 1 }, (_, partitionIndex) => ({
    partitionIndex,
    timestamp: -1n,
  }))
  const body = { replicaId: -1, topics: [{ name: 'wide', partitions }] }
  return errorOfRequest(address, API_KEY.LIST_OFFSETS, 7, body, ({ topics }) => topics[0]!.partitions[0]!.errorCode)
}

/** Sends the size prefixes of three large requests, and never sends their bodies. */
async function announceRequests(address: string): Promise<string> {
  const silent = await Connection.openMany(address, 3)
  for (const connection of silent) connection.write(Buffer.from([0x06, 0, 0, 0]))
  await sleep(IDLE_MS)
  for (const connection of silent) connection.close()
  return 'others are served'
}
