// This file defines the diagnostic data that an Odradek broker collects. observation-requests.ts says how a tool asks
// for it. Times are in milliseconds since 1970, according to the broker's clock.

import type { Denial } from './denial.ts'
import type { Offsets } from './offsets.ts'

/** Tools judge only `Evidence` and `DamageEvidence` of this version. Raise it when a release changes their fields. */
export const EVIDENCE_VERSION = 1

/** A client that the broker has seen. Connections with the same client id, host and listener count as one client. */
export interface ObservedClient {
  readonly clientId: string
  readonly host: string
  readonly listener: string
  /** The principal of the client's most recent request, such as `User:alice`. */
  readonly user: string
  /** Name and version of the client library, if the client has sent them (KIP-511). */
  readonly software: string | null
  /** The number of open connections, which is 0 if the client has disconnected. */
  readonly connections: number
  readonly firstMs: number
  readonly lastMs: number
  readonly requests: number
  /** The number of failed requests and logins. Normal steps of the protocol, such as MEMBER_ID_REQUIRED, do not count. */
  readonly errors: number
  /**
   * `writes` lists the topics that the client has produced to, and `reads` lists those that it has fetched from. Both
   * lists are sorted by name.
   */
  readonly writes: readonly string[]
  readonly reads: readonly string[]
}

export interface ObservedRequests {
  readonly clientId: string
  readonly host: string
  readonly apis: readonly {
    readonly api: string
    /** The version of the client's most recent request to this API. */
    readonly version: number
    readonly count: number
    readonly errors: number
    readonly bytes: number
    readonly lastMs: number
  }[]
  /** The client's most recent failed requests, oldest first. Each entry has the first error in the response. */
  readonly failures: readonly {
    readonly atMs: number
    readonly api: string
    readonly version: number
    readonly error: string
    readonly topic: string | null
    readonly message: string | null
  }[]
}

/**
 * A pseudo API name for connections that the broker closed before the client had logged in. Diagnostics use this name
 * to list such connections along with failed requests.
 */
export const LOGIN = 'Login'
/**
 * The error names that the broker records for a failed login. SASL_AUTHENTICATION_FAILED is an error of the Kafka
 * protocol. The other two names are Odradek's own.
 */
export const LOGIN_ERROR = {
  SASL: 'SASL_AUTHENTICATION_FAILED',
  TLS: 'TLS_HANDSHAKE_FAILED',
  OTHER: 'CONNECTION_CLOSED',
} as const
export type LoginError = (typeof LOGIN_ERROR)[keyof typeof LOGIN_ERROR]

/** Why a broker has closed a connection before the login or the first valid request. */
export interface LoginRefusal {
  readonly error: LoginError
  readonly message: string
}

/**
 * A series of failed requests from one client, all with the same API, error, topic, group, transactional id and
 * denial. The broker forgets the series when a retry succeeds.
 */
export interface Refusal {
  readonly api: string
  /**
   * The name of the error. The broker normally forgets an error once the client's request succeeds. Fencing errors are
   * kept, though, because two producers can share a client id, and one may succeed while the other stays fenced.
   */
  readonly error: string
  readonly topic?: string | undefined
  readonly groupId?: string | undefined
  readonly transactionalId?: string | undefined
  readonly message?: string | undefined
  readonly denial?: Denial | undefined
  /** True if a denial has come again after a success, which then was that of another user with the same client id. */
  readonly isShared?: boolean | undefined
  /** True if a Metadata request allowed the creation of the topic, which an admin client never does. */
  readonly mayCreate?: boolean | undefined
  /** The time between the last two failures. */
  readonly pauseMs?: number
  readonly count: number
  readonly sinceMs: number
  readonly lastMs: number
}

/** A refusal that no retry cures. It stays on record when the client's next request succeeds. */
export interface LoggedRefusal extends Omit<Refusal, 'sinceMs'> {
  readonly clientId: string
  readonly host: string
}

interface TopicUse {
  readonly topic: string
  readonly lastMs: number
  /**
   * Set if the client seems to write timestamps in seconds instead of milliseconds. The value is a recent example from
   * this topic.
   */
  readonly inSeconds?: number | undefined
}

export interface ObservedGroupEvent {
  readonly atMs: number
  readonly event: 'join' | 'rebalance'
  readonly reason: string
}

/** A group or a compaction that makes no progress for this long is reported as stalled. */
export const STALL_MS = 10 * 60_000
/**
 * How far back a broker's diagnostic data reaches. Older events, such as failed requests and log truncations, are left
 * out. So are groups that have been inactive for longer.
 */
export const RECENT_MS = 30 * 60_000

/** The ages at which a broker reports past offsets, oldest first. */
export const PAST_AGES_MS = [1, 0.8, 0.6, 0.4, 0.2].map((share) => share * STALL_MS)
/** The longest pause between two attempts of a client that keeps retrying. It is the longest backoff of kafkajs. */
export const RETRY_PAUSE_MS = 30_000

/** The longest pause of a consumer in a crash loop: the five minutes that Kubernetes waits, and the time to start. */
export const CRASH_PAUSE_MS = 6 * 60_000

export interface ClientEvidence {
  readonly clientId: string
  readonly host: string
  readonly listener: string
  readonly user: string
  /** The client's library, such as `kafkajs`, if the broker knows it and all the client's connections agree. */
  readonly library?: string | undefined
  readonly writes: readonly TopicUse[]
  readonly reads: readonly TopicUse[]
  readonly refusals: readonly Refusal[]
  /** Set while a quota keeps delaying the client. Between the two times, it has to wait for `waitMs` in all. */
  readonly throttle?:
    | { readonly api: string; readonly sinceMs: number; readonly untilMs: number; readonly waitMs: number }
    | undefined
  /**
   * The time of the client's most recent Metadata request. A client must log in before it can send this request. So if
   * this time is later than a failed login, the client has since logged in successfully.
   */
  readonly metadataMs?: number | undefined
  readonly firstMetadataMs?: number | undefined
  /**
   * Set if the client seems to reconnect for every write: each of its recent Produce requests came on a new connection.
   */
  readonly singleUse?: { readonly connections: number; readonly withinMs: number; readonly atMs: number } | undefined
  /**
   * Whether the client has got past bootstrapping. It is false while the client has sent only requests that may go to a
   * bootstrap server, such as ApiVersions, Metadata, FindCoordinator and InitProducerId.
   */
  readonly hasArrived: boolean
  /**
   * Set if the client seems unable to reach the brokers at their advertised addresses. Such a client asks for the
   * addresses several times within seconds, but never gets past bootstrapping.
   */
  readonly search?: {
    readonly listener: string
    readonly addresses: readonly string[]
    /** Whether the client got the address at which its connection had arrived. */
    readonly isPerClient?: boolean
    readonly sinceMs: number
  }
  /**
   * The topics that did not exist when the client asked for them. `sinceMs` is the time at which the client first asked
   * for the missing topic.
   */
  readonly unknownTopics?: readonly { readonly topic: string; readonly sinceMs: number }[]
}

export interface GroupEvidence {
  readonly groupId: string
  /**
   * When the group became active, that is, got its first member. If the group is empty only briefly, this time is not
   * reset.
   */
  readonly activeSinceMs: number
  /** The last time at which a member of the group sent a heartbeat, joined or left. */
  readonly activeMs: number
  /** True if the heartbeats have ended, but the client that sent the last one stayed connected. */
  readonly isDeserted?: boolean | undefined
  /** The last time at which a member joined the group or the group rebalanced. */
  readonly changedMs: number
  /**
   * The rebalances caused by an unstable member: one that timed out, or one that left and rejoined without its client
   * restarting.
   */
  readonly dropouts: readonly { readonly atMs: number; readonly reason: string }[]
  /** How many of the last 30 minutes (RECENT_MS) had at least one rebalance of the group. */
  readonly rebalanceMinutes: number
  readonly lastReason: string | null
  /** The group's committed offsets that have not changed for at least ten minutes (`STALL_MS`); -1 for no commit. */
  readonly stalled: readonly { topic: string; partition: number; offset: number; sinceMs: number }[]
  /** The recent commits of members that set an offset back, with the last of them. */
  readonly setbacks?:
    | { count: number; lastMs: number; topic: string; partition: number; from: number; to: number }
    | undefined
  /** The other committed offsets, as they were at `PAST_AGES_MS`. */
  readonly moving: readonly { topic: string; partition: number; past: readonly number[] }[]
}

/** The offset of a connection's last Fetch in a partition, and the time at which that offset changed. */
export interface FetchPosition {
  /** The number that the connection has in the broker's journal. */
  readonly connection: number
  readonly offset: number
  readonly movedMs: number
}

/** What a broker has seen of the producer with a transactional id. */
export interface TransactorEvidence {
  readonly transactionalId: string
  readonly clientId: string
  readonly isConnected: boolean
  /** When the client ended its last connection to this broker. */
  readonly goneMs?: number | undefined
  /** The group that has asked for its offsets in vain, because the producer's open transaction holds some. */
  readonly waitingGroupId?: string | undefined
}

/** What the leader of a partition has observed about its consumers and its compaction. */
export interface PartitionEvidence {
  readonly topic: string
  readonly partition: number
  /** The last stable offset that the partition had ten minutes (`STALL_MS`) ago. */
  readonly earlierEnd?: number | undefined
  /** The last stable offsets at `PAST_AGES_MS`, if the partition has grown since. */
  readonly pastEnds?: readonly number[] | undefined
  /** The last time at which a consumer went back to an earlier offset. */
  readonly rewoundMs?: number | undefined
  /** Those of the latest connections. They are set together with `earlierEnd`, or with `judgesRepeats`. */
  readonly positions?: readonly FetchPosition[] | undefined
  /**
   * The recent fetches that asked for records that had already been deleted. `from` is the requested offset, and `to`
   * is the log start offset at that time.
   */
  readonly gaps?: readonly { clientId: string; connection?: number; from: number; to: number }[] | undefined
  /**
   * Set if an open transaction is holding back a read_committed consumer that is connected and has fetched from this partition.
   * The value is the consumer's client id. If several consumers are held back, the newest is reported.
   */
  readonly committedReader?: string | undefined
  /** Set if the partition's compaction is at least ten minutes overdue. */
  readonly compaction?:
    | { readonly dueSinceMs: number; readonly dirtyBytes: number; readonly obstacle: CompactionObstacle | null }
    | undefined
}

export type CompactionObstacle = 'disabled' | 'transaction'

/** Describes a log truncation in which a replica removed records that the new leader did not have. */
export interface TruncationEvidence {
  readonly topic: string
  readonly partition: number
  readonly atMs: number
  /**
   * Why the truncated records may already have been acknowledged to a producer:
   * - `acks=1`: this broker acknowledged them before they were replicated.
   * - `replicated`: they were below the high watermark.
   * - `unknown`: they were written before this broker started, so it cannot tell.
   */
  readonly reason: 'acks=1' | 'replicated' | 'unknown'
  readonly leaderEpoch: number
  /** The offsets of the removed records start at `from` (inclusive) and end at `to` (exclusive). */
  readonly from: number
  readonly to: number
  readonly records: number
  readonly clientId?: string | undefined
}

export interface Evidence {
  readonly version: number
  readonly nowMs: number
  readonly clients: readonly ClientEvidence[]
  readonly groups: readonly GroupEvidence[]
  readonly partitions: readonly PartitionEvidence[]
  /** The topics that this broker has created because a client asked for their metadata. */
  readonly autoCreated: readonly { readonly topic: string; readonly clientId: string; readonly atMs: number }[]
  /**
   * The log truncations that may have deleted acknowledged records on this broker. Only those of the last 30 minutes
   * are listed.
   */
  readonly truncations: readonly TruncationEvidence[]
  /** The replicated partitions that this broker leads and that a client writes to with acks=1. */
  readonly acksOne: readonly { readonly topic: string; readonly partition: number; readonly clientId: string }[]
  /** The memory budgets that are filling up. */
  readonly budgets: readonly BudgetUse[]
  /** Those of the last 30 minutes. */
  readonly refusals: readonly LoggedRefusal[]
  /** The value of odradek.findings.repeats.enable. */
  readonly judgesRepeats: boolean
  /** They are kept only with `judgesRepeats`. */
  readonly transactors: readonly TransactorEvidence[]
  /** Those of the last 30 minutes. */
  readonly oldVersions: readonly OldVersionUse[]
  /** Those of the last 30 minutes. */
  readonly savedBatches: readonly SavedBatch[]
}

/** A client whose first batch for a partition of this topic would have been overtaken without the guard (ADR 42). */
export interface SavedBatch {
  readonly clientId: string
  readonly topic: string
  readonly lastMs: number
}

/** A client's last request in a version that Apache Kafka 4 has removed (KIP-896). */
export interface OldVersionUse {
  readonly clientId: string
  readonly host: string
  readonly api: string
  readonly version: number
  readonly lastMs: number
}

/** How full one of a broker's memory budgets is, and who spends it. */
export interface BudgetUse {
  readonly budget: 'groups' | 'transactional ids' | 'producer ids'
  readonly percent: number
  readonly isRefusing: boolean
  /** The topic or the pattern of names that holds the most. `example` is a real name, against which ACLs are checked. */
  readonly holder?: { readonly name: string; readonly example: string; readonly percent: number } | undefined
  /** The client that has created the most since the broker started. */
  readonly client?: { readonly clientId: string; readonly host: string } | undefined
}

/** What a broker knows about the metadata quorum, and about the followers of the partitions that it leads. */
export interface NodeEvidence {
  /** The offset up to which the broker has applied the metadata log. */
  readonly metadataOffset: number
  /**
   * The leader and the voters of the metadata quorum. `leaderId` is -1 if the broker knows no leader, or if the leader
   * has stopped answering the broker.
   */
  readonly quorum: { readonly leaderId: number; readonly voters: readonly number[] }
  /**
   * The replicas that are missing from the ISR of a partition that this broker leads. Replicas that a reassignment is
   * still adding are not listed.
   */
  readonly outOfSync: readonly { topic: string; partition: number; replica: number; forMs: number }[]
}

interface OfPartition {
  readonly topic: string
  readonly partition: number
}

/** Offsets that a broker has copied from the brokers `from`, or from tiered storage if there are none. */
export interface RepairedRange extends Offsets {
  readonly from: readonly number[]
}

/** A finished round of a node's scrubber. */
export interface ScrubRound {
  readonly startedMs: number
  readonly endedMs: number
  readonly bytes: number
}

/** A damaged file whose repair needs no other replica, such as an index. */
export interface ScrubFlaw extends OfPartition {
  readonly file: string
  readonly reason: string
  readonly isRepaired: boolean
  /** The start of the round that has found it. */
  readonly roundMs: number
}

/** What a comparison of a replica with the others has left open. */
export interface Comparison {
  /** The offsets at which the replica differs from the brokers `others`, and no majority decides. */
  readonly differences: readonly (Offsets & { readonly others: readonly number[] })[]
  /** Why parts were not compared. */
  readonly omissions: readonly string[]
}

export interface ScrubEvidence {
  /** The start of the node, from which the counters count. */
  readonly sinceMs: number
  /** The rounds that were requested and have ended. */
  readonly requestedRounds: number
  /** The requested rounds that run or wait. */
  readonly pendingRounds: number
  /** 0 if rounds run only on request. */
  readonly intervalMs: number
  readonly last: ScrubRound | undefined
  readonly running:
    | (Omit<ScrubRound, 'endedMs'> & { readonly totalBytes: number; readonly isRequested: boolean })
    | undefined
  /** The latest flaws since the start of the node. */
  readonly flaws: readonly ScrubFlaw[]
  readonly repairedFiles: number
  /** The log directories that no round can read. */
  readonly offlineDirs: readonly string[]
}

/** What a broker or controller knows about damage on its disks, and about the consequences. */
export interface DamageEvidence {
  readonly version: number
  readonly nodeId: number
  readonly health: HealthEvidence
  readonly setup: SetupEvidence
  /** The logs in which the node has `found` damage since its start. `ranges` are not repaired yet. */
  readonly logs: readonly (OfPartition & {
    readonly found: number
    readonly ranges: readonly (Offsets & { readonly file: string; readonly reason: string })[]
    /** Why the last attempt at a repair has failed. */
    readonly obstacle: string | undefined
    readonly repaired: number
    readonly lastRepairs: readonly RepairedRange[]
  })[]
  /** Committed records that were gone at a start, and without which the broker has led. `file` keeps that report. */
  readonly lost: readonly (OfPartition & Offsets & { readonly file?: string })[]
  /** The first gap of each log that counts as compaction without a proof. `file` lists them all. */
  readonly uncheckedGaps: readonly (OfPartition & Offsets & { readonly file: string })[]
  readonly comparisons: readonly (OfPartition & Comparison)[]
  /** True while a repair runs that has met no obstacle. */
  readonly isRepairing: boolean
  readonly scrub: ScrubEvidence
  /** The unrepaired ranges and files that are left out, because the caller may not describe their topics. */
  readonly hiddenDamage?: number
  /** The followers that cannot copy the batch at `offset`. */
  readonly refusals: readonly (OfPartition & {
    readonly leaderId: number
    readonly offset: number
    readonly reason: string
  })[]
  /** Records that may have been committed, and were moved from their log to `dir`. */
  readonly setAside: readonly (OfPartition & Offsets & { readonly dir: string; readonly reason: string })[]
  /** The partitions whose retention and compaction a start has put on hold. */
  readonly held: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
  /** The damage that the node has found in the metadata log since its start. */
  readonly metadata: readonly (Partial<Offsets> & { readonly file: string; readonly reason: string })[]
  /** Why this voter does not vote until it has copied the metadata log. */
  readonly abstention: string | undefined
  /** The command that rebuilds the quorum from this node's directory. */
  readonly recoverCommand: string
  /** The leaderless partitions for whose replicas the active controller waits. `leftMs` is null without a limit. */
  readonly waiting: readonly (OfPartition & { readonly absent: readonly number[]; readonly leftMs: number | null })[]
}

/** Counts the damaged ranges and files of a node. */
export const unrepairedIn = ({ logs, scrub, comparisons, hiddenDamage = 0 }: Omit<DamageEvidence, 'setup'>): number =>
  comparisons.reduce((sum, { differences }) => sum + differences.length, 0) +
  logs.reduce((sum, { ranges }) => sum + ranges.length, hiddenDamage) +
  scrub.flaws.filter(({ isRepaired }) => !isRepaired).length

/** Counts the ranges and files that a node has repaired since its start. */
export const repairedIn = ({ logs, scrub }: Omit<DamageEvidence, 'setup'>): number =>
  logs.reduce((sum, { repaired }) => sum + repaired, scrub.repairedFiles)

/** The space and the speed of a data directory. */
export interface DiskEvidence {
  readonly dir: string
  readonly isFull: boolean
  readonly usableBytes: number
  readonly reserveBytes: number
  /** The time of a small write and its sync, if the disk is slow or stuck. */
  readonly slowMs?: number
  readonly isStuck: boolean
  readonly pacing?: PacingEvidence | undefined
}

/** A volume has held writers for `heldMs` of the last `forMs`. */
export interface PacingEvidence {
  readonly forMs: number
  readonly heldMs: number
  readonly bytesPerSecond: number
  /** The largest first. */
  readonly writers: readonly string[]
}

/** The name of another node whose last look-up was slow, or has failed. */
export interface NameEvidence {
  readonly host: string
  /** 'slow', or an error code such as EAI_AGAIN. */
  readonly problem: string
}

/** Of a listener's certificate and its issuers, the one that expires first. */
export interface CertificateEvidence {
  readonly listener: string
  /** Such as "the certificate of CN=broker-1". */
  readonly name: string
  readonly validFromMs: number
  readonly validToMs: number
  /** By the node's clock; negative after the expiry. */
  readonly leftMs: number
}

export interface HealthEvidence {
  readonly names: readonly NameEvidence[]
  readonly certificates?: readonly CertificateEvidence[] | undefined
  readonly disks: readonly DiskEvidence[]
  /** The broker that has stepped back, which may be another one. */
  readonly steppedBack?: { readonly brokerId: number; readonly reason: string; readonly dir: string } | undefined
}

export type StepBackReason = 'slow' | 'full' | 'unreachable'

export const stepBackCause = ({ reason, dir }: { readonly reason: string; readonly dir: string }): string =>
  reason === 'unreachable' ? 'its followers cannot reach it' : `the disk of ${dir} is ${reason}`

/** A voter that has not reported its damage. `failure` is null if it runs a program that keeps no such report. */
export interface SilentVoter {
  readonly nodeId: number
  readonly failure: string | null
  /** The code of the error, if the connection has failed. */
  readonly code?: string | undefined
}

/** A way in which a node's configuration does not fit its cluster. */
export interface Mismatch {
  readonly kind:
    | 'controller-not-voting'
    | 'controller-login'
    | 'certificate-unusable'
    | 'too-few-replicas'
    | 'setting-overruled'
  /** False if it may be deliberate, or a step of a change in progress. */
  readonly isUnsafe: boolean
  readonly summary: string
  readonly advice: string
  /** The arguments of the `odradek` command that ends it. */
  readonly command?: readonly string[]
}

export interface AuthorizerEvidence {
  readonly isOn: boolean
  /** Whether the cluster stores ACLs. */
  readonly hasAcls: boolean
  /** Sorted. */
  readonly superUsers: readonly string[]
  readonly allowsUnlisted: boolean
}

export interface SetupEvidence {
  readonly authorizer: AuthorizerEvidence
  /** Whether the node takes itself for a voter. */
  readonly isVoter: boolean
  readonly isStopping: boolean
  readonly autoJoins: boolean
  /** The ids in controller.quorum.voters, if that key applies. */
  readonly staticVoters: readonly number[]
  readonly mismatches: readonly Mismatch[]
}

/**
 * The interval at which a broker samples high watermarks and committed offsets. All brokers sample when the wall-clock
 * time is a multiple of this interval.
 */
export const TREND_STEP_MS = 5000
/** The number of offset samples that a broker keeps: one every five seconds, for five minutes. */
export const TREND_STEPS = 61

/** The recent values of a partition's high watermark, or of a group's committed offset if `groupId` is set. */
export interface OffsetTrend {
  readonly groupId?: string | undefined
  readonly topic: string
  readonly partition: number
  /**
   * The offset's history: one entry per change, oldest first. `sample` is the Unix time, in units of five seconds. A
   * null `offset` means that the partition or the committed offset disappeared from this broker.
   */
  readonly changes: readonly (readonly [sample: number, offset: number | null])[]
  /** The changes of the broker's replica, if the partition has several. Only a question about one topic gets them. */
  readonly replica?: readonly (readonly [sample: number, state: ReplicaState])[] | undefined
}

/** A replica's log end, and the roles in its partition as its broker knows them. */
export interface ReplicaState {
  readonly logEnd: number
  readonly partitionEpoch: number
  readonly leader: number
  readonly isr: readonly number[]
  /** The replicas whose brokers are fenced. */
  readonly down: readonly number[]
}

/** The high watermarks and committed offsets of the past five minutes, which the broker samples every five seconds. */
export interface Trends {
  /**
   * When the oldest and the newest sample were taken, as the number of 5-second intervals since the Unix epoch. Null if
   * there are no samples.
   */
  readonly samples: { readonly first: number; readonly last: number } | null
  readonly offsets: readonly OffsetTrend[]
}

/** A partition with tiered storage, as its leader sees it. */
export interface TieredPartition {
  readonly topic: string
  readonly partition: number
  /** A broker without a store does not know it. */
  readonly remoteBytes?: number
  /** The closed segments that are not uploaded yet. */
  readonly lagBytes: number
  readonly lagSegments: number
  /** Since when the oldest of them has been due. */
  readonly waitingSinceMs?: number | undefined
  readonly lastError?: string | undefined
  readonly readFailure?: ReadFailure
}

export interface ReadFailure {
  readonly offset: number
  readonly reason: string
  readonly atMs: number
}
