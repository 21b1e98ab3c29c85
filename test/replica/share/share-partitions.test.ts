import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { MAX_SHARE_PARTITIONS } from '../../../protocol/share/limits.ts'
import { SharePartitions, type ShareSession } from '../../../src/replica/share/share-partitions.ts'

t.test(
  'a broker serves a limited number of share partitions, and those that it no longer leads do not count towards the limit',
  async (t) => {
    const lost = new Set<number>()
    const find = ({ partition }: { partition: number }) => ({
      topicId: 't',
      index: partition,
      check: () => (lost.has(partition) ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE),
    })
    const context = {
      replicas: { find, config: {}, clock: { monotonicMs: () => 0 }, fetches: { check() {} } },
      states: { read: () => new Promise(() => {}) },
      settingsOf: () => ({}),
    }
    const shares = new SharePartitions(context as never, 1)
    const session = shares.sessions.open('workers', 'a', {} as never) as ShareSession
    const fetch = async (numbers: number[]) => {
      const partitions = numbers.map((partition) => ({ topicId: 't', partition, isUnreported: true }))
      const results = await shares.fetch(session, partitions, { maxWaitMs: 0 } as never)
      return results.flatMap(({ failure }) => failure ?? [])
    }
    t.match(await fetch([...Array(MAX_SHARE_PARTITIONS + 1).keys()]), {
      length: 1,
      0: { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: /50000 share partitions/ },
    })
    lost.add(0)
    t.same(await fetch([MAX_SHARE_PARTITIONS]), [])
  },
)

t.test('a share fetch from a partition that the broker lacks gets the error of that partition', async (t) => {
  const replicas = { find: () => ErrorCode.UNKNOWN_TOPIC_ID, config: {}, clock: { monotonicMs: () => 0 } }
  const shares = new SharePartitions({ replicas, settingsOf: () => ({}) } as never, 1)
  const session = shares.sessions.open('workers', 'a', {} as never) as ShareSession
  const results = await shares.fetch(session, [{ topicId: 't', partition: 0, isUnreported: true }], {
    maxWaitMs: 0,
  } as never)
  t.match(results, [{ failure: { errorCode: ErrorCode.UNKNOWN_TOPIC_ID } }])
})
