import type { AddRaftVoterRequest } from '../../protocol/api/80-add-raft-voter.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ControlType } from '../../protocol/records/control.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { Offset } from '../base/brand.ts'
import { completeFetches, refuseFetches } from './01-fetch.ts'
import { requestBeginOfEpoch } from './53-begin-quorum-epoch.ts'
import { requestApiVersions } from './80-add-raft-voter.ts'
import { majorityOf, majorityOffset } from './arithmetic.ts'
import type { Candidate } from './candidate.ts'
import { NEVER, Replicas, recordFetch } from './progress.ts'
import type { QuorumState } from './quorum-state.ts'
import { type RoleState, UNKNOWN_OFFSET } from './role.ts'
import { WHOLE } from './standing.ts'
import type { ReplicaKey, Voter, VoterEndpoint, VoterSet } from './types.ts'
import { appendVoters, settleChange, type VoterChange } from './voter-change.ts'
import { isDescribed, isVoter, votersRecords, withVoter } from './voters.ts'

/**
 * A leader resigns if it does not hear from a majority of the voters within the fetch timeout multiplied by this
 * factor.
 */
const CHECK_QUORUM = 1.5

export class Leader implements RoleState {
  readonly name = 'leader'
  readonly votedKey = undefined
  readonly epoch: number
  readonly leaderId: number
  readonly leaderEndpoints: readonly VoterEndpoint[]
  /**
   * The first offset of this epoch. Records of earlier epochs count as committed only after a record of this epoch has
   * been committed.
   */
  readonly epochStartOffset: Offset
  readonly grantingVoters: readonly number[]
  readonly replicas = new Replicas()
  /** Time of the last BeginQuorumEpoch request, by voter id. */
  readonly lastBeginMs = new Map<number, number>()
  /**
   * What each voter of a static quorum has reported about itself in UpdateRaftVoter: its endpoints and supported
   * versions. Keyed by node id.
   */
  readonly reported = new Map<number, Voter>()
  highWatermark: Offset = UNKNOWN_OFFSET
  change: VoterChange | undefined
  /**
   * The pending request to add a voter. The request is kept here until the new voter has answered the leader's
   * ApiVersions request.
   */
  candidate: { readonly request: AddRaftVoterRequest; isSent: boolean } | undefined
  #voters: VoterSet
  #checkQuorumAtMs: number
  /** The ids of the voters that this leader has heard from since its last successful quorum check. */
  readonly #contacted = new Set<number>()

  constructor(candidate: Candidate, quorum: QuorumState) {
    this.epoch = candidate.epoch
    this.leaderId = quorum.local.id
    this.leaderEndpoints = quorum.options.endpoints
    this.epochStartOffset = quorum.log.endOffset
    this.grantingVoters = candidate.election.granting
    this.#voters = quorum.voters
    this.replicas.update(quorum.otherVoters)
    this.#checkQuorumAtMs = quorum.nowMs + CHECK_QUORUM * quorum.config.fetchTimeoutMs
  }

  grantsVote(): boolean {
    return false
  }

  grantsPreVote(): boolean {
    return false
  }

  /**
   * Appends the first batch of the epoch, which holds a LeaderChange record. Under kraft.version 1, the batch also
   * holds the voter set if the log lacks an up-to-date voter set.
   */
  begin(quorum: QuorumState): void {
    const voter = (voterId: number) => ({ voterId, voterDirectoryId: ZERO_UUID })
    const value = {
      version: 0,
      leaderId: this.leaderId,
      voters: this.#voters.map(({ id }) => voter(id)),
      grantingVoters: this.grantingVoters.map(voter),
    }
    quorum.effects.beginEpoch = this.epoch
    quorum.effects.control([{ type: ControlType.LEADER_CHANGE, value }, ...this.#unrecordedVoters(quorum)])
    quorum.isLogPending = true
  }

  #unrecordedVoters({ log, localVoter, isVoter }: QuorumState) {
    const { voterSet } = log
    if (log.kraftVersion === 0 || voterSet === undefined) return []
    const isOnRecord = voterSet.offset >= 0 && (!isVoter || isDescribed(voterSet.voters, localVoter))
    return isOnRecord ? [] : votersRecords(isVoter ? withVoter(voterSet.voters, localVoter) : voterSet.voters)
  }

  /** Fails the waiting fetches and the pending voter change when leadership ends. */
  end(quorum: QuorumState): void {
    refuseFetches(quorum)
    this.endChange(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  appendChange(quorum: QuorumState, voters: VoterSet): void {
    this.candidate = undefined
    this.change!.voters = voters
    appendVoters(quorum, voters)
  }

  endChange(errorCode: ErrorCode, message?: string): void {
    this.change?.answer(errorCode, message)
    this.change = undefined
    this.candidate = undefined
  }

  /**
   * The preferred successors of this leader: the other voters, ordered so that the voter with the longest log comes
   * first.
   */
  get successors(): ReplicaKey[] {
    return this.replicas.voters.toSorted((one, other) => other.endOffset - one.endOffset).map(({ key }) => key)
  }

  hasSuccessor(quorum: QuorumState): boolean {
    const sinceMs = quorum.nowMs - quorum.config.fetchTimeoutMs
    const inSync = this.replicas.voters.filter(
      ({ endOffset, lastFetchMs }) => endOffset >= this.highWatermark && lastFetchMs > sinceMs,
    )
    return inSync.length >= Math.max(1, this.#requiredVoters(quorum))
  }

  poll(quorum: QuorumState): number {
    settleChange(quorum, this)
    const isAlone = this.#checkQuorumAtMs <= quorum.nowMs && this.#requiredVoters(quorum) > 0
    if (isAlone || this.#hasLeft(quorum)) {
      quorum.becomeResigned(this.successors)
      return quorum.nowMs
    }
    if (this.#checkQuorumAtMs <= quorum.nowMs) this.#restartCheck(quorum)
    const nextMs = Math.min(requestBeginOfEpoch(quorum, this), requestApiVersions(quorum, this))
    return Math.min(
      nextMs,
      this.#checkQuorumAtMs,
      quorum.parked.nextMs,
      this.change?.untilMs ?? Number.POSITIVE_INFINITY,
    )
  }

  /** Returns the number of other voters that this leader needs in order to have a majority. */
  #requiredVoters(quorum: QuorumState): number {
    if (quorum.standing.kind === 'recovered') return 0
    return majorityOf(this.#voters.length) - (isVoter(this.#voters, quorum.local) ? 1 : 0)
  }

  #restartCheck(quorum: QuorumState): void {
    this.#contacted.clear()
    this.#checkQuorumAtMs = quorum.nowMs + CHECK_QUORUM * quorum.config.fetchTimeoutMs
  }

  /**
   * Called when a voter contacts this leader. Once a majority of the voters has made contact, the check-quorum timeout
   * restarts. The leader resigns if that timeout expires.
   */
  recordContact(key: ReplicaKey, quorum: QuorumState): void {
    if (this.replicas.voter(key) === undefined) return
    this.#contacted.add(key.id)
    if (this.#contacted.size >= this.#requiredVoters(quorum)) this.#restartCheck(quorum)
  }

  /**
   * Called when a replica fetches from `endOffset`, and therefore has all earlier records. A voter syncs those records
   * to disk before it fetches, so they count towards the high watermark.
   */
  acknowledge(key: ReplicaKey, endOffset: Offset, quorum: QuorumState): void {
    if (key.id < 0 || key.id === quorum.local.id) return
    const voter = this.replicas.voter(key)
    recordFetch(voter ?? this.replicas.recordObserver(key, quorum.nowMs), endOffset, quorum.log.endOffset, quorum.nowMs)
    if (voter === undefined) return
    if (voter.key.directoryId !== key.directoryId) voter.key = key
    this.recordContact(key, quorum)
    this.advance(quorum)
  }

  lastFetchMs(id: number): number {
    return this.replicas.voters.find(({ key }) => key.id === id)?.lastFetchMs ?? NEVER
  }

  /**
   * Reacts to records that were appended or synced: picks up a changed voter set, advances the high watermark, and
   * answers the fetches that wait for those records.
   */
  logChanged(quorum: QuorumState): void {
    if (this.#voters !== quorum.voters) {
      this.#voters = quorum.voters
      this.replicas.update(quorum.otherVoters)
    }
    this.advance(quorum)
    completeFetches(quorum, quorum.parked.takeBelow(quorum.log.endOffset))
  }

  /**
   * Advances the high watermark to the offset that a majority of the voters has reached. The leader counts its own
   * records only once they are synced to disk (ADR 7). Otherwise a power failure could erase the leader's copy of a
   * committed record. Too few voters would then have the record, and it could be lost in the next election.
   */
  advance(quorum: QuorumState): void {
    const endOffsets = this.replicas.voters.map(({ endOffset }) => endOffset)
    if (isVoter(this.#voters, quorum.local)) endOffsets.push(quorum.log.syncedOffset)
    const highWatermark = majorityOffset(endOffsets)
    const isCopied = highWatermark >= this.highWatermark && highWatermark > this.epochStartOffset
    if (quorum.standing.kind === 'recovered' && isCopied) {
      quorum.setStanding(WHOLE)
      this.#restartCheck(quorum)
    }
    this.#commit(quorum.standing.kind === 'recovered' ? quorum.log.syncedOffset : highWatermark, quorum)
  }

  #commit(highWatermark: Offset, quorum: QuorumState): void {
    if (highWatermark <= this.highWatermark || highWatermark <= this.epochStartOffset) return
    this.highWatermark = highWatermark
    quorum.effects.highWatermark = highWatermark
    quorum.backoff.reset()
    // The waiting fetches are answered now, so that the followers learn the new high watermark without delay.
    completeFetches(quorum, quorum.parked.takeAll())
  }

  /** Returns whether this leader has been removed from the voter set and that change is committed. */
  #hasLeft({ log, local }: QuorumState): boolean {
    return log.voterSet !== undefined && !isVoter(this.#voters, local) && log.voterSet.offset < this.highWatermark
  }
}
