import { ErrorCode } from '../../protocol/errors.ts'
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
 * Extracts the leader's endpoint from the node endpoints of a response. The response has no listener name, so the
 * endpoint is taken to belong to the listener to which the request was sent.
 */
export function endpointsIn(quorum: QuorumState, nodes: readonly NodeEndpoint[], leaderId: number): VoterEndpoint[] {
  const node = nodes.find(({ nodeId }) => nodeId === leaderId)
  return node ? [{ name: quorum.options.listenerName, host: node.host, port: node.port }] : []
}

/**
 * Returns false if a message names a leader for the current epoch that conflicts with what this node knows. An epoch
 * has only one leader.
 */
export function isConsistent({ role, local }: QuorumState, { epoch, leaderId }: LeaderInfo): boolean {
  if (epoch !== role.epoch || leaderId === NO_NODE || leaderId === role.leaderId) return true
  return role.leaderId === NO_NODE && leaderId !== local.id
}

/**
 * Updates this node's role from the leader and epoch that another node has reported. If the reported epoch is higher
 * than the current epoch, this node moves to the reported epoch. If the two epochs are equal and this node did not know
 * the leader or the leader's endpoints, this node starts to follow the reported leader.
 */
export function observeLeader(quorum: QuorumState, info: LeaderInfo): void {
  const { role } = quorum
  const { epoch, leaderId } = info
  if (epoch < role.epoch || !isConsistent(quorum, info)) return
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
 * Updates this node's role from the epoch, leader and error code in a response. Call it before using the rest of the
 * response.
 *
 * @returns `current` if the rest of the response can be used, or `failed` if the request must be repeated later.
 *   `moved` means that this node's role has changed, so the request no longer matters.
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
