import { ErrorCode } from '../../protocol/errors.ts'
import { isSameClusterId, ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { QuorumState } from './quorum-state.ts'

/** Returns whether the request has the id of another cluster. Returns false if the request has no cluster id. */
export const isOfOtherCluster = (quorum: QuorumState, clusterId: string | null): boolean =>
  clusterId !== null && !isSameClusterId(clusterId, quorum.options.clusterId)

/** Returns the current leader id and leader epoch, under the field names that responses use. */
export const leaderOf = ({ role }: QuorumState): { leaderId: number; leaderEpoch: number } => ({
  leaderId: role.leaderId,
  leaderEpoch: role.epoch,
})

/**
 * Builds a response's `nodeEndpoints` field, which tells the requesting node where to reach the leader on `listener`.
 * The field is empty if the leader's endpoint is unknown.
 * @param hasField false for response versions that lack the field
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

/** Returns NONE if this node is the leader of `epoch`, and otherwise the error code for the response. */
export function leaderRequestError(quorum: QuorumState, epoch: number): ErrorCode {
  if (epoch < quorum.role.epoch) return ErrorCode.FENCED_LEADER_EPOCH
  if (epoch > quorum.role.epoch) return ErrorCode.UNKNOWN_LEADER_EPOCH
  return quorum.role.name === 'leader' ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER
}

/**
 * Returns whether the request was meant for a different node id or directory id. An unset id (negative or all zeros)
 * matches anything.
 */
export function isMisaddressed({ local }: QuorumState, id: number, directoryId: string): boolean {
  return (id >= 0 && id !== local.id) || (directoryId !== ZERO_UUID && directoryId !== local.directoryId)
}
