import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import type { Offset } from '../base/brand.ts'
import type { Random } from '../base/random.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { ControllerConfig } from './config.ts'

/** The part of the metadata log that the active controller uses. */
export interface RecordLog {
  /** The offset that the next appended record will get. */
  readonly nextOffset: Offset
  /**
   * Appends the records as one atomic batch. Resolves when the batch is committed and all listeners have applied the
   * batch. The result is the offset of the last record. Rejects if the batch cannot be committed.
   */
  append(records: readonly MetadataRecord[]): Promise<Offset>
}

/** One config of a topic, in the form in which CreateTopics and DescribeConfigs responses show it. */
interface ShownConfig {
  readonly name: string
  readonly value: string | null
  readonly readOnly: boolean
  readonly source: number
  readonly sensitive: boolean
}

/**
 * The rules for validating and describing configs. The rules are injected, because the controller is not allowed to
 * import the modules that define the config keys.
 */
export interface ConfigRules {
  /**
   * Validates all dynamic configs of a resource as a whole, since some depend on each other. Returns an error message,
   * or undefined if they are valid.
   */
  check(resourceType: number, overrides: ReadonlyMap<string, string>): string | undefined
  /** Leaves out the stored configs that have no effect, since only an older release knew their keys or took their values. */
  inForce(resourceType: number, stored: ReadonlyMap<string, string>): [string, string][]
  /** Validates a topic's configs for tiered storage, which also depend on its present configs and on the brokers'. */
  checkTiering(image: MetadataImage, topic: string, overrides: ReadonlyMap<string, string>): string | undefined
  /**
   * Returns whether a config key has a list as its value. Only such keys support the APPEND and SUBTRACT operations of
   * IncrementalAlterConfigs.
   */
  isList(resourceType: number, key: string): boolean
  /** Returns the built-in default of a config as text. Returns null if the key is unknown or has no default. */
  defaultOf(resourceType: number, key: string): string | null
  /** Returns a topic's configs as DescribeConfigs shows them, in any order. Internal configs are left out. */
  describeTopic(image: MetadataImage, topic: string): readonly ShownConfig[]
}

/** Rights of the client that sent a request. */
export interface Access {
  mayCreate(topic: string): boolean
  mayDelete(topic: string): boolean
  mayDescribe(topic: string): boolean
  mayDescribeConfigs(topic: string): boolean
  /** Only a broker may choose the id of a topic. */
  mayRestore?(): boolean
}

export const FULL_ACCESS: Access = {
  mayCreate: () => true,
  mayDelete: () => true,
  mayDescribe: () => true,
  mayDescribeConfigs: () => true,
}

/** The configs of a topic that the controller acts on. */
export interface TopicSettings {
  readonly 'min.insync.replicas': number
  readonly 'unclean.leader.election.enable': boolean
}

/** The configuration of the controller's node. */
export type DecisionConfig = Omit<ControllerConfig, keyof TopicSettings> & {
  /** The static value, which becomes the cluster-wide default when eligible leader replicas are turned on. */
  readonly 'min.insync.replicas': number
  readonly 'odradek.auto.recover.enable'?: boolean
  /** Returns the value with which this node describes a topic. */
  topicValue<Name extends keyof TopicSettings>(image: MetadataImage, topic: string, name: Name): TopicSettings[Name]
}

/** What a controller operation needs besides the metadata image and the request. */
export interface DecisionContext {
  readonly random: Random
  readonly config: DecisionConfig
  readonly rules: ConfigRules
  /** True if this node keeps its logs on a file system with case-insensitive file names. */
  readonly ignoresCase?: boolean | undefined
  readonly access: Access
  /** The offset in the metadata log that the first record written by this operation will get. */
  readonly nextOffset: Offset
}

/**
 * The result of a controller operation: its response, and the metadata records that contain all its changes of state.
 */
export interface Decision<Response> {
  readonly records: readonly MetadataRecord[]
  readonly response: Response
  /**
   * If true, the records may be committed in several batches. An operation may set this flag only if the metadata is
   * valid after each single record.
   */
  readonly mayBeSplit?: boolean
  /**
   * Called after the records have been appended, so that the operation can update in-memory state that the metadata log
   * does not store. This callback does not run if the records are refused.
   */
  readonly onAppended?: () => void
}

/**
 * The maximum number of records in one metadata batch. It is therefore also the limit for an operation whose records
 * must be written atomically.
 */
export const MAX_RECORDS = 10_000

/**
 * The maximum total size of the records in one metadata batch. It leaves room for headers within the metadata log's
 * limit of 8 MiB.
 */
export const MAX_BATCH_BYTES = 7 * 1024 * 1024
