import type { ApiKey, ApiOf } from '../../protocol/api/index.ts'
import type { Logger } from '../base/logger.ts'
import type { Random } from '../base/random.ts'
import type { Clock, Timers } from '../base/time.ts'
import type { LogEnvironment } from '../log/shared/environment.ts'
import type { TopicConfig } from '../log/topic-config.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import type { TieringConfig } from './config.ts'
import type { TopicSettings } from './metadata/topic-settings.ts'
import type { SegmentStore } from './store/segment-store.ts'

export const REQUEST_MS = 10_000

export interface NewTopic {
  readonly name: string
  readonly numPartitions: number
  readonly replicationFactor: number
  readonly configs: readonly { readonly name: string; readonly value: string }[]
}

interface AskedReplica {
  readonly broker: number
  readonly topic: string
  readonly partition: number
  readonly leaderEpoch: number
}

export interface PartitionReads {
  listOffset(asked: AskedReplica, which: 'earliest' | 'latest'): Promise<{ errorCode: number; offset: number }>
  /** Returns undefined if the log no longer has the records that were read before `from`. */
  fetch(
    asked: AskedReplica,
    topicId: string,
    from: { fetchOffset: number; lastFetchedEpoch: number },
  ): Promise<{ errorCode: number; records: Buffer } | undefined>
}

/** The other nodes. Promises reject with a ProtocolError. */
interface Cluster extends PartitionReads {
  readonly id: string
  image(): MetadataImage
  /** Returns an image with every change that was committed before this call. */
  currentImage(): Promise<MetadataImage>
  topicConfig(image: MetadataImage, topic: string): TopicConfig
  /** Returns the fewest replicas with which an internal topic may be created. */
  fewestReplicas(topic: string): number
  /** Also resolves if the topic exists. Rejects with a `refusal` if its settings are not allowed. */
  createTopic(topic: NewTopic, options?: { readonly validateOnly: boolean }): Promise<void>
  /** Sets or removes default configs of all brokers. Resolves when `image` has the change. */
  note(changes: Readonly<Record<string, string | null>>): Promise<void>
  send<Key extends ApiKey>(
    brokerId: number,
    key: Key,
    body: ApiOf<Key>['request']['Input'],
  ): Promise<ApiOf<Key>['response']['T']>
  close(): void
}

export interface TieringPorts {
  readonly brokerId: number
  /** Some values change at runtime. */
  readonly config: TieringConfig
  readonly topicSettings: TopicSettings
  readonly clock: Clock
  readonly timers: Timers
  readonly random: Random
  readonly logger: Logger
  /** Its clock gives the age of records, and a test may set it forward. */
  readonly environment: Pick<LogEnvironment, 'clock' | 'disk' | 'slabs' | 'largeSearches' | 'memory'>
  readonly store: SegmentStore
  readonly cluster: Cluster
  readonly replicas: Pick<ReplicaManager, 'partitions' | 'partition' | 'changed' | 'append'>
  /** The first data directory. It is a copy of another directory while that has the same `meta.properties`. */
  readonly home: { readonly dir: string; isCopyOf(dir: string): boolean }
  onFatal(cause: unknown): void
}
