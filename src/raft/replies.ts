import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { QuorumState } from './quorum-state.ts'

/** Returns whether the request has the id of another cluster. Returns false if the request has no cluster id. */
export const isOfOtherCluster = (quorum: QuorumState, clusterId: string | null): boolean =>
  clusterId !== null && clusterId !== quorum.options.clusterId

/** Returns the current leader id and leader epoch, under the field names that responses use. */
export const leaderOf = ({ role }: QuorumState): { leaderId: number; leaderEpoch: number } => ({
  leaderId: role.leaderId,
  leaderEpoch: role.epoch,
})

/**
 * Returns a list with the leader's endpoint for the listener on which the request arrived. The list is empty if that
 * endpoint is unknown, or if this version of the response has no field for endpoints.
 */
export function nodeEndpoints(quorum: QuorumState, listener: string, hasField: boolean) {
  const endpoint = hasField ? quorum.leaderEndpoint(listener) : undefined
  return endpoint ? [{ nodeId: quorum.role.leaderId, host: endpoint.host, port: endpoint.port }] : []
}

/**
 * Validates the epoch and node id in a request from a voter. Returns an error code if the epoch is outdated or the id
 * is negative, and NONE otherwise.
 */
export function voterRequestError(quorum: QuorumState, epoch: number, id: number): ErrorCode {
  if (epoch < quorum.role.epoch) return ErrorCode.FENCED_LEADER_EPOCH
  return id < 0 ? ErrorCode.INVALID_REQUEST : ErrorCode.NONE
}

/**
 * Checks that this node is the leader of `epoch` and is not shutting down. Returns NONE if so, and otherwise the error
 * code for the response.
 */
export function leaderRequestError(quorum: QuorumState, epoch: number): ErrorCode {
  if (epoch < quorum.role.epoch) return ErrorCode.FENCED_LEADER_EPOCH
  if (epoch > quorum.role.epoch) return ErrorCode.UNKNOWN_LEADER_EPOCH
  if (quorum.role.name !== 'leader') return ErrorCode.NOT_LEADER_OR_FOLLOWER
  return quorum.isShuttingDown ? ErrorCode.BROKER_NOT_AVAILABLE : ErrorCode.NONE
}

/**
 * Returns whether the request is addressed to another node or directory. A negative node id or an all-zero directory id
 * means that the sender left the field unset, and such a field is not checked.
 */
export function isMisaddressed({ local }: QuorumState, id: number, directoryId: string): boolean {
  return (id >= 0 && id !== local.id) || (directoryId !== ZERO_UUID && directoryId !== local.directoryId)
}
