import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { BATCH_OVERHEAD } from '../../../protocol/records/batch.ts'
import { buildBatch, type RecordInput } from '../../../protocol/records/build.ts'
import { isObject } from '../../base/json/value.ts'
import { OrderedTasks } from '../../base/scheduling/ordered-tasks.ts'
import { ownLoopTurn } from '../../base/system/loop-turns.ts'
import { isCompacted, maxBatchBytes, type TopicConfig } from '../../log/topic-config.ts'
import type { TopicImage } from '../../metadata/image.ts'
import { BatchFiller, upperSizeOf } from '../client/batch-filler.ts'
import { ACKS, produceBatch } from '../client/produce.ts'
import { lookUpTopics } from '../client/topics.ts'
import { checkedRecords, inSteps, listOfRecords } from '../records/given-records.ts'
import type { PlacedRecord } from '../records/record-file.ts'
import { partitionOf, statedOf } from '../records/stated-formats.ts'
import { applied } from './cluster-admin.ts'
import { encodedRecords } from './cluster-records.ts'
import type { ClusterView, Leader } from './cluster-view.ts'
import { connectionTo } from './local-connection.ts'
import { CAUGHT_UP_WITHIN_MS, lateFollower } from './readiness.ts'
import type { ProducedRecord } from './types.ts'

class RefusedWrite extends ExpectedError {}

/** The time limit for the replication of one batch. */
const TIMEOUT_MS = 10_000

/**
 * Pending records are encoded into batches once this many records and headers have accumulated. Keeping more of them as
 * objects would use too much heap.
 */
const MAX_UNENCODED = 10_000

const writesByTopic = new WeakMap<ClusterView, OrderedTasks<string>>()

/**
 * Runs the writes to a topic in the order in which they were requested.
 * @param isLong true if `write` yields to the event loop before finishing. Later writes are then queued, so that they
 *   cannot overtake this write.
 */
function inOrder<T>(view: ClusterView, topic: string, isLong: boolean, write: () => Promise<T>): Promise<T> {
  if (!writesByTopic.has(view)) writesByTopic.set(view, new OrderedTasks())
  const writes = writesByTopic.get(view)!
  return isLong || writes.has(topic) ? writes.run(topic, write) : write()
}

/**
 * Validates the records that a test passes in, and writes them to a topic. If any record is invalid, none is written. A
 * long list is processed in steps, so that it does not block the event loop.
 *
 * @param nowMs timestamp of records that have none
 * @param create the settings with which a missing topic is created, whatever `auto.create.topics.enable` says
 */
export async function produce(
  view: ClusterView,
  name: string,
  given: unknown,
  nowMs: number,
  brokerMs: number,
  create?: NewTopicSettings,
): Promise<ProducedRecord[]> {
  const records = [...listOfRecords(given, 'produce')]
  // Serialize the records in chunks, so that a long list does not block the event loop. Do the first chunk
  // synchronously, in case the caller modifies its records before awaiting the result.
  const [first = []] = inSteps(checkedRecords(records, 'produce'))
  const steps = function* () {
    yield first
    yield* inSteps(checkedRecords(records, 'produce', first.length))
  }
  return inOrder(
    view,
    name,
    first.length < records.length || (create !== undefined && !view.findTopic(name)),
    async () => {
      // A call with an invalid record must not auto-create the topic, so validate all records first. Iterating over
      // `steps()` does the validation.
      if (view.findTopic(name) === undefined) for (const step of steps()) if (step !== first) await ownLoopTurn()
      return (await prepareWrite(view, await topicToWrite(view, name, create), steps(), nowMs, brokerMs))()
    },
  )
}

/** Returns a topic, auto-creating it if needed and allowed by `auto.create.topics.enable`. */
async function topicToWrite(view: ClusterView, name: string, create?: NewTopicSettings): Promise<TopicImage> {
  if (view.findTopic(name) === undefined && create !== undefined)
    await view.changing('produce()', createTopic(view, name, create))
  else if (view.findTopic(name) === undefined) {
    const { broker } = await view.brokerAtController()
    const { errorCode } = (
      await view.changing('produce()', lookUpTopics(connectionTo(broker), [name], { create: true }))
    )[0]!
    if (errorCode === ErrorCode.INVALID_TOPIC_EXCEPTION) throw new RangeError(`${name} is not a valid name of a topic`)
    if (errorCode === ErrorCode.NONE) await applied(view, ({ topics }) => topics.byName.has(name))
  }
  return view.topic(name)
}

interface NewTopicSettings {
  readonly partitions?: number | undefined
  readonly replicationFactor?: number | undefined
  readonly config?: Readonly<Record<string, unknown>> | undefined
}

async function createTopic(view: ClusterView, name: string, settings: NewTopicSettings): Promise<void> {
  const { partitions = -1, replicationFactor = -1, config = {} } = settings
  if (!(Number.isInteger(partitions) && Number.isInteger(replicationFactor) && isObject(config)))
    throw new TypeError(`topic ${name}: partitions and replicationFactor must be whole numbers, and config an object`)
  const configs = Object.fromEntries(Object.entries(config).map(([key, value]) => [key, String(value)]))
  const { broker } = await view.brokerAtController()
  await broker.createTopics([{ name, partitions, replicationFactor, configs }]).catch((cause) => {
    throw new RangeError(cause.message, { cause })
  })
  await applied(view, ({ topics }) => topics.byName.has(name))
}

/** Writes the records that `prepareWrite` has validated. */
export type Write = () => Promise<ProducedRecord[]>

/**
 * Validates records, assigns them to the partitions of a topic, and returns a function that writes them. Because
 * writing is a separate step, nothing is written if any record is invalid.
 *
 * @param nowMs timestamp of records that have none
 * @throws RangeError if a record is invalid; the message names the record
 */
export async function prepareWrite(
  view: ClusterView,
  topic: TopicImage,
  steps: Iterable<readonly PlacedRecord[]>,
  nowMs: number,
  brokerMs = nowMs,
): Promise<Write> {
  const count = topic.partitions.size
  const stated = statedOf(view.formats, topic.name)
  const indexOf = ({ partition, key, partitioner = stated.partitioner }: PlacedRecord): number =>
    partition ?? (key === null ? 0 : partitionOf({ partitioner }, key, count))
  const byPartition = new Map<number, PartitionBatches>()
  let stepCount = 0
  let position = 0
  let unencoded = 0
  for (const step of steps) {
    if (stepCount++ > 0) await ownLoopTurn()
    for (const record of await encodedRecords(view, topic.name, step)) {
      const { key, value, headers, timestamp = nowMs, place } = record
      const index = indexOf(record)
      if (index >= count)
        throw new RangeError(`${place}: topic ${topic.name} has no partition ${index}, only 0 to ${count - 1}`)
      if (!byPartition.has(index)) byPartition.set(index, new PartitionBatches(await view.leaderOf(topic.name, index)))
      byPartition.get(index)!.add({ key, value, headers, timestamp, place, position: position++ }, brokerMs)
      unencoded += 1 + headers.length
    }
    if (unencoded < MAX_UNENCODED) continue
    await ownLoopTurn()
    for (const batches of byPartition.values()) batches.closeBatch()
    unencoded = 0
  }
  for (const batches of byPartition.values()) batches.closeBatch()
  return async () => {
    const results = new Array<ProducedRecord>(position)
    const write = async ([partition, { closed }]: [number, PartitionBatches]) => {
      for (const batch of closed) {
        if (stepCount > 1) await ownLoopTurn()
        const baseOffset = await append(view, topic, partition, batch)
        for (const [i, at] of batch.positions.entries()) results[at] = { partition, offset: baseOffset + i }
      }
    }
    await Promise.all([...byPartition].map(write))
    return results
  }
}

interface Placed extends RecordInput {
  readonly place: string
  /** The record's index in the caller's list of records. */
  readonly position: number
}

function check(record: Placed, config: TopicConfig, brokerMs: number): void {
  const refuse = (problem: string) => new RangeError(`${record.place}: ${problem}`)
  if (record.key === null && isCompacted(config)) throw refuse('a record of a compacted topic needs a key')
  const limit = maxBatchBytes(config)
  const mayBeTooLarge = BATCH_OVERHEAD + upperSizeOf(record) > limit
  if (mayBeTooLarge && ((record.value?.length ?? 0) > limit || buildBatch({ records: [record] }).length > limit))
    throw refuse(`the record is larger than ${limit} bytes: raise max.message.bytes of the topic`)
  if (record.timestamp < 0 || config['message.timestamp.type'] !== 'CreateTime') return
  const aheadMs = record.timestamp - brokerMs
  const key = aheadMs > 0 ? 'message.timestamp.after.max.ms' : 'message.timestamp.before.max.ms'
  if (Math.abs(aheadMs) > config[key])
    throw refuse(`the timestamp is ${Math.abs(aheadMs)} ms from the broker's time: raise ${key} of the topic`)
}

interface EncodedBatch {
  readonly bytes: Buffer
  /** For each record of the batch, its index in the caller's list of records. */
  readonly positions: readonly number[]
  /** Identifies the batch's first record in an error message. */
  readonly place: string
}

/** Groups the records of one partition into batches that stay within the topic's limit on the batch size. */
class PartitionBatches {
  readonly leader: Leader
  readonly closed: EncodedBatch[] = []
  readonly #filler = new BatchFiller<Placed>((records) => {
    const positions = records.map(({ position }) => position)
    this.closed.push({ bytes: buildBatch({ records }), positions, place: records[0]!.place })
  })

  constructor(leader: Leader) {
    this.leader = leader
  }

  /**
   * Adds a record to the open batch, or starts a new batch if the record does not fit. Throws a RangeError if the topic
   * does not accept the record.
   */
  add(record: Placed, brokerMs: number): void {
    const { config } = this.leader.partition.log
    check(record, config, brokerMs)
    this.#filler.add(record, maxBatchBytes(config))
  }

  closeBatch(): void {
    this.#filler.closeBatch()
  }
}

/**
 * Appends a batch and waits until all in-sync replicas have it. Resolves with the offset of the batch's first record.
 * If the leader changes meanwhile, the batch is sent again only if the new leader cannot have it.
 */
async function append(view: ClusterView, topic: TopicImage, index: number, { bytes, place }: EncodedBatch) {
  const name = `${topic.name}-${index}`
  for (;;) {
    const leader = view.findLeader(topic.name, index) ?? (await view.leaderOf(topic.name, index))
    const { leaderEpoch } = leader.partition
    const { logEndOffset } = leader.partition.log
    const answer = await sendToLeader(view, topic, leader, bytes)
    if (answer?.errorCode === ErrorCode.NONE) return answer.baseOffset
    if (answer?.errorCode === ErrorCode.NOT_ENOUGH_REPLICAS && (await regainsMinIsr(view, leader))) continue
    if (answer !== undefined) {
      const detail = answer.errorMessage ? ` (${answer.errorMessage})` : ''
      throw new RefusedWrite(`${place}: ${name} answered ${errorName(answer.errorCode)}${detail}`)
    }
    const { log } = (await view.leaderOf(topic.name, index)).partition
    if (log.logEndOffset > logEndOffset && log.epochOf(logEndOffset) <= leaderEpoch)
      throw new Error(`${place}: the leader of ${name} changed during the write, which may have been stored`)
  }
}

/** Waits for the followers that are catching up, and returns whether enough replicas are in sync then. */
async function regainsMinIsr(view: ClusterView, { partition }: Leader): Promise<boolean> {
  const { topic, index } = partition
  await view.waits.patiently(CAUGHT_UP_WITHIN_MS, () => {
    const known = view.findTopic(topic)?.partitions.get(index)
    return known && !partition.hasEnoughInSync ? lateFollower(view.connectedBrokers, topic, known) : undefined
  })
  return partition.hasEnoughInSync
}

/** Resolves with the leader's response, or with undefined when another broker has replaced the leader. */
async function sendToLeader(view: ClusterView, topic: TopicImage, { broker, partition }: Leader, records: Buffer) {
  const { index } = partition
  const batch = { topic: topic.name, topicId: topic.id, partition: index, records }
  // Allow internal topics, so that a test can import schemas by writing to `_schemas`. Broker-owned topics such as
  // `__consumer_offsets` remain protected.
  const options = { acks: ACKS.ALL, timeoutMs: TIMEOUT_MS, allowInternal: true }
  const isReplaced = () =>
    view.nodes().length > 0 &&
    (view.image.topics.byId.get(topic.id)?.partitions.get(index)?.leader ?? broker.nodeId) !== broker.nodeId
  let isOver = false
  const answering = produceBatch(connectionTo(broker), batch, options)
  // No response will ever arrive from a leader that a test has killed.
  const replacing =
    view.nodes().length > 1 ? [view.waits.atMost(Number.POSITIVE_INFINITY, () => isOver || isReplaced())] : []
  try {
    const progress = () => `${topic.name}-${index} has not replicated the records`
    const answer = await view.waits.for(Promise.race([answering, ...replacing]), progress, {}, 2 * TIMEOUT_MS)
    return !answer || (answer.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER && isReplaced()) ? undefined : answer
  } finally {
    isOver = true
  }
}
