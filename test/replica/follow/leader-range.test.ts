import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { leaderRange } from '../../../src/replica/follow/leader-range.ts'

t.test('a follower gets a range to truncate to only if the leader has told both offsets', async (t) => {
  const { NONE, NOT_LEADER_OR_FOLLOWER, UNKNOWN_SERVER_ERROR, NETWORK_EXCEPTION } = ErrorCode
  const at = (offset: number, errorCode: number = NONE) => ({ topics: [{ partitions: [{ errorCode, offset }] }] })
  const cases = [
    { answers: [at(9), at(2)], range: { start: 2, end: 9 } },
    { answers: [at(-1, NOT_LEADER_OR_FOLLOWER), at(2)], range: NOT_LEADER_OR_FOLLOWER },
    { answers: [at(9), at(-1, NOT_LEADER_OR_FOLLOWER)], range: NOT_LEADER_OR_FOLLOWER },
    { answers: [at(9), { topics: [] }], range: UNKNOWN_SERVER_ERROR },
    { answers: [at(9)], range: NETWORK_EXCEPTION },
    { answers: undefined, range: NETWORK_EXCEPTION },
  ]
  for (const { answers, range } of cases) {
    const link = answers && { listOffsets: async () => answers.shift() ?? Promise.reject(new Error('closed')) }
    t.strictSame(await leaderRange(link as never, {} as never, { brokerId: 2, metadataVersion: 30 }), range)
  }
})
