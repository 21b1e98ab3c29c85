import t from 'tap'
import type { VoteRequest } from '../../protocol/api/52-vote.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { QuorumCluster } from './cluster.ts'

t.test('voters whose peers do not know pre-votes still elect a leader', async (t) => {
  const cluster = new QuorumCluster()
  const carry = cluster.carry.bind(cluster)
  cluster.carry = async (from, port, apiKey, body, timeoutMs) => {
    if (apiKey === API_KEY.VOTE && (body as VoteRequest).topics[0]!.partitions[0]!.preVote)
      throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
    return carry(from, port, apiKey, body, timeoutMs)
  }
  cluster.startAll()
  await t.resolves(cluster.elected())
})
