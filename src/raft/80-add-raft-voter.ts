import type { ApiVersionsResponse } from '../../protocol/api/18-api-versions.ts'
import type { AddRaftVoterRequest } from '../../protocol/api/80-add-raft-voter.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { NOTHING_TO_CHANGE } from '../../protocol/remedies.ts'
import { assert } from '../base/assert.ts'
import type { Leader } from './leader.ts'
import { hasCaughtUp } from './progress.ts'
import type { QuorumState } from './quorum-state.ts'
import type { KRaftVersionRange, Peer, RaftReply, RaftRequestOf } from './types.ts'
import {
  type ChangeResult,
  changeRefusal,
  changeResult,
  describeKey,
  isReachable,
  keyRefusal,
  receiverRefusal,
  VoterChange,
} from './voter-change.ts'
import { includes, voterOf } from './voters.ts'

/** AddRaftVoter: an observer that has caught up and supports the current kraft.version becomes a voter (KIP-853). */

/** The fields of the ApiVersions request that the leader sends to a new voter. */
const SOFTWARE = {
  clientSoftwareName: 'odradek',
  clientSoftwareVersion: 'raft',
  clusterId: null,
  nodeId: -1,
  clientPort: -1,
}
const FEATURE = 'kraft.version'

export function handleAddRaftVoterRequest(
  quorum: QuorumState,
  { token, body }: RaftRequestOf<typeof API_KEY.ADD_RAFT_VOTER>,
): RaftReply | undefined {
  const reply = (result: ChangeResult): RaftReply => ({
    token,
    apiKey: API_KEY.ADD_RAFT_VOTER,
    body: { throttleTimeMs: 0, ...result },
  })
  const { role } = quorum
  const misdirected = receiverRefusal(quorum, body.clusterId)
  if (misdirected !== undefined) return reply(misdirected)
  assert(role.name === 'leader', 'only the leader changes the voters')
  const refusal = refusalOf(quorum, role, body)
  if (refusal !== undefined) return reply(refusal)
  role.change = new VoterChange(quorum.nowMs + quorum.config.requestTimeoutMs, (result) =>
    quorum.effects.reply(reply(result)),
  )
  role.candidate = { request: body, isSent: false }
  return undefined
}

function refusalOf(
  quorum: QuorumState,
  leader: Leader,
  { voterId: id, voterDirectoryId: directoryId, listeners }: AddRaftVoterRequest,
): ChangeResult | undefined {
  if (!isReachable(quorum, listeners)) {
    const message = `the new voter needs an endpoint for the listener ${quorum.options.listenerName}`
    return changeResult(ErrorCode.INVALID_REQUEST, message)
  }
  const refusal = keyRefusal({ id, directoryId }) ?? changeRefusal(quorum, leader)
  const known = voterOf(quorum.voters, id)
  if (refusal !== undefined || known === undefined) return refusal
  const start = known.directoryId === directoryId ? NOTHING_TO_CHANGE : ''
  return changeResult(ErrorCode.DUPLICATE_VOTER, `${start}node ${describeKey(known)} is a voter already`)
}

/** Sends ApiVersions to the new voter; returns the time of the next attempt. */
export function requestApiVersions(quorum: QuorumState, leader: Leader): number {
  const { candidate } = leader
  if (candidate === undefined || candidate.isSent) return Number.POSITIVE_INFINITY
  const { voterId, listeners } = candidate.request
  const to = quorum.peer(voterId, listeners)!
  if (!quorum.channel.isReady(voterId)) return quorum.channel.readyAtMs(voterId)
  candidate.isSent = true
  quorum.channel.send(to, API_KEY.API_VERSIONS, SOFTWARE)
  return Number.POSITIVE_INFINITY
}

/** Handles the ApiVersions response of the voter that is being added. Returns false if the request failed. */
export function handleApiVersionsResponse(quorum: QuorumState, from: Peer, response: ApiVersionsResponse): boolean {
  const { role } = quorum
  if (role.name !== 'leader' || role.candidate?.request.voterId !== from.id) return true
  if (response.errorCode !== ErrorCode.NONE) return handleApiVersionsError(quorum, from)
  const feature = response.supportedFeatures.find(({ name }) => name === FEATURE)
  const range = feature && { minSupportedVersion: feature.minVersion, maxSupportedVersion: feature.maxVersion }
  add(quorum, role, role.candidate.request, range)
  return true
}

/**
 * Handles a failed ApiVersions request to the node that is being added as a voter. The AddRaftVoter request then fails
 * too, because a node that does not answer would be unable to vote.
 */
export function handleApiVersionsError({ role }: QuorumState, from: Peer): boolean {
  if (role.name !== 'leader' || role.candidate?.request.voterId !== from.id) return false
  const message = `node ${from.id} was not added: it did not answer ApiVersions at its endpoint`
  role.endChange(ErrorCode.REQUEST_TIMED_OUT, message)
  return false
}

function add(
  quorum: QuorumState,
  leader: Leader,
  request: AddRaftVoterRequest,
  range: KRaftVersionRange | undefined,
): void {
  const { voterId: id, voterDirectoryId: directoryId, listeners: endpoints, ackWhenCommitted } = request
  const { kraftVersion } = quorum.log
  const notAdded = `node ${describeKey({ id, directoryId })} was not added`
  if (range === undefined || !includes(range, kraftVersion)) {
    leader.endChange(ErrorCode.INVALID_REQUEST, `${notAdded}: it does not support ${FEATURE} ${kraftVersion}`)
  } else if (!hasCaughtUp(leader.replicas.observer({ id, directoryId }), quorum.nowMs)) {
    leader.endChange(ErrorCode.REQUEST_TIMED_OUT, `${notAdded}: it has not caught up with the metadata log`)
  } else {
    leader.appendChange(quorum, [...quorum.voters, { id, directoryId, endpoints, kRaftVersionFeature: range }])
    // If `ackWhenCommitted` is false, answer the request before the new voter set is committed. A controller that adds
    // itself sets this field to false, and later learns from the log that it has become a voter.
    if (!ackWhenCommitted) leader.change?.answer(ErrorCode.NONE)
  }
}
