import type { ApiKey } from '../../protocol/api/index.ts'
import type { ErrorCode } from '../../protocol/errors.ts'
import type { DamageQuestion, Observations } from '../../protocol/observation-requests.ts'
import type { DamageEvidence } from '../../protocol/observations.ts'
import type { NodeMemory } from '../base/budgets/node-memory.ts'
import type { ConfigOf } from '../base/config.ts'
import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import type { ClientConnection } from '../base/request.ts'
import type { ConnectedClients } from '../clients/connected-clients.ts'
import type { ControllerConfig } from '../controller/config.ts'
import type { Controller, TopicOnDemand } from '../controller/controller.ts'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts'
import type { ShareCoordinator } from '../coordinator/share/share-coordinator.ts'
import type { TransactionRequests } from '../coordinator/transaction/ports.ts'
import type { EffectiveConfig } from '../metadata/effective-config.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { ClientQuotas } from '../quota/client-quotas.ts'
import type { FetchSessionCache } from '../replica/fetch-session/fetch-session.ts'
import type { ProducerIdManager } from '../replica/producer-id-manager.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import type { SharePartitions } from '../replica/share/share-partitions.ts'
import type { ProduceEntry, ProduceResult } from '../replica/types.ts'
import type { Authorizer } from '../security/authorizer.ts'
import type { RequestLog } from './activity/request-log.ts'
import type { apiConfig } from './config.ts'
import type { InjectedFaults } from './faults/faults.ts'
import type { FetchWaits } from './fetch-waits.ts'
import type { CoordinatorConfig } from './internal-topics.ts'
import type { JournalRecorder } from './journal/recorder.ts'
import type { Observer } from './observer/observer.ts'
import type { Referral } from './referral.ts'
import type { ClientTelemetry } from './telemetry/client-telemetry.ts'
import type { Witness } from './witness/witness.ts'

export interface LogDirUsage {
  readonly path: string
  readonly isOnline: boolean
  /** True if the directory gets no new replicas (KIP-1066). */
  readonly isCordoned: boolean
  /** Size of the volume, or -1 if the operating system does not report it. */
  readonly totalBytes: number
  readonly usableBytes: number
  /** The logs in the directory. The list is empty if the directory is offline. */
  readonly logs: readonly {
    readonly topic: string
    readonly partition: number
    readonly sizeBytes: number
    readonly logEndOffset: number
    readonly highWatermark: number
    /**
     * True if the partition is being moved into this log directory, and this log is the copy that will replace the
     * current log (the "future replica" of KIP-113).
     */
    readonly isFuture: boolean
  }[]
}

/** The controller's answer to a forwarded request. */
export interface Forwarded {
  readonly response: Buffer
  /** The high watermark of the metadata log, or -1 from Apache Kafka and older releases. */
  readonly committedEnd: number
}

/** Validates record values against their schemas before the records are appended. */
interface ValueCheck {
  /**
   * Checks the records that a Produce request sends to each partition. Returns one result for each partition: an error
   * if its records are invalid, or undefined if they may be appended.
   */
  refusals(
    entries: readonly ProduceEntry[],
  ): Promise<(Pick<ProduceResult, 'errorCode' | 'errorMessage' | 'recordErrors'> | undefined)[]>
}

/** Dependencies of the request handlers, created by `src/node`. */
export interface Services {
  readonly nodeId: number
  readonly clusterId: string
  readonly config: ConfigOf<typeof apiConfig> & ControllerConfig & CoordinatorConfig
  readonly configs: EffectiveConfig
  /** Without it, the budgets of the process apply. */
  readonly memory?: NodeMemory
  /**
   * Checks the keystores and truststores in a proposed set of dynamic configs. Returns an error message, or undefined
   * if the configs can be applied.
   */
  problemOfTls?(dynamic: ReadonlyMap<string, string>): string | undefined
  readonly clock: System['clock']
  readonly logger: Logger
  /** The faults, such as errors and delays, that a test has injected; undefined outside of tests. */
  readonly faults?: InjectedFaults | undefined
  /** Records the requests of clients; undefined outside of tests. */
  readonly requests?: RequestLog | undefined
  /** Records the history of clients and groups for diagnostics; undefined on a node that is only a controller. */
  readonly observer?: Observer | undefined
  /** Tells all that watch clients of their requests. It and the journal are undefined where the observer is. */
  readonly witness?: Witness | undefined
  readonly journal?: JournalRecorder | undefined
  /** Knows the library and the connections of each client; undefined on a node that is only a controller. */
  readonly clients?: ConnectedClients | undefined
  /** Undefined on a node that is only a controller. */
  readonly referral?: Referral | undefined
  /** Returns what this node knows about damage on its disks. */
  damage(): DamageEvidence
  /** Ids of nodes that are no brokers are ignored. A controller returns undefined. */
  unreachableBrokers?(ids: ReadonlySet<number>): Promise<Observations['reach']> | undefined
  /** Asks voters for their damage. Ids of other nodes are ignored. */
  damageOfVoters(ids: ReadonlySet<number>, question: DamageQuestion): Promise<Observations['damage']>
  /** Begins a round of this node's scrubber at full speed. */
  startScrub(): void
  readonly timers: System['timers']
  /** The authorizer, which is undefined if every client may do everything. */
  readonly authorizer?: Authorizer | undefined
  /** The client quotas; undefined if this node throttles no client. */
  readonly quotas?: ClientQuotas | undefined
  readonly telemetry: ClientTelemetry
  /**
   * Validates record values against their schemas. This property is set only if some topics require schema validation.
   */
  readonly valueCheck?: ValueCheck | undefined
  /**
   * Returns this node's current, immutable view of the cluster metadata. Do not keep the result across an await,
   * because it may be outdated by then.
   */
  image(): MetadataImage
  readonly replicas: ReplicaManager
  readonly fetchWaits: FetchWaits
  /**
   * Resolves when the replicas and coordinators on this node have applied all cluster metadata that the node currently
   * has.
   */
  settled(): Promise<void>
  /** The offset of the last metadata record that the broker on this node has applied, or -1. */
  appliedOffset(): number
  /**
   * Resolves when a client's next request will find the metadata records below `committedEnd`, or after a bounded time.
   * With -1 it asks the controller for that offset.
   */
  changeVisible(committedEnd: number): Promise<void>
  /** Log directories of this broker, with their logs. */
  logDirs(): readonly LogDirUsage[]
  readonly fetchSessions: FetchSessionCache
  readonly groups: GroupCoordinator
  readonly transactions: TransactionRequests
  readonly shareCoordinator: ShareCoordinator
  readonly sharePartitions: SharePartitions
  readonly producerIds: ProducerIdManager
  /**
   * The controller on this node. Reading this property throws a ProtocolError with NOT_CONTROLLER if the controller is
   * not active.
   */
  readonly controller: Controller
  isActiveController(): boolean
  /** Handles requests between nodes of the metadata quorum. */
  readonly quorum: {
    /** The leader of the metadata quorum. Its id is -1 if the leader is unknown. */
    readonly leader: { readonly id: number }
    readonly highWatermark: number
    handle(key: ApiKey, version: number, body: unknown, context: { listener: string }): Promise<unknown>
  }
  /**
   * Forwards a client's request to the active controller (KIP-590), and resolves with the controller's response.
   * `frame` includes the request header, and the result includes the response header. If the forwarding fails, resolves
   * with an error code instead, such as REQUEST_TIMED_OUT if no controller responds in time.
   */
  forward(frame: Buffer, connection: ClientConnection): Promise<Forwarded | ErrorCode>
  /**
   * Asks the controller to create a topic, and resolves once the topic appears in this broker's metadata image. If the
   * topic cannot be created, the promise resolves with the error code and message.
   */
  createTopic(topic: TopicOnDemand): Promise<{ errorCode: ErrorCode; errorMessage: string | null }>
  /** Returns the fewest replicas with which an internal topic may be created. */
  fewestReplicas(topic: string): number
  /**
   * Returns the node id that Metadata responses name as the controller. Any live broker can be named, because brokers
   * forward requests to the real controller.
   */
  controllerId(): number
  /** Current kraft.version of the quorum. */
  kraftVersion(): number
  readonly supportedFeatures: readonly { name: string; minVersion: number; maxVersion: number }[]
}
