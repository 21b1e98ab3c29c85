import { ErrorCode } from '../../protocol/errors.ts'
import { assert } from '../base/assert.ts'
import type { QuorumState } from './quorum-state.ts'
import { NO_NODE } from './role.ts'
import type { VoterEndpoint } from './types.ts'

/** The leader id and epoch that another node has reported in a request or response. */
export interface LeaderInfo {
  readonly epoch: number
  readonly leaderId: number
  /** Endpoints of the leader; empty if the message has none. */
  readonly endpoints: readonly VoterEndpoint[]
}

interface NodeEndpoint {
  readonly nodeId: number
  readonly host: string
  readonly port: number
}

/**
 * Finds the leader's host and port in a response's list of node endpoints. Responses carry no listener name, so this
 * fills in the name of the listener that the request used.
 */
export function endpointsIn(quorum: QuorumState, nodes: readonly NodeEndpoint[], leaderId: number): VoterEndpoint[] {
  const node = nodes.find(({ nodeId }) => nodeId === leaderId)
  return node ? [{ name: quorum.options.listenerName, host: node.host, port: node.port }] : []
}

/**
 * Returns false if a message contradicts what this node knows about the leader of the current epoch. An epoch has only
 * one leader.
 */
export function isConsistent({ role, local }: QuorumState, { epoch, leaderId }: LeaderInfo): boolean {
  if (epoch !== role.epoch || leaderId === NO_NODE || leaderId === role.leaderId) return true
  return role.leaderId === NO_NODE && leaderId !== local.id
}

/**
 * Updates this node's state when another node reports the current leader and epoch. If the reported epoch is newer,
 * this node moves to that epoch. If the epoch is the same, this node only fills in what it did not know yet: the
 * leader's id or endpoints.
 */
export function observeLeader(quorum: QuorumState, info: LeaderInfo): void {
  const { role } = quorum
  const { epoch, leaderId } = info
  assert(epoch >= role.epoch && isConsistent(quorum, info), 'the reported leader is outdated or a second one')
  const endpoints =
    leaderId === NO_NODE || leaderId === quorum.local.id ? [] : quorum.endpointsOf(leaderId, info.endpoints)
  if (epoch > role.epoch) {
    if (endpoints.length > 0) quorum.becomeFollower(epoch, leaderId, endpoints)
    else quorum.becomeUnattached(epoch, leaderId)
  } else if (
    leaderId !== quorum.local.id &&
    endpoints.length > (role.leaderId === NO_NODE ? 0 : role.leaderEndpoints.length)
  ) {
    quorum.becomeFollower(epoch, leaderId, endpoints)
  }
}

/**
 * Every Raft response names an epoch and a leader. This function updates the node's role to match, and must run before
 * the rest of the response is used. It returns:
 * - `current`: go on and use the response.
 * - `failed`: retry the request later.
 * - `moved`: the node's role has changed, so the request is obsolete.
 */
export function observeResponse(
  quorum: QuorumState,
  errorCode: number,
  info: LeaderInfo,
): 'moved' | 'failed' | 'current' {
  const { role } = quorum
  const isBehind = info.epoch < role.epoch || errorCode === ErrorCode.UNKNOWN_LEADER_EPOCH
  if (isBehind || !isConsistent(quorum, info)) return 'failed'
  const isRefused = errorCode === ErrorCode.FENCED_LEADER_EPOCH || errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER
  if (info.epoch > role.epoch || isRefused) {
    observeLeader(quorum, info)
    return quorum.role === role ? 'failed' : 'moved'
  }
  if (role.leaderId === NO_NODE || role.name === 'unattached') observeLeader(quorum, info)
  return errorCode === ErrorCode.NONE ? 'current' : 'failed'
}
