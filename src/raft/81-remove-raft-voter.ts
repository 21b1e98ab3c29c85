import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { NOTHING_TO_CHANGE } from '../../protocol/remedies.ts'
import { assert } from '../base/assert.ts'
import type { QuorumState } from './quorum-state.ts'
import type { RaftReply, RaftRequestOf, ReplicaKey } from './types.ts'
import {
  type ChangeResult,
  changeRefusal,
  changeResult,
  describeKey,
  keyRefusal,
  receiverRefusal,
  VoterChange,
} from './voter-change.ts'
import { sameKey, withoutVoter } from './voters.ts'

/**
 * RemoveRaftVoter: a voter becomes an observer (KIP-853). A leader that removes itself resigns when the change is
 * committed.
 */
export function handleRemoveRaftVoterRequest(
  quorum: QuorumState,
  { token, body }: RaftRequestOf<typeof API_KEY.REMOVE_RAFT_VOTER>,
): RaftReply | undefined {
  const reply = (result: ChangeResult): RaftReply => ({
    token,
    apiKey: API_KEY.REMOVE_RAFT_VOTER,
    body: { throttleTimeMs: 0, ...result },
  })
  const { role } = quorum
  const misdirected = receiverRefusal(quorum, body.clusterId)
  if (misdirected !== undefined) return reply(misdirected)
  assert(role.name === 'leader', 'only the leader changes the voters')
  const key = { id: body.voterId, directoryId: body.voterDirectoryId }
  const refusal = keyRefusal(key) ?? changeRefusal(quorum, role) ?? voterRefusal(quorum, key)
  if (refusal !== undefined) return reply(refusal)
  role.change = new VoterChange(quorum.nowMs + quorum.config.requestTimeoutMs, (result) =>
    quorum.effects.reply(reply(result)),
  )
  role.appendChange(quorum, withoutVoter(quorum.voters, key))
  return undefined
}

function voterRefusal({ voters }: QuorumState, key: ReplicaKey): ChangeResult | undefined {
  const isKnown = voters.some((voter) => sameKey(voter, key))
  if (isKnown && voters.length > 1) return undefined
  const reason = isKnown ? 'it is the only voter' : `the voters are ${voters.map(describeKey).join(', ')}`
  const mayMeanVoter = voters.some(({ id, directoryId }) => id === key.id || directoryId === key.directoryId)
  const start = mayMeanVoter ? '' : NOTHING_TO_CHANGE
  return changeResult(ErrorCode.VOTER_NOT_FOUND, `${start}cannot remove node ${describeKey(key)}: ${reason}`)
}
