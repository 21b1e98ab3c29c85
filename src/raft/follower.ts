import { assert } from '../base/assert.ts'
import type { Offset } from '../base/brand.ts'
import { fetchFromBestNode } from './fetcher.ts'
import type { QuorumState } from './quorum-state.ts'
import { type RoleState, UNKNOWN_OFFSET } from './role.ts'
import type { ReplicaKey, SnapshotId, VoterEndpoint } from './types.ts'

/** Role of a node that replicates the leader's log. */
export class Follower implements RoleState {
  readonly name = 'follower'
  readonly epoch: number
  readonly leaderId: number
  readonly leaderEndpoints: readonly VoterEndpoint[]
  readonly votedKey: ReplicaKey | undefined
  highWatermark: Offset
  /**
   * The deadline for the next successful fetch from the leader. If it passes, a voter starts an election, while an
   * observer just keeps trying.
   */
  fetchAtMs: number
  /**
   * True after a successful fetch in this epoch. Such a fetch shows that the leader is alive, so this node refuses
   * pre-votes (KIP-996), until the leader resigns.
   */
  hasFetched = false
  /** The time at which this node next checks whether its entry in the voter set must be added or updated. */
  reportAtMs: number
  /**
   * True if a connection to the leader has been refused since the leader's latest response. A refusal is taken to mean
   * that the leader's process has ended.
   */
  isLeaderUnreachable = false
  /**
   * How many elections this voter has started because it could not reach the leader. A response from the leader resets
   * the count.
   */
  attempts = 0
  /** True once the current leader has accepted an UpdateRaftVoter request from this follower. */
  hasReported = false
  /** The snapshot that is being downloaded, and the byte position from which to fetch next. */
  download: { readonly id: SnapshotId; readonly position: number } | undefined
  /**
   * Tracks repeated fetches that returned corrupt data. `endOffset` is the fetch offset of those fetches, and `times`
   * is how many there were.
   */
  damage: { readonly endOffset: Offset; readonly times: number } | undefined
  #leaderHighWatermark: Offset = UNKNOWN_OFFSET

  constructor(
    state: Pick<Follower, 'epoch' | 'leaderId' | 'leaderEndpoints' | 'votedKey' | 'highWatermark'>,
    quorum: QuorumState,
  ) {
    this.epoch = state.epoch
    this.leaderId = state.leaderId
    this.leaderEndpoints = state.leaderEndpoints
    this.votedKey = state.votedKey
    this.highWatermark = state.highWatermark
    this.fetchAtMs = quorum.nowMs + quorum.config.fetchTimeoutMs
    this.reportAtMs = this.fetchAtMs
  }

  grantsVote(): boolean {
    return false
  }

  grantsPreVote(isUpToDate: boolean): boolean {
    return isUpToDate && !this.hasFetched
  }

  poll(quorum: QuorumState): number {
    if (quorum.mayStartElection && this.fetchAtMs <= quorum.nowMs) {
      quorum.becomeProspective()
      return quorum.nowMs
    }
    // An observer may have become a voter by a record that it has not fetched, and then its pre-vote is needed.
    if (this.fetchAtMs <= quorum.nowMs) this.hasFetched = false
    return Math.min(
      this.fetchAtMs > quorum.nowMs ? this.fetchAtMs : Number.POSITIVE_INFINITY,
      fetchFromBestNode(quorum, this),
    )
  }

  /** Restarts the fetch timeout after a successful response from the leader. */
  resetFetchTimeout(quorum: QuorumState): void {
    this.hasFetched = true
    this.isLeaderUnreachable = false
    this.attempts = 0
    this.fetchAtMs = quorum.nowMs + quorum.config.fetchTimeoutMs
    quorum.startWait.end()
    quorum.backoff.reset()
    quorum.heard = { epoch: this.epoch, untilMs: this.fetchAtMs }
  }

  /**
   * Called when the leader refuses a connection. Schedules an election without waiting for the fetch timeout, unlike
   * Apache Kafka (see ADR 10). Until the election, this node keeps trying to fetch, but also grants pre-votes to other
   * nodes.
   */
  leaderUnreachable(quorum: QuorumState): void {
    if (this.isLeaderUnreachable || !quorum.mayStartElection) return
    this.isLeaderUnreachable = true
    this.hasFetched = false
    this.fetchAtMs = Math.min(this.fetchAtMs, quorum.drawAttemptAtMs(this.attempts))
  }

  /**
   * Adopts the leader's high watermark, capped at this node's log end offset. This is safe because all records in this
   * node's log match the leader's log.
   */
  leaderCommitted(highWatermark: Offset, quorum: QuorumState): void {
    this.#leaderHighWatermark = Math.max(this.#leaderHighWatermark, highWatermark)
    this.logChanged(quorum)
  }

  /** Forgets the leader's high watermark, because the logs have diverged. */
  diverged(): void {
    this.#leaderHighWatermark = UNKNOWN_OFFSET
  }

  logChanged(quorum: QuorumState): void {
    this.advance(Math.min(quorum.log.endOffset, this.#leaderHighWatermark), quorum)
  }

  /** Whether this node has all records below the high watermark that the leader reported in its last response. */
  get hasAllCommitted(): boolean {
    return this.#leaderHighWatermark !== UNKNOWN_OFFSET && this.highWatermark >= this.#leaderHighWatermark
  }

  advance(highWatermark: Offset, quorum: QuorumState): void {
    if (highWatermark <= this.highWatermark) return
    assert(highWatermark <= quorum.log.endOffset, `high watermark ${highWatermark} is above the end of the log`)
    this.highWatermark = highWatermark
    quorum.effects.highWatermark = highWatermark
  }
}
