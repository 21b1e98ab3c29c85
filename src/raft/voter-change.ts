import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { Leader } from './leader.ts'
import type { QuorumState } from './quorum-state.ts'
import { isOfOtherCluster, leaderRequestError } from './replies.ts'
import { UNKNOWN_OFFSET } from './role.ts'
import type { ReplicaKey, VoterSet } from './types.ts'
import { endpointOf, sameVoters, votersRecord } from './voters.ts'

/** The result of a request to add or remove a voter. */
export interface ChangeResult {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

/** Returns the result of a voter change. The message defaults to the description of the error code. */
export const changeResult = (errorCode: ErrorCode, message = errorMessage(errorCode)): ChangeResult => ({
  errorCode,
  errorMessage: message,
})

/**
 * A pending addition or removal of one voter (KIP-853). The new voter set takes effect as soon as its record is
 * appended to the log. So the majority that must commit that record is a majority of the new voter set.
 */
export class VoterChange {
  /** The new voter set. When a voter is being added, this is undefined until that voter has answered ApiVersions. */
  voters: VoterSet | undefined
  readonly untilMs: number
  readonly #reply: (result: ChangeResult) => void
  #isAnswered = false

  constructor(untilMs: number, reply: (result: ChangeResult) => void) {
    this.untilMs = untilMs
    this.#reply = reply
  }

  answer(errorCode: ErrorCode, message?: string): void {
    if (!this.#isAnswered) this.#reply(changeResult(errorCode, message))
    this.#isAnswered = true
  }
}

/**
 * Checks that a request to add or remove a voter has reached the leader of the right cluster. Returns an error result
 * if the check fails, and undefined if it passes.
 */
export function receiverRefusal(quorum: QuorumState, clusterId: string | null): ChangeResult | undefined {
  if (isOfOtherCluster(quorum, clusterId)) {
    const message = `the request is for cluster ${clusterId}, but this is cluster ${quorum.options.clusterId}`
    return changeResult(ErrorCode.INCONSISTENT_CLUSTER_ID, message)
  }
  const errorCode = leaderRequestError(quorum, quorum.role.epoch)
  return errorCode === ErrorCode.NONE ? undefined : changeResult(errorCode)
}

/** Returns an error result if the request lacks the voter's node id or directory id, and undefined otherwise. */
export function keyRefusal({ id, directoryId }: ReplicaKey): ChangeResult | undefined {
  if (id >= 0 && directoryId !== ZERO_UUID) return undefined
  return changeResult(ErrorCode.INVALID_REQUEST, 'the request needs the node id and the directory id of the voter')
}

/**
 * Returns an error result if the voter set cannot be changed now, or undefined if it can. All of the errors except
 * UNSUPPORTED_VERSION are temporary.
 */
export function changeRefusal({ log }: QuorumState, { change, highWatermark }: Leader): ChangeResult | undefined {
  const later = (reason: string) => changeResult(ErrorCode.REQUEST_TIMED_OUT, `${reason}; try again`)
  if (change !== undefined) return later('the leader is still handling another change of the voters')
  if (highWatermark === UNKNOWN_OFFSET) return later('the leader has not committed a record of its epoch yet')
  if (log.kraftVersion === 0) {
    const message = 'voters cannot be added or removed while the feature kraft.version is 0'
    return changeResult(ErrorCode.UNSUPPORTED_VERSION, message)
  }
  if ((log.voterSet?.offset ?? UNKNOWN_OFFSET) < highWatermark) return undefined
  return later('the last change of the voters is not committed yet')
}

/** Formats a replica's node id and directory id for an error message. */
export const describeKey = ({ id, directoryId }: ReplicaKey): string => `${id} (directory ${directoryId})`

/** Returns whether a voter has an endpoint on the listener that the controllers use to talk to each other. */
export const isReachable = (quorum: QuorumState, endpoints: Parameters<typeof endpointOf>[0]): boolean =>
  endpointOf(endpoints, quorum.options.listenerName) !== undefined

export function appendVoters(quorum: QuorumState, voters: VoterSet): void {
  quorum.effects.control([votersRecord(voters)])
  quorum.isLogPending = true
}

/**
 * Ends the pending voter change if it is committed or has timed out. A change that has timed out may still be committed
 * later.
 */
export function settleChange(quorum: QuorumState, leader: Leader): void {
  const { change } = leader
  if (change === undefined) return
  const { voterSet } = quorum.log
  const isAppended = change.voters !== undefined && voterSet !== undefined && sameVoters(voterSet.voters, change.voters)
  if (isAppended && voterSet.offset < leader.highWatermark) leader.endChange(ErrorCode.NONE)
  else if (change.untilMs <= quorum.nowMs) leader.endChange(ErrorCode.REQUEST_TIMED_OUT)
}
