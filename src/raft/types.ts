import type { FetchRequest, FetchResponse } from '../../protocol/api/01-fetch.ts'
import type { ApiVersionsRequest, ApiVersionsResponse } from '../../protocol/api/18-api-versions.ts'
import type { VoteRequest, VoteResponse } from '../../protocol/api/52-vote.ts'
import type { BeginQuorumEpochRequest, BeginQuorumEpochResponse } from '../../protocol/api/53-begin-quorum-epoch.ts'
import type { EndQuorumEpochRequest, EndQuorumEpochResponse } from '../../protocol/api/54-end-quorum-epoch.ts'
import type { DescribeQuorumRequest, DescribeQuorumResponse } from '../../protocol/api/55-describe-quorum.ts'
import type { FetchSnapshotRequest, FetchSnapshotResponse } from '../../protocol/api/59-fetch-snapshot.ts'
import type { AddRaftVoterRequest, AddRaftVoterResponse } from '../../protocol/api/80-add-raft-voter.ts'
import type { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from '../../protocol/api/81-remove-raft-voter.ts'
import type { UpdateRaftVoterRequest, UpdateRaftVoterResponse } from '../../protocol/api/82-update-raft-voter.ts'
import type { API_KEY } from '../../protocol/api/index.ts'
import type { ControlRecord } from '../../protocol/control/index.ts'
import type { ErrorCode } from '../../protocol/errors.ts'
import type { Offset } from '../base/brand.ts'
import type { Random } from '../base/random.ts'
import type { Clock } from '../base/time.ts'

/**
 * The inputs and outputs of the Raft state machine. The state machine does no I/O. `RaftDriver` in src/quorum does
 * that, and passes in these inputs:
 * - `receive` for a request, and `handleResult` for a response
 * - `tick` when the time `nextDeadlineMs` is reached
 * - `logChanged` after an append, truncation or sync, or `appendFailed` if the leader's records were damaged
 * - `snapshotInstalled`, or `snapshotFailed` if the leader's snapshot was damaged
 * - `resign`, `shutdown` and `upgradeKRaftVersion`
 * After each input, the driver calls `ready()` to get the resulting actions. It must carry them out before the next
 * input, in the order documented on `Ready`.
 */

/**
 * Identifies a replica by its node id and the id of its metadata directory (KIP-853). A directory id of all zeros, as
 * used under kraft.version 0, matches any directory.
 */
export interface ReplicaKey {
  readonly id: number
  readonly directoryId: string
}

export interface VoterEndpoint {
  /** Name of the controller listener. */
  readonly name: string
  readonly host: string
  readonly port: number
}

/** Levels of kraft.version that a node supports. */
export interface KRaftVersionRange {
  readonly minSupportedVersion: number
  readonly maxSupportedVersion: number
}

export interface Voter extends ReplicaKey {
  readonly endpoints: readonly VoterEndpoint[]
  readonly kRaftVersionFeature: KRaftVersionRange
}

/**
 * The voters of the quorum. They come from the configuration under kraft.version 0, and from the metadata log under
 * kraft.version 1.
 */
export type VoterSet = readonly Voter[]

/** End offset (exclusive) of a snapshot and epoch of its last record (KIP-630). */
export interface SnapshotId {
  readonly offset: Offset
  readonly epoch: number
}

/** An epoch and the end offset (exclusive) of its records. */
export interface EpochEnd {
  readonly epoch: number
  readonly endOffset: Offset
}

/** A committed batch. The time of its append tells it from a batch of another quorum with the same epoch and offset. */
export interface CommittedBatch extends EpochEnd {
  readonly timestamp: number
}

/** How far a controller can vouch for its log, which decides its part in elections (ADR 24). */
export type Standing =
  /** The log has every record that the voter has acknowledged. */
  | { readonly kind: 'whole' }
  /** The log is empty, and no other node is known to have one. The voter takes part only in founding a cluster. */
  | { readonly kind: 'new' }
  /** Acknowledged records may be missing. `formerEnd` is where the log ended before, if that is known. */
  | { readonly kind: 'forgetful'; readonly formerEnd?: EpochEnd | undefined }
  /** An operator has declared this log the valid one. The voter leads alone until a majority has copied it. */
  | { readonly kind: 'recovered' }

/**
 * The election state that is stored in the quorum-state file. `leaderId` is -1 if no leader is known. `leaderId` and
 * `votedKey` may both be set.
 */
export interface ElectionState {
  readonly epoch: number
  readonly leaderId: number
  readonly votedKey: ReplicaKey | undefined
}

/**
 * A read-only view of the metadata log. The Raft state machine reads it while handling an input. To change the log, the
 * state machine returns actions (`Ready`) that `RaftDriver` carries out.
 */
export interface LogView {
  readonly startOffset: Offset
  readonly endOffset: Offset
  /** The offset below which all records are synced to disk. It is never above endOffset. */
  readonly syncedOffset: Offset
  /**
   * The epoch of the last record. If the log is empty, the value is the epoch of the latest snapshot, or 0 if there is
   * no snapshot.
   */
  readonly lastEpoch: number
  /**
   * Finds the log's latest leader epoch at or below `epoch`, and returns it with its end offset. The result can be a
   * new epoch that has no records yet. If the log does not go back far enough, the result is the oldest snapshot's
   * epoch and offset, or zeros if there is no snapshot.
   */
  endOfEpoch(epoch: number): EpochEnd
  /**
   * The newest snapshot. The bootstrap checkpoint (offset 0, epoch 0), which is written when the directory is
   * formatted, does not count.
   */
  readonly latestSnapshot: SnapshotId | undefined
  readonly oldestSnapshot: SnapshotId | undefined
  /** Returns the size in bytes of a complete snapshot; undefined if it is missing or is the bootstrap checkpoint. */
  snapshotSize(id: SnapshotId): number | undefined
  /**
   * The newest voter set, committed or not. Undefined for a static quorum. The same object is returned until the set
   * changes.
   * `offset` depends on where the set comes from:
   * - the log: the offset of the set's record
   * - a snapshot: the snapshot's last offset
   * - the bootstrap checkpoint: -1
   */
  readonly voterSet: { readonly voters: VoterSet; readonly offset: Offset } | undefined
  /**
   * The voter set that was in effect before `voterSet`, or undefined if this node knows of no earlier set. Loading a
   * snapshot discards the earlier sets, since a snapshot holds only one voter set.
   */
  readonly previousVoters?: VoterSet | undefined
  readonly kraftVersion: 0 | 1
  /** The last batch that this node has seen committed, also before a restart. The log may have lost it since. */
  readonly lastCommitted?: CommittedBatch | undefined
  /** Returns whether the log has other records in place of a batch, or ends before it. A snapshot proves nothing. */
  lacks?(batch: CommittedBatch): boolean
  /** The end of the records in the log and its snapshots that are known to be committed. */
  readonly committedEnd?: EpochEnd | undefined
}

export interface RaftConfig {
  readonly electionTimeoutMs: number
  readonly electionBackoffMaxMs: number
  readonly fetchTimeoutMs: number
  readonly requestTimeoutMs: number
  readonly retryBackoffMs: number
  readonly fetchMaxBytes: number
  readonly fetchSnapshotMaxBytes: number
  readonly autoJoin: boolean
  /** How long the first election after this start waits for the voters beyond a majority. */
  readonly startWaitMs?: number
  /** Whether a follower waits for its fetch timeout also if the leader's port refuses connections (ADR 10). */
  readonly ignoresRefusals?: boolean
}

export interface RaftOptions {
  readonly local: ReplicaKey
  /** This node's controller listeners; empty on a node without the controller role. */
  readonly endpoints: readonly VoterEndpoint[]
  /** Listener on which controllers reach each other: the first of controller.listener.names. */
  readonly listenerName: string
  readonly clusterId: string
  /**
   * Whether the node has the controller role. A node without that role never votes, and does not need to sync its log
   * before it fetches.
   */
  readonly controllerRole: boolean
  /** Whether this voter begins with an election, because all voters start together and so have no leader. */
  readonly standsAtOnce?: boolean | undefined
  /**
   * The voters from controller.quorum.voters, whose directory ids are all zeros. The set is empty if that key is not
   * set.
   */
  readonly staticVoters: VoterSet
  /** The addresses from controller.quorum.bootstrap.servers. */
  readonly bootstrapServers: readonly { readonly host: string; readonly port: number }[]
  readonly config: RaftConfig
  readonly log: LogView
  /** The content of the quorum-state file, or undefined if the file does not exist. */
  readonly stored: ElectionState | undefined
  readonly standing: Standing
  readonly clock: Clock
  readonly random: Random
}

interface Api<Key extends number, Request, Response> {
  readonly apiKey: Key
  readonly request: Request
  readonly response: Response
}

type FetchApi = Api<typeof API_KEY.FETCH, FetchRequest, FetchResponse>
type ApiVersionsApi = Api<typeof API_KEY.API_VERSIONS, ApiVersionsRequest, ApiVersionsResponse>
type VoteApi = Api<typeof API_KEY.VOTE, VoteRequest, VoteResponse>
type BeginQuorumEpochApi = Api<typeof API_KEY.BEGIN_QUORUM_EPOCH, BeginQuorumEpochRequest, BeginQuorumEpochResponse>
type EndQuorumEpochApi = Api<typeof API_KEY.END_QUORUM_EPOCH, EndQuorumEpochRequest, EndQuorumEpochResponse>
type DescribeQuorumApi = Api<typeof API_KEY.DESCRIBE_QUORUM, DescribeQuorumRequest, DescribeQuorumResponse>
type FetchSnapshotApi = Api<typeof API_KEY.FETCH_SNAPSHOT, FetchSnapshotRequest, FetchSnapshotResponse>
type AddRaftVoterApi = Api<typeof API_KEY.ADD_RAFT_VOTER, AddRaftVoterRequest, AddRaftVoterResponse>
type RemoveRaftVoterApi = Api<typeof API_KEY.REMOVE_RAFT_VOTER, RemoveRaftVoterRequest, RemoveRaftVoterResponse>
type UpdateRaftVoterApi = Api<typeof API_KEY.UPDATE_RAFT_VOTER, UpdateRaftVoterRequest, UpdateRaftVoterResponse>

/** APIs that a node of the quorum serves. */
export type ServedApi =
  | FetchApi
  | VoteApi
  | BeginQuorumEpochApi
  | EndQuorumEpochApi
  | DescribeQuorumApi
  | FetchSnapshotApi
  | AddRaftVoterApi
  | RemoveRaftVoterApi
  | UpdateRaftVoterApi

/** APIs that a node of the quorum sends to others. */
export type SentApi = Exclude<ServedApi, DescribeQuorumApi> | ApiVersionsApi

/**
 * A decoded request that is passed to the Raft state machine. The caller chooses a `token`, and the reply carries the
 * same token so that the two can be matched.
 */
export type RaftRequest = {
  [A in ServedApi as A['apiKey']]: {
    readonly token: number
    readonly apiKey: A['apiKey']
    readonly version: number
    readonly body: A['request']
    /** Name of the listener that received the request. */
    readonly listener: string
  }
}[ServedApi['apiKey']]
export type RaftRequestOf<Key extends ServedApi['apiKey']> = Extract<RaftRequest, { readonly apiKey: Key }>

/**
 * A range of the metadata log to send in a Fetch response. The Raft state machine does no I/O, so its caller reads the
 * range into the response's `records` field. The caller reads at least one batch, even if that batch is larger than
 * `maxBytes`.
 */
export interface LogRead {
  readonly offset: Offset
  readonly maxBytes: number
}

/**
 * A byte range of a snapshot file to send in a FetchSnapshot response. The Raft state machine does no I/O, so its
 * caller reads the bytes into the response's `unalignedRecords` field.
 */
export interface SnapshotRead {
  readonly id: SnapshotId
  readonly position: number
  readonly length: number
}

export type RaftReply = {
  [A in ServedApi as A['apiKey']]: {
    readonly token: number
    readonly apiKey: A['apiKey']
    readonly body: A['response']
    readonly logRead?: LogRead
    readonly snapshotRead?: SnapshotRead
  }
}[ServedApi['apiKey']]

/**
 * The id and address of another node. Bootstrap servers get the placeholder ids -2, -3 and so on, because their real
 * node ids are not known.
 */
export interface Peer {
  readonly id: number
  readonly host: string
  readonly port: number
}

/**
 * A request from the Raft state machine to another node. The caller sends it once, without retries. Within `timeoutMs`,
 * the caller must pass the response or an error to `handleResult`.
 */
export type OutgoingRequest = {
  [A in SentApi as A['apiKey']]: {
    readonly requestId: number
    readonly to: Peer
    readonly apiKey: A['apiKey']
    readonly body: A['request']
    readonly timeoutMs: number
  }
}[SentApi['apiKey']]

/**
 * The outcome of a request to another node: a response or an error code.
 * - UNSUPPORTED_VERSION: the peer's API versions lack a field that the request needs.
 * - BROKER_NOT_AVAILABLE: the peer refused the connection.
 * - Any other code: the request failed, but the peer may still be running.
 */
export type RequestResult =
  | { readonly requestId: number; readonly body: SentApi['response']; readonly error?: undefined }
  | { readonly requestId: number; readonly error: ErrorCode }

/** One step of a snapshot download. */
export type SnapshotStep =
  /** Creates an empty file for the download, and removes the file of any earlier, incomplete download. */
  | { readonly step: 'begin'; readonly id: SnapshotId }
  | { readonly step: 'write'; readonly id: SnapshotId; readonly position: number; readonly bytes: Buffer }
  /**
   * Replaces the log with the downloaded snapshot. The file is verified, renamed and loaded, and the log starts over,
   * empty, at the snapshot's end offset. The outcome is reported to Raft through `snapshotInstalled`. A damaged file is
   * deleted and reported through `snapshotFailed`.
   */
  | { readonly step: 'install'; readonly id: SnapshotId }
  /**
   * Abandons a snapshot download and removes its partial file. This happens when the leader changes or no longer has
   * the snapshot.
   */
  | { readonly step: 'drop'; readonly id: SnapshotId }

export type RoleName = 'unattached' | 'prospective' | 'candidate' | 'leader' | 'follower' | 'resigned'

/** The leader, as this node knows it. */
export interface Leadership {
  readonly role: RoleName
  readonly epoch: number
  /** The node id of the leader, or -1 if it is unknown. */
  readonly leaderId: number
  /** The leader's controller listeners, as far as this node knows them. */
  readonly endpoints: readonly VoterEndpoint[]
  /**
   * The first offset of the current epoch, or undefined if this node is not the leader. The controller may become
   * active once the high watermark is above this offset.
   */
  readonly epochStartOffset: Offset | undefined
}

/**
 * The I/O actions that the Raft state machine asks its caller to perform. The caller must perform them in the order of
 * the fields, unless a field's comment says otherwise. The caller must also call `logChanged` after every truncation,
 * append, sync or new epoch in the log, even if the state machine did not ask for that change.
 */
export interface Ready {
  /** The evidence that the leader lacks committed records. The node must stop, and perform no other action. */
  readonly lostHistory: string | undefined
  /** A voter whose vote was not counted, because this log lacks what it has committed. The operator should know. */
  readonly otherHistoryAt: number | undefined
  /** The new standing. It must be written and synced before the following actions. */
  readonly standing: Standing | undefined
  /** The new content of the quorum-state file. It must be written and synced before the following actions. */
  readonly electionState: ElectionState | undefined
  /**
   * The new high watermark. The caller must first carry out the truncation, appends and snapshot installation that the
   * other fields ask for. The high watermark never decreases, and is at least the end offset of an installed snapshot.
   */
  readonly highWatermark: Offset | undefined
  /**
   * The new leadership, or undefined if it has not changed. If this node is no longer the leader, its pending appends
   * must fail.
   */
  readonly leadership: Leadership | undefined
  /**
   * The offset to which the log must be truncated. Voter sets and kraft.version levels in the removed records are
   * discarded too.
   */
  readonly truncateTo: Offset | undefined
  /**
   * Set to the new epoch when this node has just become leader. Before appending anything, the caller must record that
   * the epoch starts at the current log end offset.
   */
  readonly beginEpoch: number | undefined
  /**
   * Batches fetched from the leader, which must be appended to the log unchanged. Batches with an epoch above
   * `leaderEpoch` must be skipped.
   */
  readonly append: { readonly records: Buffer; readonly leaderEpoch: number } | undefined
  /** Control records to append at the end of the log; each list is one batch of the current epoch. */
  readonly controls: readonly (readonly ControlRecord[])[]
  readonly snapshot: readonly SnapshotStep[]
  readonly requests: readonly OutgoingRequest[]
  readonly replies: readonly RaftReply[]
}
