import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { BatchView } from '../../protocol/records/batch.ts'
import { isInternalTopic } from '../api/topics.ts'
import type { ClockShift } from '../base/adjustable-time.ts'
import type { Offset } from '../base/brand.ts'
import type { Timers } from '../base/time.ts'
import { type MetadataImage, RESOURCE, type TopicImage } from '../metadata/image.ts'
import type { BrokerPart } from '../node/broker/broker-part.ts'
import type { TopicToCreate } from '../node/config/config-sources.ts'
import type { ClusterAdmin } from './cluster-admin.ts'
import { committedBatches } from './messages.ts'
import { waitFor } from './wait-for.ts'

/** Records of a partition as they are stored. */
interface StoredPartition {
  readonly index: number
  readonly logStartOffset: Offset
  readonly batches: readonly Buffer[]
}

interface StoredTopic {
  readonly topic: TopicToCreate
  readonly partitions: readonly StoredPartition[]
}

/** Committed offsets of a group in one topic. */
interface StoredOffsets {
  readonly topic: string
  readonly partitions: readonly {
    readonly partitionIndex: number
    readonly committedOffset: Offset
    readonly metadata: string | null
  }[]
}

interface Snapshot {
  readonly topics: readonly StoredTopic[]
  readonly groups: ReadonlyMap<string, readonly StoredOffsets[]>
  /** Of the clock. With those of a later time, the records would be older than they were. */
  readonly steps: ClockShift['steps']
}

const MAX_BYTES = 256 * 1024 * 1024
/** Commits without being a member of the group. */
const SIMPLE_CONSUMER = { generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null, retentionTimeMs: -1 }

/** Keeps copies of topics, committed records and group offsets in memory, and brings them back. */
export class Snapshots {
  readonly #state: ClusterAdmin
  readonly #timers: Timers
  readonly #shift: ClockShift
  readonly #known = new Map<string, Snapshot>()

  constructor(state: ClusterAdmin, timers: Timers, shift: ClockShift) {
    this.#shift = shift
    this.#state = state
    this.#timers = timers
  }

  /** Keeps what there is now under a name; an earlier snapshot of that name is replaced. */
  async take(name: string): Promise<void> {
    await this.#state.transactionsEnded()
    const { steps } = this.#shift
    const { image } = this.#state
    const topics = [...image.topics.byName.values()].filter((topic) => !isInternalTopic(topic.name))
    const stored: StoredTopic[] = []
    let bytes = 0
    for (const topic of topics) {
      const partitions = await Promise.all([...topic.partitions.keys()].map((index) => this.#copy(topic.name, index)))
      bytes += partitions.flatMap((partition) => partition.batches).reduce((sum, { length }) => sum + length, 0)
      if (bytes > MAX_BYTES) throw new RangeError(`a snapshot holds up to ${MAX_BYTES / 1024 / 1024} MiB of records`)
      stored.push({ topic: creationOf(topic, image), partitions })
    }
    const groups = (await Promise.all(this.#state.brokers.map((broker) => offsetsOf(broker, image)))).flat()
    this.#known.set(name, { topics: stored, groups: new Map(groups), steps })
  }

  async #copy(topic: string, index: number): Promise<StoredPartition> {
    const { partition } = await this.#state.leaderOf(topic, index)
    const { log, highWatermark } = partition
    if (log.lastStableOffset() < highWatermark)
      throw new Error(`${topic}-${index} has an open transaction: commit or abort it before a snapshot`)
    const copied: Buffer[] = []
    let bytes = 0
    for await (const batch of committedBatches(partition)) {
      bytes += batch.sizeInBytes
      if (bytes > MAX_BYTES) break
      copied.push(withoutProducer(batch))
    }
    return { index, logStartOffset: log.logStartOffset, batches: copied }
  }

  /** Replaces everything by what there was at the snapshot. @throws RangeError that names the known ones */
  async restore(name: string): Promise<void> {
    const snapshot = this.#known.get(name)
    if (snapshot === undefined) {
      const known = [...this.#known.keys()].join(', ') || 'none was taken'
      throw new RangeError(`there is no snapshot ${name}: ${known}`)
    }
    this.#shift.steps = snapshot.steps
    await this.#state.reset(snapshot.topics.map(({ topic }) => topic))
    await Promise.all(
      snapshot.topics.flatMap(({ topic, partitions }) =>
        partitions.map((partition) => this.#fill(topic.name, partition)),
      ),
    )
    for (const [groupId, offsets] of snapshot.groups) await this.#commit(groupId, offsets)
  }

  async #fill(topic: string, { index, logStartOffset, batches: stored }: StoredPartition): Promise<void> {
    const { partition, broker } = await this.#state.leaderOf(topic, index)
    if (stored.length === 0 && logStartOffset === 0) return
    partition.fill(stored, logStartOffset)
    broker.replicas.writer.add(partition)
    const end = partition.log.logEndOffset
    const isCommitted = () => (partition.highWatermark >= end ? true : undefined)
    await waitFor(this.#timers, isCommitted, () => `${topic}-${index} is not replicated`, {})
    partition.log.advanceLogStart(logStartOffset)
  }

  async #commit(groupId: string, offsets: readonly StoredOffsets[]): Promise<void> {
    const { image } = this.#state
    const topics = offsets.flatMap(({ topic, partitions }) => {
      const topicId = image.topics.byName.get(topic)?.id
      if (topicId === undefined) return []
      const committed = partitions.map(({ metadata, ...partition }) => ({
        ...partition,
        committedMetadata: metadata,
        committedLeaderEpoch: -1,
      }))
      return [{ topicId, partitions: committed }]
    })
    if (topics.length === 0) return
    const commit = async () => {
      const answers = await Promise.all(
        this.#state.brokers.map((broker) =>
          broker.call(API_KEY.OFFSET_COMMIT, { ...SIMPLE_CONSUMER, groupId, topics }),
        ),
      )
      const codes = answers.map((answer) => answer.topics[0]!.partitions[0]!.errorCode)
      return codes.includes(ErrorCode.NONE) ? true : undefined
    }
    await waitFor(this.#timers, commit, () => `the offsets of group ${groupId} could not be committed`, {})
  }
}

/**
 * Returns a copy that names no producer. A producer that has gone on since the snapshot can then write to the restored
 * partition, where its next sequence would be wrong otherwise.
 */
function withoutProducer(batch: BatchView): Buffer {
  const copy = Buffer.from(batch.bytes)
  new BatchView(copy, 0, copy.length).clearProducer()
  return copy
}

/** Returns how to create a topic again. */
const creationOf = ({ name, partitions }: TopicImage, { configs }: MetadataImage): TopicToCreate => ({
  name,
  partitions: partitions.size,
  replicationFactor: partitions.get(0)!.replicas.length,
  configs: Object.fromEntries(configs.of(RESOURCE.TOPIC, name)),
})

/** Returns the committed offsets of the groups that a broker coordinates. */
async function offsetsOf(broker: BrokerPart, image: MetadataImage): Promise<[string, StoredOffsets[]][]> {
  const listed = await broker.call(API_KEY.LIST_GROUPS, { statesFilter: [], typesFilter: [] })
  const wanted = listed.groups.map(({ groupId }) => ({ groupId, memberId: null, memberEpoch: -1, topics: null }))
  if (wanted.length === 0) return []
  const { groups } = await broker.call(API_KEY.OFFSET_FETCH, { groups: wanted, requireStable: false })
  return groups.map(({ groupId, topics }) => [
    groupId,
    topics.flatMap(({ topicId, partitions }) => {
      const topic = image.topics.byId.get(topicId)?.name
      return topic === undefined ? [] : [{ topic, partitions }]
    }),
  ])
}
