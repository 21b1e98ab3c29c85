import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../protocol/api/index.ts'
import { ErrorCode, errorName } from '../protocol/errors.ts'
import { Connection } from './connection.ts'
import { batchOf, PRODUCE_VERSION } from './workload.ts'

const BUSY_TOPIC = 'busy'
const TOPIC_PARTITIONS = 6
const TOPICS_AT_ONCE = 100
const RECORD_BYTES = 100
const TIMEOUT_MS = 300_000
/** Each poll asks for all partitions, which must not slow the brokers down. */
const POLL_MS = 250

export interface LedPartition {
  readonly topic: string
  readonly index: number
  readonly leaderId: number
  readonly isInSync: boolean
  readonly hasPreferredLeader: boolean
}

/** A client of a cluster with one busy partition and many quiet ones. Each broker has a replica of all of them. */
export class QuietCluster {
  readonly #bootstrap: readonly string[]
  readonly #connections = new Map<number, Connection>()
  readonly #records: Buffer
  #topics = 0
  #busy: LedPartition | undefined
  #quiet: LedPartition[] = []

  /** @param bootstrap the addresses of the brokers 1, 2, ... */
  constructor(bootstrap: readonly string[], recordBytes = RECORD_BYTES) {
    this.#records = batchOf(recordBytes)
    this.#bootstrap = bootstrap
  }

  /** Adds quiet topics, with one record in each partition, until they have at least `partitions`. */
  async growTo(partitions: number): Promise<void> {
    if (this.#busy === undefined) await this.#create([BUSY_TOPIC], 1)
    const topics = Math.ceil(partitions / TOPIC_PARTITIONS)
    while (this.#topics < topics) {
      const length = Math.min(topics - this.#topics, TOPICS_AT_ONCE)
      await this.#create(
        Array.from({ length }, () => `quiet-${this.#topics++}`),
        TOPIC_PARTITIONS,
      )
    }
    await this.untilAll(({ isInSync }) => isInSync)
    await this.#poll(async () => {
      if ((await this.#describe()).every(({ hasPreferredLeader }) => hasPreferredLeader)) return true
      const request = { electionType: 0, topicPartitions: null, timeoutMs: TIMEOUT_MS }
      await (await this.#connection(1)).call(API_KEY.ELECT_LEADERS, 2, request)
      return false
    })
    const all = await this.#describe()
    this.#busy = all.find(({ topic }) => topic === BUSY_TOPIC)
    this.#quiet = all.filter((each) => each !== this.#busy)
  }

  /** Writes one record with acks=all, and waits for the response. */
  async write(to: 'busy' | 'random'): Promise<void> {
    const target = to === 'busy' ? this.#busy! : this.#quiet[Math.floor(Math.random() * this.#quiet.length)]!
    const code = await this.#produce(target.leaderId, [target])
    if (code !== ErrorCode.NONE) throw new Error(`a write to ${target.topic} failed: ${errorName(code)}`)
  }

  untilAll(holds: (partition: LedPartition) => boolean): Promise<void> {
    return this.#poll(async () => (await this.#describe()).every(holds))
  }

  /** The next request connects again. */
  disconnect(): void {
    for (const connection of this.#connections.values()) connection.close()
    this.#connections.clear()
  }

  async #create(names: readonly string[], numPartitions: number): Promise<void> {
    const layout = { numPartitions, replicationFactor: this.#bootstrap.length, assignments: [], configs: [] }
    const request = { topics: names.map((name) => ({ name, ...layout })), timeoutMs: TIMEOUT_MS }
    const { topics } = await (await this.#connection(1)).call(API_KEY.CREATE_TOPICS, 4, request)
    // An overloaded cluster may carry out a forwarded request twice.
    const created: readonly number[] = [ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS]
    const failed = topics.find(({ errorCode }) => !created.includes(errorCode))
    if (failed !== undefined) throw new Error(`${failed.name} was not created: ${errorName(failed.errorCode)}`)
    await this.#poll(async () => {
      const led = (await this.#describe(names)).filter(({ leaderId }) => leaderId > 0)
      if (led.length < names.length * numPartitions) return false
      const writes = [...Map.groupBy(led, ({ leaderId }) => leaderId)].map(([id, own]) => this.#produce(id, own))
      return (await Promise.all(writes)).every((code) => code === ErrorCode.NONE)
    })
  }

  /** Returns the first error, if there is one. */
  async #produce(leaderId: number, partitions: readonly LedPartition[]): Promise<number> {
    const topicData = [...Map.groupBy(partitions, ({ topic }) => topic)].map(([name, own]) => ({
      name,
      partitionData: own.map(({ index }) => ({ index, records: this.#records })),
    }))
    const request = { acks: -1, timeoutMs: TIMEOUT_MS, topicData }
    const { responses } = await (await this.#connection(leaderId)).call(API_KEY.PRODUCE, PRODUCE_VERSION, request)
    const codes = responses.flatMap(({ partitionResponses }) => partitionResponses.map(({ errorCode }) => errorCode))
    return codes.find((code) => code !== ErrorCode.NONE) ?? ErrorCode.NONE
  }

  async #describe(names?: readonly string[]): Promise<LedPartition[]> {
    const request = { topics: names?.map((name) => ({ name })) ?? null, allowAutoTopicCreation: false }
    const { topics } = await (await this.#connection(1)).call(API_KEY.METADATA, 4, request)
    return topics
      .filter(({ isInternal }) => !isInternal)
      .flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, leaderId, isrNodes, replicaNodes }) => ({
          topic: name!,
          index: partitionIndex,
          leaderId,
          isInSync: isrNodes.length === replicaNodes.length,
          hasPreferredLeader: leaderId === replicaNodes[0],
        })),
      )
  }

  async #poll(isDone: () => Promise<boolean>): Promise<void> {
    const endMs = performance.now() + TIMEOUT_MS
    while (!(await isDone())) {
      if (performance.now() > endMs) throw new Error(`the partitions have not settled within ${TIMEOUT_MS} ms`)
      await sleep(POLL_MS)
    }
  }

  async #connection(id: number): Promise<Connection> {
    if (!this.#connections.has(id)) this.#connections.set(id, await Connection.open(this.#bootstrap[id - 1]!))
    return this.#connections.get(id)!
  }
}
