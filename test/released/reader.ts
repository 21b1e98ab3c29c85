import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { AbortedTransactions } from '../../protocol/records/aborted-transactions.ts'
import { batches } from '../../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../../protocol/records/record.ts'
import { Wire } from '../api/harness.ts'
import { until } from '../until.ts'

const TOPIC = 2
const SET_FOR_TOPIC = 1
const EARLIEST = -2
const READ_COMMITTED = 1

/**
 * A test client that reads records and groups from a cluster. It looks up partition leaders and coordinators through a
 * single bootstrap node.
 */
export class Reader {
  readonly port: number

  constructor(port: number) {
    this.port = port
  }

  async ask<T>(port: number, question: (wire: Wire) => Promise<T>): Promise<T> {
    const wire = await Wire.open(port)
    try {
      return await question(wire)
    } finally {
      wire.close()
    }
  }

  leaderPort(topic: string, partition: number): Promise<number> {
    return until(async () => {
      const request = { topics: [{ name: topic }] }
      const { topics, brokers } = await this.ask(this.port, (wire) => wire.send(API_KEY.METADATA, 9, request))
      const { leaderId } = topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === partition)!
      return brokers.find(({ nodeId }) => nodeId === leaderId)?.port
    })
  }

  /** Returns all records of a partition as a consumer gets them, by default one with read_committed. */
  async records(topic: string, partition: number, isolationLevel = READ_COMMITTED): Promise<DecodedRecord[]> {
    const port = await this.leaderPort(topic, partition)
    return this.ask(port, async (wire) => {
      const earliest = {
        topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: BigInt(EARLIEST) }] }],
      }
      const { topics } = await wire.send(API_KEY.LIST_OFFSETS, 5, { replicaId: -1, ...earliest })
      const found: DecodedRecord[] = []
      for (let fetchOffset = Number(topics[0]!.partitions[0]!.offset); ;) {
        const partitions = [{ partition, fetchOffset, partitionMaxBytes: 1 << 20 }]
        const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topic, partitions }], forgottenTopicsData: [] }
        const { responses } = await wire.send(API_KEY.FETCH, 11, { ...request, isolationLevel })
        const { errorCode, records, highWatermark, lastStableOffset, abortedTransactions } =
          responses[0]!.partitions[0]!
        if (errorCode !== ErrorCode.NONE) throw new Error(`${topic}-${partition}: error ${errorCode}`)
        const aborted = new AbortedTransactions(abortedTransactions ?? [])
        for (const batch of batches(records ?? Buffer.alloc(0))) {
          if (!aborted.has(batch) && !batch.isControl)
            found.push(...[...readRecords(batch)].filter(({ offset }) => offset >= fetchOffset))
          fetchOffset = batch.nextOffset
        }
        if (fetchOffset >= Number(isolationLevel === READ_COMMITTED ? lastStableOffset : highWatermark)) return found
      }
    })
  }

  coordinatorPort(groupId: string): Promise<number> {
    return until(async () => {
      const request = { keyType: 0, coordinatorKeys: [groupId] }
      const { coordinators } = await this.ask(this.port, (wire) => wire.send(API_KEY.FIND_COORDINATOR, 4, request))
      return coordinators[0]!.errorCode === ErrorCode.NONE ? coordinators[0]!.port : undefined
    })
  }

  /** Joins a group with the protocol of KIP-848 and leaves it. Returns the error code of the join. */
  async visit(groupId: string): Promise<number> {
    const member = { groupId, memberId: 'visitor' }
    const join = { memberEpoch: 0, rebalanceTimeoutMs: 60_000, subscribedTopicNames: ['orders'], topicPartitions: [] }
    return this.ask(await this.coordinatorPort(groupId), async (wire) => {
      const { errorCode } = await wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, { ...member, ...join })
      await wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, { ...member, memberEpoch: -1 })
      return errorCode
    })
  }

  async offsets(groupId: string, topic: string, partitionIndexes: number[]): Promise<number[]> {
    const port = await this.coordinatorPort(groupId)
    return until(async () => {
      const request = { groups: [{ groupId, topics: [{ name: topic, partitionIndexes }] }] }
      const { groups } = await this.ask(port, (wire) => wire.send(API_KEY.OFFSET_FETCH, 8, request))
      const { errorCode, topics } = groups[0]!
      if (errorCode !== ErrorCode.NONE) return undefined
      return topics[0]!.partitions.map(({ committedOffset }) => Number(committedOffset))
    })
  }

  async configs(topic: string): Promise<Record<string, string | null>> {
    const request = { resources: [{ resourceType: TOPIC, resourceName: topic, configurationKeys: null }] }
    const { results } = await this.ask(this.port, (wire) => wire.send(API_KEY.DESCRIBE_CONFIGS, 4, request))
    const set = results[0]!.configs.filter(({ configSource }) => configSource === SET_FOR_TOPIC)
    return Object.fromEntries(set.map(({ name, value }) => [name, value]))
  }
}
