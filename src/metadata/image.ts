import type { BrokerEpoch, LeaderEpoch, Offset, PartitionEpoch, ProducerId } from '../base/brand.ts'
import { AclsByName } from './acls-by-name.ts'
import { PersistentMap } from './persistent-map.ts'

/**
 * An immutable view of the cluster metadata at one offset of the metadata log. `MetadataDelta` builds the image from
 * metadata records alone, so all nodes have the same image at the same offset.
 */
export interface MetadataImage {
  /** The offset of the last record in this metadata image, or -1 if the image is empty. */
  readonly offset: Offset
  /** The leader epoch of the last record in this metadata image, or -1 if the image is empty. */
  readonly epoch: number
  readonly cluster: ClusterImage
  readonly topics: TopicsImage
  readonly configs: ConfigsImage
  readonly features: FeaturesImage
  readonly producerIds: ProducerIdsImage
  readonly security: SecurityImage
}

export interface ClusterImage {
  /** Registered brokers, fenced ones included, by node id. */
  readonly brokers: ReadonlyMap<number, BrokerImage>
  readonly controllers: ReadonlyMap<number, ControllerImage>
}

interface Endpoint {
  /** Name of the listener. */
  readonly name: string
  readonly host: string
  readonly port: number
  /** The id of the security protocol: 0 is PLAINTEXT, 1 is SSL, 2 is SASL_PLAINTEXT, and 3 is SASL_SSL. */
  readonly securityProtocol: number
}

export interface VersionRange {
  readonly min: number
  readonly max: number
}

/** A registered broker (KIP-631). */
export interface BrokerImage {
  readonly id: number
  /** Broker epoch: the end offset of the metadata log when the broker registered. */
  readonly epoch: BrokerEpoch
  /** Random id of the broker process. */
  readonly incarnationId: string
  readonly endpoints: readonly Endpoint[]
  /** Supported feature levels by name. */
  readonly features: ReadonlyMap<string, VersionRange>
  readonly rack: string | null
  /**
   * True if the broker is offline for clients. A fenced broker leads no partitions and is removed from all ISRs. One
   * exception: with eligible leader replicas (KIP-966) disabled, an ISR keeps its last member.
   */
  readonly fenced: boolean
  readonly inControlledShutdown: boolean
  /** The ids of the broker's online log directories. The list is empty if metadata.version is below level 17. */
  readonly logDirs: readonly string[]
  /** Log directories that get no new replicas (KIP-1066). */
  readonly cordonedLogDirs: readonly string[]
  /** The replicas that the broker has memory for. Apache Kafka and earlier releases have no limit. */
  readonly maxReplicas?: number
}

export interface ControllerImage {
  readonly id: number
  readonly incarnationId: string
  readonly endpoints: readonly Endpoint[]
  readonly features: ReadonlyMap<string, VersionRange>
}

export interface TopicsImage {
  readonly byName: ReadonlyMap<string, TopicImage>
  readonly byId: ReadonlyMap<string, TopicImage>
  /**
   * An index for finding topic names that collide. Metric names treat `.` as `_`, and some file systems ignore case, so
   * `My.Topic` is listed under the key `my_topic`. Only names that contain `.`, `_` or a capital letter are indexed.
   */
  readonly byCollidingName: ReadonlyMap<string, readonly string[]>
}

export interface TopicImage {
  readonly id: string
  readonly name: string
  /** The partitions in ascending order. Partition numbers start at 0 and have no gaps. */
  readonly partitions: ReadonlyMap<number, PartitionImage>
}

/**
 * The recovery states of a partition's leader. The state is RECOVERING after an unclean election, until the new leader
 * reports that it has recovered (KIP-704).
 */
export const LEADER_RECOVERY = { RECOVERED: 0, RECOVERING: 1 } as const

/** A recovery of the metadata skips this many epochs, which the lost voters may have handed out. */
export const EPOCH_JUMP = 10_000

/** Value of `leader` if a partition has no leader. */
export const NO_LEADER = -1

export interface PartitionImage {
  readonly index: number
  /**
   * The broker ids of the replicas, with the preferred leader first. During a reassignment, the target replicas come
   * first, followed by the replicas to be removed.
   */
  readonly replicas: readonly number[]
  /** Directory ids, in the order of `replicas`. */
  readonly directories: readonly string[]
  readonly isr: readonly number[]
  /**
   * The broker ids of the eligible leader replicas (KIP-966). These replicas are outside the ISR, but have every
   * committed record.
   */
  readonly elr: readonly number[]
  /** While the partition has no leader, this list holds the broker id of its last leader (KIP-966). */
  readonly lastKnownElr: readonly number[]
  readonly adding: readonly number[]
  readonly removing: readonly number[]
  /** The broker id of the leader, or NO_LEADER. */
  readonly leader: number
  /**
   * Incremented whenever `leader` changes, even if the old or new value is NO_LEADER. Some other changes, such as the
   * removal of a replica, increment it too.
   */
  readonly leaderEpoch: LeaderEpoch
  /** Incremented by each change of the partition. */
  readonly partitionEpoch: PartitionEpoch
  readonly leaderRecoveryState: number
}

/** Types of config resources in metadata records (KIP-1142). */
export const RESOURCE = { TOPIC: 2, BROKER: 4, CLIENT_METRICS: 16, GROUP: 32 } as const

/** The config resource type with which DescribeConfigs and IncrementalAlterConfigs address a broker's log levels. */
export const BROKER_LOGGER = 8

export interface ConfigResource {
  readonly type: number
  /** The topic name, broker id or group id. With the type BROKER, an empty name means all brokers. */
  readonly name: string
}

/** The dynamic configs of all resources. Built-in defaults and values from configuration files are not included. */
export interface ConfigsImage {
  /** Returns the configs of a resource as a map from config key to value. The map is empty if the resource has none. */
  of(type: number, name: string): ReadonlyMap<string, string>
  /** The configs of each resource that has any, keyed by the string that `resourceKey` returns. */
  readonly resources: ReadonlyMap<string, ReadonlyMap<string, string>>
}

export interface FeaturesImage {
  /** The finalized level of each enabled feature. kraft.version is not included, because the Raft quorum stores it. */
  readonly levels: ReadonlyMap<string, number>
  /** The level of metadata.version, or 0 until a record has set it. */
  readonly metadataVersion: number
}

interface ProducerIdsImage {
  /** The next producer id to allocate. */
  readonly next: ProducerId
}

/** The cluster's quotas, SCRAM credentials, ACLs and delegation tokens. */
export interface SecurityImage {
  /** The quota values of each entity. The outer key is the JSON of the entity's [type, name] pairs, sorted by type. */
  readonly quotas: ReadonlyMap<string, ReadonlyMap<string, number>>
  /** SCRAM credentials, by `<mechanism>:<user>`. */
  readonly scram: ReadonlyMap<string, unknown>
  /** Access control entries, by their id. */
  readonly acls: ReadonlyMap<string, unknown>
  readonly aclsByName: AclsByName
  /** Delegation tokens, by token id. */
  readonly tokens: ReadonlyMap<string, unknown>
}

export const resourceKey = (type: number, name: string): string => `${type}:${name}`

/** Converts a string made by `resourceKey` back to the type and name of the config resource. */
export function resourceOf(key: string): ConfigResource {
  const colon = key.indexOf(':')
  return { type: Number(key.slice(0, colon)), name: key.slice(colon + 1) }
}

const NO_OVERRIDES: ReadonlyMap<string, string> = new Map()

export class PersistentConfigsImage implements ConfigsImage {
  readonly resources: PersistentMap<ReadonlyMap<string, string>>

  constructor(resources: PersistentMap<ReadonlyMap<string, string>>) {
    this.resources = resources
  }

  of(type: number, name: string): ReadonlyMap<string, string> {
    return this.resources.get(resourceKey(type, name)) ?? NO_OVERRIDES
  }
}

/** The metadata image before any record has been replayed. */
export const EMPTY_IMAGE: MetadataImage = {
  offset: -1,
  epoch: -1,
  cluster: { brokers: new Map(), controllers: new Map() },
  topics: { byName: PersistentMap.empty(), byId: PersistentMap.empty(), byCollidingName: PersistentMap.empty() },
  configs: new PersistentConfigsImage(PersistentMap.empty()),
  features: { levels: new Map(), metadataVersion: 0 },
  producerIds: { next: 0 },
  security: {
    quotas: PersistentMap.empty(),
    scram: PersistentMap.empty(),
    acls: PersistentMap.empty(),
    aclsByName: AclsByName.EMPTY,
    tokens: PersistentMap.empty(),
  },
}

/**
 * Returns whether the broker may lead a partition and join an ISR: it is registered, unfenced and not shutting down.
 */
export const isActive = (image: MetadataImage, brokerId: number): boolean => {
  const broker = image.cluster.brokers.get(brokerId)
  return broker !== undefined && !broker.fenced && !broker.inControlledShutdown
}
