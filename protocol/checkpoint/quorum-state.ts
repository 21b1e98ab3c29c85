import { DecodeError } from '../errors.ts'
import { isUuid, ZERO_UUID } from '../wire/uuid.ts'
import { JsonFields } from './json.ts'

/**
 * The election state that a voter must keep across restarts (KIP-595, KIP-853). If no leader is known, `leaderId` is
 * -1. If the voter has not voted, `votedId` is -1 and `votedDirectoryId` is the zero UUID.
 */
export interface QuorumState {
  leaderId: number
  leaderEpoch: number
  votedId: number
  /** The directory id of the candidate that this node has voted for. Only version 1 of the file stores it. */
  votedDirectoryId: string
  /** The ids of the voters. Only version 0 of the file stores them. With version 1 they are in the metadata log. */
  currentVoters: readonly number[]
}

/** The format version of the quorum-state file: 0 with kraft.version 0 (static voters), and 1 with kraft.version 1. */
export type QuorumStateVersion = 0 | 1

/** Returns the text of quorum-state: one line of JSON without a newline. */
export function encodeQuorumState(state: QuorumState, version: QuorumStateVersion): string {
  const { leaderId, leaderEpoch, votedId, votedDirectoryId } = state
  if (version === 1) return JSON.stringify({ leaderId, leaderEpoch, votedId, votedDirectoryId, data_version: 1 })
  return JSON.stringify({
    clusterId: '',
    leaderId,
    leaderEpoch,
    votedId,
    appliedOffset: 0,
    currentVoters: state.currentVoters.map((voterId) => ({ voterId })),
    data_version: 0,
  })
}

/**
 * Parses a quorum-state file. Throws a DecodeError if the text is empty or is not JSON, if data_version is missing or
 * unknown, or if a field is invalid.
 */
export function decodeQuorumState(text: string): QuorumState & { version: QuorumStateVersion } {
  const fields = new JsonFields(text, 'quorum-state')
  const version = fields.int32('data_version')
  if (version !== 0 && version !== 1) throw new DecodeError(`quorum-state: unknown data_version ${version}`)
  const votedDirectoryId = version === 1 ? fields.string('votedDirectoryId') : ZERO_UUID
  if (!isUuid(votedDirectoryId)) throw new DecodeError(`quorum-state: invalid votedDirectoryId ${votedDirectoryId}`)
  const voters = version === 0 ? (fields.listOrNull('currentVoters') ?? []) : []
  return {
    version,
    leaderId: fields.int32('leaderId'),
    leaderEpoch: fields.int32('leaderEpoch'),
    votedId: fields.int32('votedId'),
    votedDirectoryId,
    currentVoters: voters.map((voter) => voter.int32('voterId')),
  }
}
