import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { attempt, type ClusterClient, type Leader } from './cluster-client.ts'
import { Consumer } from './consumer.ts'
import { initProducerId, RETRIABLE } from './producer.ts'
import { must } from './violation.ts'
import type { Workload } from './workload.ts'
import type { World } from './world.ts'

/** When a follower is missing, the writes to one topic wait, and those to the other are refused. */
const TOPICS = { patient: {}, strict: { 'min.insync.replicas': '3' } }
const PARTITIONS = 3
const MAX_IN_FLIGHT = 5
const MAX_QUEUED = 8
const MAX_PAUSE_MS = 150

interface Batch {
  readonly value: string
  sequence: number
  isSent: boolean
}

interface Queue {
  readonly topic: string
  readonly partition: number
  readonly values: string[]
  /** The batches that are not acknowledged, oldest first. */
  batches: Batch[]
  nextSequence: number
  inFlight: number
  leaderId: number
  /** After an error, nothing is sent until all responses have arrived. */
  isDraining: boolean
}

/**
 * An idempotent producer that acts as librdkafka does. All partitions of a broker share a connection, on which it sends
 * without waiting for responses. If a batch is out of order, all partitions get a new epoch.
 */
export class LibrdkafkaProducer {
  readonly #world: World
  readonly #workload: Workload
  readonly #client: ClusterClient
  readonly #queues: Queue[] = Object.keys(TOPICS).flatMap((topic) =>
    Array.from({ length: PARTITIONS }, (_, partition) => {
      return {
        topic,
        partition,
        values: [],
        batches: [],
        nextSequence: 0,
        inFlight: 0,
        leaderId: -1,
        isDraining: false,
      }
    }),
  )
  #producerId = -1
  #epoch = 0
  #needsEpoch = false
  #firstOutOfOrder: string | undefined
  #isStopped = false

  constructor(world: World, workload: Workload) {
    this.#world = world
    this.#workload = workload
    this.#client = workload.client('librdkafka')
    this.#client.software = { name: 'librdkafka', version: '2.12.0' }
  }

  async start(): Promise<void> {
    for (const [name, configs] of Object.entries(TOPICS))
      await this.#workload.createTopic(this.#client, { name, partitions: PARTITIONS, replicationFactor: 3, configs })
    this.#run().catch((error: unknown) => this.#world.fail(error))
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Names the partitions that have batches left to send. */
  unfinished(): string[] {
    return this.#queues.filter(({ batches }) => batches.length > 0).map(nameOf)
  }

  async verify(): Promise<void> {
    const { history } = this.#workload
    for (const queue of this.#queues) {
      const { topic, partition, values } = queue
      const client = this.#workload.client(`verify-${nameOf(queue)}`)
      const { topicId } = (await client.findLeader(topic, partition, () => true))!
      await new Consumer(client, history, topic, partition).readAll()
      const stored = [...history.of(topicId, topic, partition).read.values()]
      const kind = stored.length < values.length ? 'an acknowledged record is lost' : 'a duplicate or reordered record'
      must(stored.join() === values.join(), kind, () => `${nameOf(queue)} has ${stored}`)
    }
    must(this.#firstOutOfOrder === undefined, 'unexpected error for a producer', () => this.#firstOutOfOrder!)
  }

  async #run(): Promise<void> {
    const client = this.#client
    while (this.#producerId < 0) this.#producerId = await initProducerId(client, client.anyBroker())
    while (!this.#isStopped || this.unfinished().length > 0) {
      if (!this.#isStopped && !this.#world.producersPaused) add(client.random.pick(this.#queues))
      if (this.#needsEpoch && this.#queues.every(({ inFlight }) => inFlight === 0)) this.#takeNewEpoch()
      if (!this.#needsEpoch) for (const queue of this.#queues) this.#flush(queue)
      await client.sleep(client.random.below(MAX_PAUSE_MS))
    }
  }

  /** No broker can recognize the renumbered batches, so those that are already in a log are stored again. */
  #takeNewEpoch(): void {
    this.#needsEpoch = false
    this.#epoch++
    for (const queue of this.#queues) {
      queue.nextSequence = 0
      for (const batch of queue.batches) batch.sequence = queue.nextSequence++
    }
  }

  #flush(queue: Queue): void {
    const leader = this.#client.leader(queue.topic, queue.partition)
    if (leader === undefined || queue.isDraining) this.#refresh()
    if (queue.inFlight === 0) queue.isDraining = false
    if (leader === undefined || queue.isDraining || (queue.inFlight > 0 && leader.id !== queue.leaderId)) return
    queue.leaderId = leader.id
    for (const batch of queue.batches)
      if (!batch.isSent && queue.inFlight < MAX_IN_FLIGHT)
        this.#send(queue, leader, batch).catch((error: unknown) => this.#world.fail(error))
  }

  #refresh(): void {
    if (this.#client.random.below(4) === 0) this.#client.refresh().catch((error: unknown) => this.#world.fail(error))
  }

  async #send(queue: Queue, { address, topicId }: Leader, batch: Batch): Promise<void> {
    const { topic, partition } = queue
    const records = buildBatch({
      records: [{ timestamp: this.#world.recordTimeMs(), key: null, value: Buffer.from(batch.value) }],
      producerId: this.#producerId,
      producerEpoch: this.#epoch,
      baseSequence: batch.sequence,
    })
    const topicData = [{ name: topic, topicId, partitionData: [{ index: partition, records }] }]
    const body = { acks: -1, timeoutMs: 1000 + this.#client.random.below(2500), topicData }
    batch.isSent = true
    queue.inFlight++
    const answer = await attempt(() => this.#client.request(address, API_KEY.PRODUCE, body, { version: 10 }))
    queue.inFlight--
    const { errorCode, baseOffset } = answer?.responses[0]?.partitionResponses[0] ?? {}
    if (errorCode === ErrorCode.NONE) {
      this.#workload.history.of(topicId, topic, partition).acknowledge(baseOffset!, batch.value)
      // librdkafka reports the earlier batches as delivered too.
      queue.batches = queue.batches.filter(({ sequence }) => sequence > batch.sequence)
      return
    }
    batch.isSent = false
    queue.isDraining = true
    if (errorCode !== undefined) this.#failed(queue, batch, errorCode as ErrorCode)
  }

  #failed(queue: Queue, batch: Batch, code: ErrorCode): void {
    if (batch !== queue.batches[0] && code === ErrorCode.NOT_ENOUGH_REPLICAS)
      this.#world.count('librdkafka: batches in flight behind a refused one')
    if (RETRIABLE.includes(code)) return
    const what = `librdkafka: ${nameOf(queue)} rejects ${batch.value} with ${errorName(code)}`
    const isFatal = code !== ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER || batch === queue.batches[0]
    must(!isFatal, 'unexpected error for a producer', () => what)
    // The run goes on, so that it also shows the duplicates which librdkafka writes next.
    this.#firstOutOfOrder ??= what
    this.#needsEpoch = true
  }
}

const nameOf = ({ topic, partition }: Queue): string => `${topic}-${partition}`

function add(queue: Queue): void {
  if (queue.batches.length >= MAX_QUEUED) return
  const value = `${nameOf(queue)}:${queue.values.length}`
  queue.values.push(value)
  queue.batches.push({ value, sequence: queue.nextSequence++, isSent: false })
}
