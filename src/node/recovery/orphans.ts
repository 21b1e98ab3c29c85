// A log with records whose partition the metadata lacks, and whose deletion no file has, returns from its directory (ADR 30).
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { silentLogger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { randomUuid } from '../../base/random.ts'
import type { LogManager } from '../../log/dirs/log-manager.ts'
import { StoredDir } from '../../log/dirs/stored-dir.ts'
import { areAlike, recordedTopicIds } from '../../log/dirs/topic-ids.ts'
import { parseDirName, partitionDirName } from '../../log/file-names.ts'
import type { Log } from '../../log/log.ts'
import { MetadataDelta } from '../../metadata/delta.ts'
import { DIRECTORY } from '../../metadata/directory-id.ts'
import { LEADER_RECOVERY, type MetadataImage, NO_LEADER, type PartitionImage } from '../../metadata/image.ts'
import { partitionRecord } from '../../metadata/image-records.ts'
import { record } from '../../metadata/record.ts'
import { collidingTopic, problemOfTopicName } from '../../metadata/topic-names.ts'
import type { BrokerConfig } from '../config/config.ts'
import { configRecordsOf } from './lost-configs.ts'

/** A copy that is named like `orders-20270108` must not add millions of partitions. */
const MAX_MISSING_PARTITIONS = 100

interface Replica {
  readonly log: Log
  readonly nodeId: number
  readonly directoryId: string
  /** By partition.metadata, or else by topic-id-checkpoint. */
  readonly topicId: string | undefined
}

interface Topic {
  readonly name: string
  readonly id: string
  readonly replicas: readonly Replica[]
}

interface Known {
  /** Returns whether the metadata logs describe the topic, or its deletion. They then decide. */
  isDescribed(topicId: string): boolean
  isUsed(topicId: string): boolean
}

export class Orphans {
  readonly #config: BrokerConfig
  readonly #known: Known
  readonly #replicas: readonly Replica[]
  /** The topic ids in the checkpoints, which also list partitions whose directories are gone. */
  readonly #recorded: readonly (readonly [partition: string, topicId: string])[]
  readonly #newIds = new Map<string, string>()
  /** The returning logs that have no topic id, with the one that they get. */
  readonly #unnamed = new Map<Log, string>()
  readonly #newId: () => string

  constructor(
    { disk, random }: Pick<System, 'disk' | 'random'>,
    nodes: readonly { readonly id: number; readonly logs: LogManager }[],
    config: BrokerConfig,
    known: Known,
  ) {
    const dirs = nodes.flatMap(({ id: nodeId, logs }) =>
      logs.dirs.map(({ path, id = DIRECTORY.UNASSIGNED }) => ({
        nodeId,
        directoryId: id,
        logs: [...logs.all()].filter((log) => log.parentDir === path && !log.isFuture),
        ids: recordedTopicIds(new StoredDir(disk, path, silentLogger).linesOf('topicId')),
      })),
    )
    this.#replicas = dirs.flatMap(({ logs, ids, ...place }) =>
      logs.map((log) => {
        const topicId = log.topicId === ZERO_UUID ? ids.get(partitionDirName(log)) : log.topicId
        return { ...place, log, topicId }
      }),
    )
    this.#recorded = dirs.flatMap(({ ids }) => [...ids])
    this.#config = config
    this.#known = known
    this.#newId = () => randomUuid(random)
  }

  /** Returns the image with the missing topics and partitions, or the same image if none is missing. */
  addTo(image: MetadataImage): MetadataImage {
    // Of a directory and its copy under another name, the listed one keeps the topic id.
    const listed = new Set(this.#recorded.map(([name]) => name))
    const isCopy = ({ log }: Replica) => Number(!listed.has(partitionDirName(log)))
    const sorted = this.#replicas.toSorted((one, other) => isCopy(one) - isCopy(other))
    let completed = image
    for (const [name, replicas] of Map.groupBy(sorted, ({ log }) => log.topic)) {
      const topic = this.#topicOf(name, replicas, completed)
      if (topic !== undefined) completed = this.#withTopic(completed, topic)
    }
    return completed === image ? image : this.#withProducerIds(completed)
  }

  /** Several replicas that have no id would count as those of a deleted topic. Call it before the rebuild. */
  writeIds({ topics }: MetadataImage): void {
    for (const [log, id] of this.#unnamed) if (topics.byId.has(id)) log.writeTopicId(id)
  }

  #hasRecords({ log }: Replica): boolean {
    const isOffloaded = this.#config['remote.log.storage.system.enable'] && log.logStartOffset < log.localLogStartOffset
    return log.sizeBytes > 0 || isOffloaded
  }

  /** Chooses among the topics that have had this name. The one in the image keeps it if that has records too. */
  #topicOf(name: string, all: readonly Replica[], image: MetadataImage): Topic | undefined {
    const withId = (id: string) => {
      const replicas = all.filter(({ topicId = id }) => areAlike(topicId, id))
      return replicas.some((one) => this.#hasRecords(one)) ? { name, id, replicas } : undefined
    }
    const holder = image.topics.byName.get(name)
    const own = holder && withId(holder.id)
    if (own !== undefined || (holder && this.#known.isUsed(holder.id))) return own
    if (holder === undefined && (problemOfTopicName(name) ?? collidingTopic(image, name)) !== undefined)
      return undefined
    const ids = all.flatMap((one) => (this.#hasRecords(one) ? (one.topicId ?? []) : []))
    if (ids.length === 0 && !this.#newIds.has(name))
      this.#newIds.set(name, all.find(({ topicId }) => topicId)?.topicId ?? this.#newId())
    const id = (ids.length > 0 ? ids : [this.#newIds.get(name)!]).find(
      (one) => !image.topics.byId.has(one) && !this.#known.isDescribed(one),
    )
    return id === undefined ? undefined : withId(id)
  }

  #withTopic(image: MetadataImage, topic: Topic): MetadataImage {
    const { name, id } = topic
    const known = image.topics.byId.get(id)
    const partitions = this.#changedPartitions(topic, known?.partitions ?? new Map())
    if (partitions.length === 0) return image
    const delta = new MetadataDelta(image)
    if (known === undefined) {
      const holder = image.topics.byName.get(name)
      if (holder) delta.replay(record('RemoveTopicRecord', 0, { topicId: holder.id }))
      delta.replay(record('TopicRecord', 0, { name, topicId: id }))
      for (const next of configRecordsOf(topic, partitions[0]!.replicas.length, this.#config)) delta.replay(next)
    }
    for (const { log, topicId } of topic.replicas)
      if (topicId === undefined && !known?.partitions.has(log.partition)) this.#unnamed.set(log, id)
    for (const partition of partitions) delta.replay(partitionRecord(id, partition, image.features.metadataVersion))
    return delta.apply(image.offset, image.epoch)
  }

  #changedPartitions(topic: Topic, known: ReadonlyMap<number, PartitionImage>): PartitionImage[] {
    const byIndex = Map.groupBy(topic.replicas, ({ log }) => log.partition)
    const moved = [...known.values()].flatMap((one) => this.#withLaterReplicas(one, byIndex.get(one.index) ?? []))
    const recorded = this.#recorded.flatMap(([name, id]) =>
      id === topic.id ? (parseDirName(name)?.partition ?? []) : [],
    )
    let count = known.size
    for (const index of [...byIndex.keys(), ...recorded].sort((one, other) => one - other))
      if (index <= count + MAX_MISSING_PARTITIONS) count = Math.max(count, index + 1)
    const addsRecords = topic.replicas.some(
      (one) => known.size <= one.log.partition && one.log.partition < count && this.#hasRecords(one),
    )
    if (!addsRecords) return moved
    const indexes = Array.from({ length: count - known.size }, (_, at) => known.size + at)
    const siblings = byIndex
      .values()
      .next()
      .value!.map((one) => ({ ...one, directoryId: DIRECTORY.UNASSIGNED }))
    return [...moved, ...indexes.map((index) => partitionOn(index, byIndex.get(index) ?? siblings))]
  }

  /** A log with a later leader epoch than the image's has been assigned to its node since. */
  #withLaterReplicas(partition: PartitionImage, found: readonly Replica[]): PartitionImage[] {
    const { replicas, directories, leaderEpoch } = partition
    const later = found.filter(
      (one) => !replicas.includes(one.nodeId) && one.log.storedEpoch > leaderEpoch && this.#hasRecords(one),
    )
    if (later.length === 0) return []
    const added = partitionOn(partition.index, later)
    return [
      { ...partition, replicas: [...added.replicas, ...replicas], directories: [...added.directories, ...directories] },
    ]
  }

  /** A new producer with the id of a stored one would have its batches taken for duplicates. */
  #withProducerIds(image: MetadataImage): MetadataImage {
    let next = image.producerIds.next
    for (const { log } of this.#replicas) for (const id of log.producers.producers.keys()) next = Math.max(next, id + 1)
    const delta = new MetadataDelta(image)
    delta.replay(record('ProducerIdsRecord', 0, { brokerId: -1, brokerEpoch: -1n, nextProducerId: BigInt(next) }))
    return delta.apply(image.offset, image.epoch)
  }
}

function partitionOn(index: number, found: readonly Replica[]): PartitionImage {
  const replicas = found.map(({ nodeId }) => nodeId)
  return {
    index,
    replicas,
    directories: found.map(({ directoryId }) => directoryId),
    isr: replicas,
    elr: [],
    lastKnownElr: [],
    adding: [],
    removing: [],
    leader: NO_LEADER,
    leaderEpoch: Math.max(0, ...found.map(({ log }) => log.storedEpoch)),
    partitionEpoch: 0,
    leaderRecoveryState: LEADER_RECOVERY.RECOVERED,
  }
}
