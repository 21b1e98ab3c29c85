import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY, apiByKey } from '../protocol/api/index.ts'
import { encodeRequest } from '../protocol/frame.ts'
import { buildBatch } from '../protocol/records/build.ts'
import { Connection } from './connection.ts'

/** The request versions that the benches send. All releases of Apache Kafka from 2.1 to 4.x serve them. */
export const PRODUCE_VERSION = 7
export const FETCH_VERSION = 11
const CREATE_TOPICS_VERSION = 4
const PARTITION_MAX_BYTES = 64 * 1024 * 1024
const SET = 0
const TIMEOUT_MS = 30_000
const RECORD_BYTES = 1024

/**
 * @param replicas either the replication factor, or the ids of the brokers that will host every partition, with the
 *   leader first
 */
export async function createTopic(
  address: string,
  name: string,
  partitions: number,
  replicas: number | number[] = 1,
  config: Readonly<Record<string, string>> = {},
): Promise<void> {
  const assignmentsOf = (brokerIds: number[]) =>
    Array.from({ length: partitions }, (_, partitionIndex) => ({ partitionIndex, brokerIds }))
  const layout = Array.isArray(replicas)
    ? { numPartitions: -1, replicationFactor: -1, assignments: assignmentsOf(replicas) }
    : { numPartitions: partitions, replicationFactor: replicas, assignments: [] }
  const connection = await Connection.open(address)
  try {
    const { topics } = await connection.call(API_KEY.CREATE_TOPICS, CREATE_TOPICS_VERSION, {
      topics: [{ name, ...layout, configs: Object.entries(config).map(([key, value]) => ({ name: key, value })) }],
      timeoutMs: TIMEOUT_MS,
      validateOnly: false,
    })
    if (topics[0]!.errorCode !== 0) throw new Error(`CreateTopics of ${name}: error ${topics[0]!.errorCode}`)
    await untilLed(connection, address, name, partitions)
  } finally {
    connection.close()
  }
}

export async function deleteTopic(address: string, name: string): Promise<void> {
  const connection = await Connection.open(address)
  const { responses } = await connection.call(API_KEY.DELETE_TOPICS, 3, { topicNames: [name], timeoutMs: TIMEOUT_MS })
  connection.close()
  if (responses[0]!.errorCode !== 0) throw new Error(`DeleteTopics of ${name}: error ${responses[0]!.errorCode}`)
}

export async function setConfig(
  address: string,
  resourceType: number,
  resourceName: string,
  name: string,
  value: string,
): Promise<void> {
  const connection = await Connection.open(address)
  const { responses } = await connection.call(API_KEY.INCREMENTAL_ALTER_CONFIGS, 0, {
    resources: [{ resourceType, resourceName, configs: [{ name, configOperation: SET, value }] }],
    validateOnly: false,
  })
  connection.close()
  if (responses[0]!.errorCode !== 0) throw new Error(`${name}=${value}: ${responses[0]!.errorMessage}`)
}

async function untilLed(connection: Connection, address: string, name: string, partitions: number): Promise<void> {
  for (let attempt = 0; attempt < 2000; attempt++) {
    const { topics, brokers } = await connection.call(API_KEY.METADATA, 4, {
      topics: [{ name }],
      allowAutoTopicCreation: false,
    })
    const led = topics[0]!.partitions.filter(({ errorCode }) => errorCode === 0).length
    // Apache Kafka names a leader before that has opened its log. A single broker can be asked at this address.
    const isOpen = async () => (await endOffsets(address, name, partitions)).every((end) => end >= 0)
    if (led === partitions && (brokers.length > 1 || (await isOpen()))) return
    await sleep(25)
  }
  throw new Error(`not all partitions of ${name} got a leader`)
}

/** Builds a v2 batch of about `bytes` bytes, with records of pseudo-random content. */
export function batchOf(bytes: number, recordBytes = RECORD_BYTES): Buffer {
  const records = Array.from({ length: recordsInBatch(bytes, recordBytes) }, (_, index) => {
    const value = Buffer.allocUnsafe(Math.min(recordBytes, bytes))
    for (let i = 0, state = index + 1; i < value.length; i++) {
      state = (Math.imul(state, 1103515245) + 12345) >>> 0
      value[i] = state >>> 16
    }
    return { timestamp: Date.now(), key: null, value }
  })
  return buildBatch({ records })
}

export const recordsInBatch = (bytes: number, recordBytes: number): number =>
  Math.max(1, Math.floor(bytes / (recordBytes + 12)))

/**
 * Encodes a Produce request with acks=1 that has one batch for each of `partitions` consecutive partitions, starting at
 * partition `first`.
 */
export function produceRequest(topic: string, partitions: number, batch: Buffer, first = 0): Buffer {
  const partitionData = Array.from({ length: partitions }, (_, at) => ({ index: first + at, records: batch }))
  return Buffer.concat(
    encodeRequest(apiByKey(0), PRODUCE_VERSION, 1, 'bench', {
      acks: 1,
      timeoutMs: TIMEOUT_MS,
      topicData: [{ name: topic, partitionData }],
    }),
  )
}

/** Encodes a Fetch request without a session. `offsets` are the fetch offsets, by partition. */
export function fetchRequest(topic: string, offsets: readonly number[], maxBytes: number): Buffer {
  return Buffer.concat(
    encodeRequest(apiByKey(1), FETCH_VERSION, 1, 'bench', {
      maxWaitMs: 500,
      minBytes: 1,
      maxBytes,
      topics: [
        {
          topic,
          partitions: offsets.map((fetchOffset, partition) => ({
            partition,
            fetchOffset,
            partitionMaxBytes: PARTITION_MAX_BYTES,
          })),
        },
      ],
      forgottenTopicsData: [],
      rackId: '',
    }),
  )
}

export async function endOffsets(address: string, topic: string, partitions: number): Promise<number[]> {
  const connection = await Connection.open(address)
  try {
    const { topics } = await connection.call(API_KEY.LIST_OFFSETS, 5, {
      replicaId: -1,
      topics: [
        {
          name: topic,
          partitions: Array.from({ length: partitions }, (_, partitionIndex) => ({ partitionIndex, timestamp: -1n })),
        },
      ],
    })
    const found = [...topics[0]!.partitions].sort((a, b) => a.partitionIndex - b.partitionIndex)
    return found.map(({ offset }) => offset)
  } finally {
    connection.close()
  }
}

/** Sends one request on a new connection, and returns the response. */
export async function sendOnce(address: string, request: Buffer): Promise<Buffer> {
  const connection = await Connection.open(address)
  try {
    return await new Promise((resolve, reject) => {
      connection.listen(resolve, reject)
      connection.write(request)
    })
  } finally {
    connection.close()
  }
}
