import { decodeMetadataRecord, encodeMetadataRecord, type MetadataRecordInput } from '../../protocol/metadata/index.ts'
import { BatchView, batches } from '../../protocol/records/batch.ts'
import { type BatchInput, buildBatch } from '../../protocol/records/build.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { NodeMemory } from '../../src/base/budgets/node-memory.ts'
import { buffersOf, type Chunk } from '../../src/base/chunks.ts'
import { type ConfigOf, defaultsOf, mergeTables } from '../../src/base/config.ts'
import { DiskError } from '../../src/base/disk.ts'
import { type Logger, silentLogger } from '../../src/base/logger.ts'
import type { System } from '../../src/base/ports.ts'
import { LogManager } from '../../src/log/dirs/log-manager.ts'
import { type LogConfig, logConfig } from '../../src/log/log-config.ts'
import { topicConfig } from '../../src/log/topic-config.ts'
import { MetadataDelta } from '../../src/metadata/delta.ts'
import { EffectiveConfig } from '../../src/metadata/effective-config.ts'
import { FEATURE, METADATA_VERSION } from '../../src/metadata/features.ts'
import { EMPTY_IMAGE, type MetadataImage, RESOURCE } from '../../src/metadata/image.ts'
import type { LocalChanges } from '../../src/metadata/topics-delta.ts'
import { replicaConfig } from '../../src/replica/config.ts'
import type { Partition } from '../../src/replica/partition.ts'
import { ReplicaManager, type TransactionPartitions } from '../../src/replica/replica-manager.ts'
import { FetchSet } from '../../src/replica/serve/fetch-set.ts'
import type {
  AppendRequest,
  FetchPartition,
  FetchPartitionResult,
  FetchRequest,
  ListOffsetsEntry,
  ListOffsetsRequest,
  ListOffsetsResult,
  ProduceEntry,
  ProduceResult,
} from '../../src/replica/types.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'

/** A fetch result whose records are all buffers in memory, rather than ranges of a segment file. */
type FetchedInMemory = Omit<FetchPartitionResult, 'records'> & { records: readonly Buffer[] }

export const BROKER_ID = 1
export const PRODUCE_VERSION = 13
export const FETCH_VERSION = 18

interface TopicSpec {
  partitions?: number
  replicas?: number[]
  isr?: number[]
  leader?: number
  leaderEpoch?: number
  config?: Record<string, string>
  directories?: string[]
}

export interface WorldOptions {
  dirs?: string[]
  config?: Partial<ConfigOf<typeof replicaConfig> & LogConfig>
  /** The disk of a broker that the test started earlier. Passing it simulates a restart of that broker. */
  disk?: MemoryDisk
  /** True if the metadata has directory ids (KIP-858). */
  keepsDirectories?: boolean
  heapBytes?: number
  coordinators?: TransactionPartitions
  system?: Pick<System, 'openThread' | 'limits'>
  logger?: Logger
}

const brokerTable = mergeTables(logConfig, replicaConfig)

export async function loadLogs(options: WorldOptions) {
  const time = new ManualTime()
  const disk = options.disk ?? new MemoryDisk({ wallMs: () => time.wallMs() })
  const values = { ...defaultsOf(brokerTable), ...options.config }
  const logs = await LogManager.start({
    system: { clock: time, timers: time, random: new SeededRandom(1), disk },
    dirs: options.dirs ?? ['/data'],
    config: values,
    logger: silentLogger,
    memory: new NodeMemory({ bytes: 2 ** 40, v8Bytes: () => options.heapBytes ?? Number.POSITIVE_INFINITY }),
    ...(options.keepsDirectories ? { identity: { nodeId: BROKER_ID } } : {}),
  })
  return { options, time, disk, values, logs }
}

/**
 * A test fixture that runs a replica manager with an in-memory disk and a manual clock. Tests drive the replica manager
 * by applying metadata records.
 */
export class World {
  readonly time: ManualTime
  readonly disk: MemoryDisk
  readonly logs: LogManager
  readonly replicas: ReplicaManager
  image: MetadataImage = EMPTY_IMAGE
  #topics = 0

  /** The assignments of replicas to log directories that the broker has reported to the controller. */
  readonly reported: { topicId: string; index: number; directory: string }[] = []

  static async start(options: WorldOptions = {}): Promise<World> {
    return new World(await loadLogs(options))
  }

  constructor({ options, time, disk, values, logs }: Awaited<ReturnType<typeof loadLogs>>) {
    this.time = time
    this.disk = disk
    this.logs = logs
    const system = { clock: time, timers: time, ...options.system }
    const effective = new EffectiveConfig(BROKER_ID, { topicTable: topicConfig, brokerTable, given: new Map(), values })
    this.replicas = new ReplicaManager({
      brokerId: BROKER_ID,
      system,
      config: values,
      logs: this.logs,
      topicConfig: (image, topic) => effective.topicValues(topicConfig, image, topic),
      newestImage: () => this.image,
      logger: options.logger ?? silentLogger,
      directoryReports: () => ({ assign: (replica) => this.reported.push(replica) }),
      ...(options.coordinators && { transactionCoordinators: options.coordinators }),
    })
    if (options.keepsDirectories)
      this.apply({
        type: 'FeatureLevelRecord',
        version: 0,
        value: { name: FEATURE.METADATA_VERSION, featureLevel: METADATA_VERSION.DIRECTORIES },
      })
  }

  /** Replays records into the image that requests see. The replicas lag behind it. */
  show(...records: MetadataRecordInput[]): MetadataDelta {
    const delta = new MetadataDelta(this.image)
    for (const record of records) delta.replay(decodeMetadataRecord(encodeMetadataRecord(record)))
    this.image = delta.apply(this.image.offset + records.length, 0)
    this.replicas.topicsDeleted(delta.topics.deleted.values())
    return delta
  }

  /** Replays records into the metadata image, and passes the resulting changes to the replica manager. */
  apply(...records: MetadataRecordInput[]): LocalChanges {
    const delta = this.show(...records)
    const changes = delta.topics.localChanges(BROKER_ID)
    this.replicas.applyChanges(changes, delta.configs, this.image)
    return changes
  }

  createTopic(name: string, spec: TopicSpec = {}): LocalChanges {
    return this.apply(...this.topicRecords(name, spec))
  }

  topicRecords(name: string, spec: TopicSpec = {}): MetadataRecordInput[] {
    const { partitions = 1, replicas = [BROKER_ID], leaderEpoch = 0, config = {} } = spec
    const topicId = `topic${String(++this.#topics).padStart(16, '0')}A`
    const records: MetadataRecordInput[] = [{ type: 'TopicRecord', version: 0, value: { name, topicId } }]
    for (const [key, value] of Object.entries(config)) {
      records.push({
        type: 'ConfigRecord',
        version: 0,
        value: { resourceType: RESOURCE.TOPIC, resourceName: name, name: key, value },
      })
    }
    for (let partitionId = 0; partitionId < partitions; partitionId++) {
      records.push({
        type: 'PartitionRecord',
        version: 1,
        value: {
          partitionId,
          topicId,
          replicas,
          isr: spec.isr ?? replicas,
          removingReplicas: [],
          addingReplicas: [],
          leader: spec.leader ?? BROKER_ID,
          leaderEpoch,
          partitionEpoch: 0,
          directories: spec.directories ?? replicas.map(() => ZERO_UUID),
        },
      })
    }
    return records
  }

  deleteRecord(name: string): MetadataRecordInput {
    return { type: 'RemoveTopicRecord', version: 0, value: { topicId: this.idOf(name) } }
  }

  change(
    name: string,
    partitionId: number,
    fields: { leader?: number; isr?: number[]; directories?: string[] },
  ): LocalChanges {
    return this.apply({
      type: 'PartitionChangeRecord',
      version: 1,
      value: { partitionId, topicId: this.idOf(name), ...fields },
    })
  }

  setTopicConfig(topic: string, name: string, value: string): void {
    this.apply({
      type: 'ConfigRecord',
      version: 0,
      value: { resourceType: RESOURCE.TOPIC, resourceName: topic, name, value },
    })
  }

  idOf(name: string): string {
    return this.image.topics.byName.get(name)!.id
  }

  partition(topic: string, index = 0): Partition {
    return this.replicas.partition(topic, index)!
  }

  append(
    entries: (Partial<ProduceEntry> & { records: Buffer })[],
    more: Partial<Omit<AppendRequest, 'entries'>> = {},
  ): Promise<ProduceResult[]> {
    return this.replicas.append({
      acks: 1,
      timeoutMs: 1000,
      origin: 'client',
      apiVersion: PRODUCE_VERSION,
      ...more,
      entries: entries.map((entry) => ({ topic: 't', topicId: ZERO_UUID, partition: 0, ...entry })),
    })
  }

  /** Appends a batch and waits until it is written. */
  async produce(
    records: Buffer,
    more: { topic?: string; partition?: number; acks?: number; apiVersion?: number } = {},
  ): Promise<ProduceResult> {
    const { topic = 't', partition = 0, ...rest } = more
    const appended = this.append([{ topic, partition, records }], rest)
    await this.time.settle()
    return (await appended)[0]!
  }

  fetch(partitions: Partial<FetchPartition>[], more: Partial<FetchRequest> = {}): Promise<FetchedInMemory[]> {
    return this.replicas.fetch(
      {
        replicaId: -1,
        maxWaitMs: 0,
        minBytes: 1,
        maxBytes: 50 * 1024 * 1024,
        isolationLevel: 0,
        apiVersion: FETCH_VERSION,
        ...more,
      },
      FetchSet.of(
        partitions.map((partition) => ({
          topic: 't',
          topicId: ZERO_UUID,
          partition: 0,
          fetchOffset: 0,
          currentLeaderEpoch: -1,
          lastFetchedEpoch: -1,
          logStartOffset: -1,
          partitionMaxBytes: 1024 * 1024,
          ...partition,
        })),
      ),
    ) as Promise<FetchedInMemory[]>
  }

  async fetchOne(partition: Partial<FetchPartition> = {}, more: Partial<FetchRequest> = {}) {
    return (await this.fetch([partition], more))[0]!
  }

  async listOne(
    timestamp: number,
    more: Partial<ListOffsetsRequest & ListOffsetsEntry> = {},
  ): Promise<ListOffsetsResult> {
    const { replicaId = -1, isolationLevel = 0, apiVersion = 11, ...entry } = more
    const results = await this.replicas.listOffsets({ replicaId, isolationLevel, apiVersion }, [
      { topic: 't', partition: 0, currentLeaderEpoch: -1, timestamp, ...entry },
    ])
    return results[0]!
  }

  /** Makes the next reads go to the disk. */
  evictTails(): void {
    this.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  }

  /** Makes every write fail from now on. */
  breakDisk(code = 'EIO'): void {
    this.disk.hook = ({ kind }) => (kind === 'write' ? new DiskError(code, `write: ${code}`) : undefined)
  }
}

/** Returns whether any Fetch or fetch session watches the partition. */
export function isWatched(partition: Partition): boolean {
  const probe = { previousWatcher: undefined, nextWatcher: undefined, makeDue() {}, tryComplete() {} }
  partition.addWatcher(probe)
  const { nextWatcher } = probe
  partition.removeWatcher(probe)
  return nextWatcher !== undefined
}

type BatchOptions = Omit<Partial<BatchInput>, 'records'> & { timestamp?: number; key?: string }

/**
 * Returns a batch as a client sends it, with one record for each entry of `values`. A string is used as the record's
 * value. A number stands for a value of that many bytes.
 */
export function batch(values: readonly (string | number)[] | number, options: BatchOptions = {}): Buffer {
  const { timestamp = 1767225600000, key = 'k', ...header } = options
  return buildBatch({
    records: (typeof values === 'number' ? [values] : values).map((value) => ({
      timestamp,
      key: Buffer.from(key),
      value: typeof value === 'number' ? Buffer.alloc(value, 'x') : Buffer.from(value),
    })),
    ...header,
  })
}

/** Returns a batch with one record, padded so that the batch's size is exactly `bytes`. */
export function batchOf(bytes: number, options: BatchOptions = {}): Buffer {
  for (const key of ['k', 'kk', 'kkk']) {
    let value = Math.max(0, bytes - 90)
    let built = batch(value, { ...options, key })
    while (built.length < bytes) {
      value += bytes - built.length > 4 ? bytes - built.length - 4 : 1
      built = batch(value, { ...options, key })
    }
    if (built.length === bytes) return built
  }
  throw new Error(`no batch has ${bytes} bytes`)
}

export const size = (records: readonly Chunk[]): number => records.reduce((sum, buffer) => sum + buffer.length, 0)

/** Returns the base offsets of the complete batches in fetched records. */
export function offsets(records: readonly Chunk[]): number[] {
  return [...batches(Buffer.concat(buffersOf(records)))].map(({ baseOffset }) => baseOffset)
}

/** Returns a batch of one record, as a log stores it. */
export const storedAt = (baseOffset: number, leaderEpoch = 0, value = 'x'): BatchView =>
  BatchView.at(batch([value], { baseOffset, leaderEpoch }))

/** Makes the syncs of a log wait until the returned function is called. They fail if it gets an error. */
export function holdSyncs({ log }: Partition): (error?: Error) => void {
  let release = (_error?: Error) => {}
  const released = new Promise<void>((resolve, reject) => {
    release = (error) => (error ? reject(error) : resolve())
  })
  const flush = log.flush.bind(log)
  log.flush = (upTo) => released.then(() => flush(upTo))
  return release
}
