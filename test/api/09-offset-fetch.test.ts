import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { coordinator } from './group-harness.ts'
import { TestBroker, versionsOf } from './harness.ts'

const UNKNOWN_ID = 'aaaaaaaaaaaaaaaaaaaaaA'

t.test('OffsetFetch', async (t) => {
  const broker = await TestBroker.start(t)
  const topicId = await broker.createTopic('t', 3)
  await coordinator(broker, 'g')
  const partitions = [0, 1].map((partitionIndex) => ({
    partitionIndex,
    committedOffset: 10 + partitionIndex,
    committedLeaderEpoch: 0,
    committedMetadata: 'note',
  }))
  await broker.send(API_KEY.OFFSET_COMMIT, 8, { groupId: 'g', memberId: '', topics: [{ name: 't', partitions }] })

  /** Sends OffsetFetch for one group, and returns that group's result in the same shape for every API version. */
  const ask = async (version: number, groupId: string, partitionIndexes: number[] | null, id = topicId) => {
    const topics = partitionIndexes && [{ name: 't', topicId: id, partitionIndexes }]
    if (version < 8) return broker.send(API_KEY.OFFSET_FETCH, version, { groupId, topics })
    return (await broker.send(API_KEY.OFFSET_FETCH, version, { groups: [{ groupId, topics }] })).groups[0]!
  }

  t.test('v0 fails with UNSUPPORTED_VERSION, and every later version returns committed offsets', async (t) => {
    for (const version of versionsOf(API_KEY.OFFSET_FETCH)) {
      const { topics, errorCode } = await ask(version, 'g', [0, 1, 2])
      t.equal(errorCode, 0)
      t.equal(
        version < 10 ? (topics[0] as { name: string }).name : (topics[0] as { topicId: string }).topicId,
        version < 10 ? 't' : topicId,
      )
      const found = topics[0]!.partitions
      if (version === 0) {
        t.ok(found.every(({ errorCode }) => errorCode === ErrorCode.UNSUPPORTED_VERSION))
        continue
      }
      t.match(
        found,
        [
          { partitionIndex: 0, committedOffset: 10, metadata: 'note', errorCode: 0 },
          { partitionIndex: 1, committedOffset: 11, metadata: 'note', errorCode: 0 },
          { partitionIndex: 2, committedOffset: -1, metadata: '', errorCode: 0 },
        ],
        `v${version}`,
      )
      t.equal(found[0]?.committedLeaderEpoch, version < 5 ? -1 : 0)
    }
  })

  t.test('a null topic list returns all offsets of a group, and no offsets for an unknown group', async (t) => {
    for (const version of [2, 7, 8, 10]) {
      const all = await ask(version, 'g', null)
      t.strictSame(
        all.topics.flatMap(({ partitions }) => partitions.map(({ committedOffset }) => committedOffset)).sort(),
        [10, 11],
      )
      t.strictSame((await ask(version, 'unknown', null)).topics, [])
    }
    t.match((await ask(5, 'unknown', [0])).topics[0]?.partitions, [{ committedOffset: -1, metadata: '', errorCode: 0 }])
  })

  t.test('one request can fetch the offsets of several groups', async (t) => {
    const groups = ['g', 'unknown'].map((groupId) => ({ groupId, topics: [{ name: 't', partitionIndexes: [0] }] }))
    const answer = await broker.send(API_KEY.OFFSET_FETCH, 8, { groups })
    t.strictSame(
      answer.groups.map(({ groupId, topics }) => [groupId, topics[0]?.partitions[0]?.committedOffset]),
      [
        ['g', 10],
        ['unknown', -1],
      ],
    )
  })

  t.test('v10 fails for an unknown topic id', async (t) => {
    const { topics } = await ask(10, 'g', [0], UNKNOWN_ID)
    t.match(topics[0]?.partitions, [{ errorCode: ErrorCode.UNKNOWN_TOPIC_ID, committedOffset: -1 }])
  })
})
