import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { encodeGroupRecord, type GroupRecordInput } from '../../../protocol/group/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { topologyOf } from '../../api/streams-commands.ts'
import { commitOf, Harness, summaryOf } from './harness.ts'

/** Returns a coordinator that has loaded these records. */
async function harnessWith(...records: GroupRecordInput[]): Promise<Harness> {
  const g = await Harness.start({ isElected: false })
  const encoded = records.map((record) => ({ ...encodeGroupRecord(record), timestamp: 0 }))
  // Records of unknown types are skipped.
  encoded.push({ key: Buffer.from([0, 99, 1, 2, 3]), value: Buffer.from([0, 9]), timestamp: 0 })
  g.log.batches.set(0, [buildBatch({ records: encoded })])
  g.newRecords()
  void g.coordinator.leadership.onElection(0, 0)
  await g.time.settle()
  return g
}

const consumerGroup = (groupId: string): GroupRecordInput[] => [
  { type: 'ConsumerGroupMetadata', key: { groupId }, version: 0, value: { epoch: 3 } },
  { type: 'ConsumerGroupTargetAssignmentMetadata', key: { groupId }, version: 0, value: { assignmentEpoch: 3 } },
]
const streamsMember = (groupId: string, memberId: string): GroupRecordInput => ({
  type: 'StreamsGroupMemberMetadata',
  key: { groupId, memberId },
  version: 0,
  value: {
    instanceId: null,
    rackId: null,
    clientId: 'c',
    clientHost: '/::1',
    topologyEpoch: 0,
    processId: 'p',
    clientTags: [],
  },
})
const streamsTopology = (groupId: string): GroupRecordInput => ({
  type: 'StreamsGroupTopology',
  key: { groupId },
  version: 0,
  value: topologyOf('0:orders'),
})
const streamsGroup = (groupId: string): GroupRecordInput => ({
  type: 'StreamsGroupMetadata',
  key: { groupId },
  version: 0,
  value: { epoch: 3, metadataHash: 0n },
})
const offsetOf = (groupId: string): GroupRecordInput => ({
  type: 'OffsetCommit',
  key: { group: groupId, topic: 'orders', partition: 0 },
  version: 4,
  value: { offset: 7, leaderEpoch: -1, metadata: '', commitTimestamp: 0 },
})
const commit = (g: Harness, groupId: string, generationIdOrMemberEpoch = -1, memberId = '') =>
  g.now(
    g.commit(9, {
      groupId,
      generationIdOrMemberEpoch,
      memberId,
      topics: [{ name: 'orders', partitions: [commitOf(0, 9)] }],
    }),
  )
const codeOfCommit = async (...args: Parameters<typeof commit>) =>
  (await commit(...args))!.topics[0]!.partitions[0]!.errorCode

t.test('an empty consumer or streams group becomes a classic group when a classic member joins', async (t) => {
  const g = await harnessWith(...consumerGroup('c'), offsetOf('c'), streamsGroup('s'))
  for (const [groupId, tombstones] of [
    ['c', ['consumer c assignment deleted', 'consumer c partitions deleted', 'consumer c group deleted']],
    ['s', ['streams s assignment deleted', 'streams s group deleted', 'streams s topology deleted']],
  ] as const) {
    t.match(await g.now(g.join(9, { groupId, memberId: 'unknown' })), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
    t.same(g.newRecords(), [])
    t.match(await g.now(g.join(9, { groupId })), { errorCode: ErrorCode.MEMBER_ID_REQUIRED })
    t.same(g.newRecords().map(summaryOf), [...tombstones, `group ${groupId} gen=0 type= []`])
  }
  const { groups } = (await g.now(g.fetch(8, { groups: [{ groupId: 'c', topics: null }] })))!
  t.equal(groups[0]!.topics[0]!.partitions[0]!.committedOffset, 7, 'the offsets stay')

  const restarted = await g.restart()
  t.match(await restarted.now(restarted.list(5)), {
    groups: [
      { groupId: 'c', groupState: 'Empty', groupType: 'classic' },
      { groupId: 's', groupState: 'Empty', groupType: 'classic' },
    ],
  })
})

t.test('a streams group is not converted to a classic group if the write to __consumer_offsets fails', async (t) => {
  const g = await harnessWith(streamsGroup('c'), offsetOf('c'))
  g.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
  t.match(await g.now(g.join(3, { groupId: 'c' })), { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE })
  t.match(await g.now(g.list(5)), { groups: [{ groupId: 'c', groupType: 'streams' }] })
  t.match(await g.now(g.join(4, { groupId: 'c' })), { errorCode: ErrorCode.MEMBER_ID_REQUIRED })
})

t.test(
  'a streams group with members refuses classic members, and admin clients cannot delete it or change its offsets',
  async (t) => {
    const g = await harnessWith(streamsGroup('c'), streamsTopology('c'), streamsMember('c', 'm'), offsetOf('c'))
    t.match(await g.now(g.join(9, { groupId: 'c' })), { errorCode: ErrorCode.INCONSISTENT_GROUP_PROTOCOL })
    t.match(await g.now(g.delete('c')), { results: [{ errorCode: ErrorCode.NON_EMPTY_GROUP }] })
    t.equal(await codeOfCommit(g, 'c'), ErrorCode.UNKNOWN_MEMBER_ID)
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0 }] }]
    const deleted = await g.now(g.offsetDelete({ groupId: 'c', topics }))
    t.equal(deleted!.topics[0]!.partitions[0]!.errorCode, ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC)
    t.match(await g.now(g.list(5)), { groups: [{ groupId: 'c', groupState: 'NotReady', groupType: 'streams' }] })

    await g.time.run(60_000)
    t.match(await g.now(g.list(5)), { groups: [{ groupId: 'c', groupState: 'Empty' }] }, 'sessions expired')
    t.match(await g.now(g.join(9, { groupId: 'c' })), { errorCode: ErrorCode.MEMBER_ID_REQUIRED })
    t.same(g.newRecords().map(summaryOf), [
      'streams c member assignment m deleted',
      'streams c member target m deleted',
      'streams c member m deleted',
      'streams c group',
      'streams c assignment',
      'streams c assignment deleted',
      'streams c group deleted',
      'streams c topology deleted',
      'group c gen=0 type= []',
    ])
  },
)

t.test('admin clients can commit offsets for an empty streams group, and can delete the group', async (t) => {
  const g = await harnessWith(streamsGroup('c'))
  t.equal(await codeOfCommit(g, 'c', 3, 'm'), ErrorCode.UNKNOWN_MEMBER_ID)
  t.equal(await codeOfCommit(g, 'c'), ErrorCode.NONE)
  t.same(g.newRecords().map(summaryOf), ['offset c orders-0 9'], 'the group type stays')
  t.match(await g.now(g.delete('c')), { results: [{ errorCode: ErrorCode.NONE }] })
  t.same(g.newRecords().map(summaryOf), [
    'offset c orders-0 deleted',
    'streams c assignment deleted',
    'streams c group deleted',
    'streams c topology deleted',
  ])
  t.match(await g.now(g.delete('c')), { results: [{ errorCode: ErrorCode.GROUP_ID_NOT_FOUND }] })
})

t.test('an empty streams group is deleted when its last committed offset expires', async (t) => {
  const g = await harnessWith(streamsGroup('c'), offsetOf('c'))
  await g.time.run(8 * 86_400_000)
  t.same(g.newRecords().map(summaryOf), [
    'offset c orders-0 deleted',
    'streams c assignment deleted',
    'streams c group deleted',
    'streams c topology deleted',
  ])
})

t.test(
  'a classic group loads even if the log still has a ConsumerGroupRegularExpression record of an earlier consumer group with the same group id',
  async (t) => {
    const g = await harnessWith(
      {
        type: 'ConsumerGroupRegularExpression',
        key: { groupId: 'c', regularExpression: '.*' },
        version: 0,
        value: { topics: [], version: 1, timestamp: 1 },
      },
      {
        type: 'GroupMetadata',
        key: { group: 'c' },
        version: 3,
        value: { protocolType: '', generation: 0, protocol: null, leader: null, members: [] },
      },
    )
    t.match(await g.now(g.delete('c')), { results: [{ errorCode: ErrorCode.NONE }] })
    t.same((await g.now(g.list(5)))!.groups, [])
  },
)
