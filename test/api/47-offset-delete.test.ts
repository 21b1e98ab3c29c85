import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { subscription } from '../coordinator/group/harness.ts'
import { coordinator, joined } from './group-harness.ts'
import { TestBroker } from './harness.ts'

const partition = (partitionIndex: number) => ({ partitionIndex })

async function commit(broker: TestBroker, groupId: string, member = { memberId: '', generationId: -1 }) {
  const partitions = [{ partitionIndex: 0, committedOffset: 4, committedMetadata: null }]
  const { topics } = await broker.send(API_KEY.OFFSET_COMMIT, 8, {
    groupId,
    memberId: member.memberId,
    generationIdOrMemberEpoch: member.generationId,
    topics: ['t', 'u'].map((name) => ({ name, partitions })),
  })
  if (topics.some(({ partitions }) => partitions[0]!.errorCode !== 0)) throw new Error(`no commit in ${groupId}`)
}

async function committed(broker: TestBroker, groupId: string): Promise<string[]> {
  const { groups } = await broker.send(API_KEY.OFFSET_FETCH, 8, { groups: [{ groupId, topics: null }] })
  return groups[0]!.topics.map(({ name }) => name).sort()
}

t.test('OffsetDelete', async (t) => {
  const broker = await TestBroker.start(t, { topics: { t: {}, u: {} } })
  const remove = (groupId: string, topic = 't') =>
    broker.send(API_KEY.OFFSET_DELETE, 0, { groupId, topics: [{ name: topic, partitions: [partition(0)] }] })

  t.test('deletes only the requested offsets', async (t) => {
    await coordinator(broker, 'empty')
    await commit(broker, 'empty')
    const topics = [
      { name: 't', partitions: [partition(0), partition(7)] },
      { name: 'unknown', partitions: [partition(0)] },
    ]
    const { errorCode, topics: answered } = await broker.send(API_KEY.OFFSET_DELETE, 0, { groupId: 'empty', topics })
    t.equal(errorCode, ErrorCode.NONE)
    t.strictSame(
      answered.map(({ name, partitions }) => [name, ...partitions.map((answer) => answer.errorCode)]),
      [
        ['t', ErrorCode.NONE, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
        ['unknown', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      ],
    )
    t.strictSame(await committed(broker, 'empty'), ['u'])
  })

  t.test('keeps the offsets of topics that members of the group subscribe to', async (t) => {
    const protocols = [{ name: 'range', metadata: Buffer.from(subscription('t')) }]
    const member = await joined(broker, 'subscribed', broker.wire, { protocols })
    await commit(broker, 'subscribed', member)
    t.equal((await remove('subscribed')).topics[0]!.partitions[0]!.errorCode, ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC)
    t.equal((await remove('subscribed', 'u')).topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE)
    t.strictSame(await committed(broker, 'subscribed'), ['t'])
  })

  t.test(
    'the whole request fails if the group id is empty or unknown, or if the group has members and a protocol type other than "consumer"',
    async (t) => {
      await joined(broker, 'connect', broker.wire, { protocolType: 'connect' })
      for (const [groupId, errorCode] of [
        ['connect', ErrorCode.NON_EMPTY_GROUP],
        ['never-seen', ErrorCode.GROUP_ID_NOT_FOUND],
        ['', ErrorCode.INVALID_GROUP_ID],
      ] as const) {
        t.strictSame(await remove(groupId), { errorCode, throttleTimeMs: 0, topics: [] }, `group '${groupId}'`)
      }
    },
  )
})
