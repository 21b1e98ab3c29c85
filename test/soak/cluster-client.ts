import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { batches } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { readRecords } from '../../protocol/records/record.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { Peer, PeerError } from '../../src/net/peer.ts'
import { readPropertiesFile } from '../../src/node/config/config.ts'
import { clientSecurity } from '../../src/node/connectors.ts'
import { expect, Violation } from './content.ts'
import type { SoakNode } from './nodes.ts'
import type { Access } from './secured.ts'
import { sleep, until } from './waiting.ts'

/** The client uses the newest request versions that identify topics by name instead of by id. */
const PRODUCE_VERSION = 11
const FETCH_VERSION = 12
const REQUEST_TIMEOUT_MS = 3000
const ISR_WITHIN_MS = 90_000
const READ_WITHIN_MS = 60_000

export interface PartitionState {
  readonly topic: string
  readonly index: number
  readonly leader: number
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

interface Nodes {
  readonly brokers: readonly Pick<SoakNode, 'id' | 'isRunning'>[]
  readonly access?: Access | undefined
  node(id: number): Pick<SoakNode, 'address'>
}

export interface Stored {
  readonly offset: number
  readonly value: string
}

/**
 * A client that never retries. It sends each request to one given node or to any broker, and returns the error code.
 */
export class ClusterClient {
  /** The ids of the brokers that the method `any` skips when it picks a broker for a request. */
  readonly avoided: Set<number> = new Set()
  readonly #nodes: Nodes
  readonly #system = createSystem()
  readonly #peers = new Map<number, Promise<Peer>>()

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  /** Returns the connection to a node, reconnecting if the previous connection has closed. */
  async peer(id: number): Promise<Peer> {
    let peer = this.#peers.get(id)
    if (peer === undefined || (await peer.catch(() => undefined))?.closed !== false) {
      const { access } = this.#nodes
      peer = Peer.connect({
        ...(access && (await clientSecurity(this.#system, readPropertiesFile(access.commandConfig)))),
        system: this.#system,
        address: this.#nodes.node(id).address,
        clientId: 'soak',
        connectTimeoutMs: REQUEST_TIMEOUT_MS,
        requestTimeoutMs: REQUEST_TIMEOUT_MS,
      })
      peer.catch(() => {})
      this.#peers.set(id, peer)
    }
    return peer
  }

  /** Returns the response of the first running broker that answers. */
  async any<T>(ask: (peer: Peer) => Promise<T>): Promise<T> {
    let failure: unknown = new Error('no broker is running')
    for (const { id, isRunning } of this.#nodes.brokers) {
      if (!isRunning || this.avoided.has(id)) continue
      try {
        return await ask(await this.peer(id))
      } catch (error) {
        failure = error
      }
    }
    throw failure
  }

  async createTopic(
    name: string,
    partitions: number,
    replicationFactor: number,
    configs: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    await until(
      30_000,
      `topic ${name} was not created`,
      () => this.tryToCreate(name, partitions, replicationFactor, configs),
      (code) => code === ErrorCode.NONE || code === ErrorCode.TOPIC_ALREADY_EXISTS,
    )
    await this.waitForIsr([name])
  }

  async tryToCreate(
    name: string,
    numPartitions: number,
    replicationFactor: number,
    configs: Readonly<Record<string, string>> = {},
  ): Promise<number> {
    const topic = {
      name,
      numPartitions,
      replicationFactor,
      assignments: [],
      configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
    }
    const { topics } = await this.any((peer) =>
      peer.send(API_KEY.CREATE_TOPICS, { topics: [topic], timeoutMs: REQUEST_TIMEOUT_MS }),
    )
    return topics[0]!.errorCode
  }

  /**
   * Returns the state of the partitions according to the metadata of the broker `id`. If `id` is omitted, any broker is
   * asked.
   */
  async partitions(topics: readonly string[] | null, id?: number): Promise<PartitionState[]> {
    const ask = (peer: Peer) =>
      peer.send(API_KEY.METADATA, { topics: topics?.map((name) => ({ name })) ?? null, allowAutoTopicCreation: false })
    const answer = id === undefined ? await this.any(ask) : await ask(await this.peer(id))
    return answer.topics.flatMap(({ name, errorCode, partitions }) => {
      if (errorCode !== ErrorCode.NONE) throw new Error(`${name}: ${errorName(errorCode)}`)
      return partitions.map(({ partitionIndex, leaderId, leaderEpoch, replicaNodes, isrNodes }) => ({
        topic: name!,
        index: partitionIndex,
        leader: leaderId,
        leaderEpoch,
        replicas: replicaNodes,
        isr: isrNodes,
      }))
    })
  }

  async partition(topic: string, index = 0): Promise<PartitionState> {
    return (await this.partitions([topic])).find((partition) => partition.index === index)!
  }

  /**
   * Waits until every running broker reports that all replicas of these topics are in sync. If `topics` is null, all
   * topics are checked.
   */
  async waitForIsr(topics: readonly string[] | null): Promise<void> {
    const isInSync = (all: readonly PartitionState[]) =>
      all.length > 0 && all.every(({ isr, replicas, leader }) => leader >= 0 && isr.length === replicas.length)
    for (const { id, isRunning } of this.#nodes.brokers) {
      if (!isRunning) continue
      await until(ISR_WITHIN_MS, `not all replicas were in sync`, () => this.partitions(topics, id), isInSync)
    }
  }

  /** Sends one Produce request to the broker with the id `to`. @throws PeerError if there is no response */
  async produce(
    to: number,
    topic: string,
    index: number,
    values: readonly string[],
    { acks = -1, timeoutMs = 1000 } = {},
  ): Promise<{ errorCode: number; baseOffset: number }> {
    const records = buildBatch({
      records: values.map((value) => ({ timestamp: Date.now(), key: null, value: Buffer.from(value) })),
    })
    const body = { acks, timeoutMs, topicData: [{ name: topic, partitionData: [{ index, records }] }] }
    const peer = await this.peer(to)
    const { responses } = await peer.send(API_KEY.PRODUCE, body, { version: PRODUCE_VERSION })
    return responses[0]!.partitionResponses[0]!
  }

  /**
   * Sends one Fetch request with the isolation level read_uncommitted. The result's `next` is the offset that follows
   * the last returned batch.
   */
  async fetch(from: number, topic: string, index: number, fetchOffset: number) {
    const partitions = [{ partition: index, fetchOffset, partitionMaxBytes: 1 << 20 }]
    const body = {
      maxWaitMs: 100,
      minBytes: 1,
      maxBytes: 1 << 22,
      topics: [{ topic, partitions }],
      forgottenTopicsData: [],
    }
    const peer = await this.peer(from)
    const { responses } = await peer.send(API_KEY.FETCH, body, { version: FETCH_VERSION })
    const { errorCode, highWatermark, records } = responses[0]!.partitions[0]!
    const stored: Stored[] = []
    let next = fetchOffset
    for (const batch of batches(records ?? Buffer.alloc(0))) {
      expect(batch.verifyCrc(), () => `${topic}-${index}: the batch at ${batch.baseOffset} has a wrong CRC`)
      next = batch.lastOffset + 1
      if (batch.isControl) continue
      for (const { offset, value } of readRecords(batch))
        if (Number(offset) >= fetchOffset) stored.push({ offset: Number(offset), value: value?.toString() ?? '' })
    }
    return { errorCode, highWatermark: Number(highWatermark), stored, next }
  }

  /** Reads all of a partition's records, up to the high watermark, from the current leader. */
  async readAll(topic: string, index: number): Promise<Stored[]> {
    const all: Stored[] = []
    const deadline = performance.now() + READ_WITHIN_MS
    for (let next = 0; ;) {
      if (performance.now() > deadline) throw new Violation(`${topic}-${index} could not be read to its end`)
      try {
        const { leader } = await this.partition(topic, index)
        const answer = await this.fetch(leader, topic, index, next)
        if (answer.errorCode !== ErrorCode.NONE) throw new PeerError('EFETCH', errorName(answer.errorCode))
        for (const record of answer.stored) all.push(record)
        next = answer.next
        if (next >= answer.highWatermark) return all
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
        await sleep(100)
      }
    }
  }

  /** Returns the node id of the metadata quorum's leader, and its leader epoch. */
  async controller(): Promise<{ leader: number; epoch: number }> {
    const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
    const answer = await this.any((peer) => peer.send(API_KEY.DESCRIBE_QUORUM, { topics }))
    const partition = answer.topics[0]?.partitions[0]
    if (answer.errorCode !== ErrorCode.NONE || partition === undefined)
      throw new Error(`DescribeQuorum: ${errorName(answer.errorCode)}`)
    return { leader: partition.leaderId, epoch: partition.leaderEpoch }
  }

  /** Returns a partition's eligible leader replicas and its last known leader (KIP-966). */
  async eligible(topic: string, index = 0): Promise<{ elr: readonly number[]; lastKnown: readonly number[] }> {
    const answer = await this.any((peer) =>
      peer.send(API_KEY.DESCRIBE_TOPIC_PARTITIONS, {
        topics: [{ name: topic }],
        cursor: null,
        responsePartitionLimit: 1000,
      }),
    )
    const partition = answer.topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === index)!
    return { elr: partition.eligibleLeaderReplicas ?? [], lastKnown: partition.lastKnownElr ?? [] }
  }

  async close(): Promise<void> {
    for (const peer of this.#peers.values()) (await peer.catch(() => undefined))?.close()
    this.#peers.clear()
  }
}
