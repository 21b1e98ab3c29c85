import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { commitOf, Harness, ORDERS_ID, PAYMENTS_ID, subscription, summaryOf } from './harness.ts'

const DAY_MS = 86_400_000
const { NONE, UNSTABLE_OFFSET_COMMIT } = ErrorCode
const orders = (...partitions: ReturnType<typeof commitOf>[]) => [{ name: 'orders', partitions }]
const byId = (...partitions: ReturnType<typeof commitOf>[]) => [{ topicId: ORDERS_ID, partitions }]

type Commit = Parameters<Harness['commitInTransaction']>[1]

/** Commits offset 5 of orders-0 and returns the error codes. */
async function codesOf(g: Harness, version: number, more: Commit = {}) {
  const topics = version >= 6 ? byId(commitOf(0, 5)) : orders(commitOf(0, 5))
  const results = await g.now(g.commitInTransaction(version, { topics, ...more }))
  return results?.map(({ errorCode }) => errorCode)
}

/** Returns the committed offset of orders-0 and the error code, from an OffsetFetch that requires stable offsets. */
async function stable(g: Harness, groupId = 'g') {
  const topics = [{ name: 'orders', partitionIndexes: [0] }]
  const answer = await g.now(g.fetch(7, { groupId, topics, requireStable: true }))
  const { committedOffset, errorCode } = answer!.topics[0]!.partitions[0]!
  return [committedOffset, errorCode]
}

t.test(
  'offsets that are sent in a transaction take effect when the transaction commits, and are dropped when it aborts',
  async (t) => {
    const g = await Harness.start()
    await g.now(g.commit(6, { groupId: 'g', topics: orders(commitOf(0, 1)) }))
    t.same(await codesOf(g, 3), [NONE])
    t.same(await stable(g), [-1, UNSTABLE_OFFSET_COMMIT])
    t.equal(await g.now(g.endTransaction(false)), NONE)
    t.same(await stable(g), [1, NONE])
    t.same(await codesOf(g, 3), [NONE])
    t.equal(await g.now(g.endTransaction(true, { producerId: 8 })), NONE)
    t.same(await stable(g), [-1, UNSTABLE_OFFSET_COMMIT], 'the end of another transaction')
    t.equal(await g.now(g.endTransaction(true)), NONE)
    t.same(await stable(g), [5, NONE])
    const again = await g.restart()
    t.same(await stable(again), [5, NONE], 'after a restart')
  },
)

t.test(
  'if an OffsetCommit follows a TxnOffsetCommit for the same partition, the OffsetCommit wins even after the transaction commits',
  async (t) => {
    const g = await Harness.start()
    await codesOf(g, 3)
    await g.now(g.commit(6, { groupId: 'g', topics: orders(commitOf(0, 9)) }))
    await g.now(g.endTransaction(true))
    t.same(await stable(g), [9, NONE])
    t.same(await stable(await g.restart()), [9, NONE])
  },
)

t.test('offsets are stored with the topic id, whether committed by name or by id', async (t) => {
  const g = await Harness.start()
  for (const version of [0, 5, 6]) {
    await codesOf(g, version)
    t.match(g.newRecords(), [{ topic: 'orders', partition: 0, value: { offset: 5, topicId: ORDERS_ID } }])
  }
})

t.test(
  'TxnOffsetCommit v5 and later adds the __consumer_offsets partition to the transaction, while earlier versions only verify that the partition is in the transaction',
  async (t) => {
    const g = await Harness.start()
    for (const version of [0, 3, 4, 5, 6]) t.same(await codesOf(g, version), [NONE])
    const ids = { partition: 0, transactionalId: 'mine', producerId: 7, producerEpoch: 0 }
    t.same(
      g.log.verified,
      ['verify', 'verify', 'verify abortable', 'add', 'add'].map((operation) => ({ ...ids, operation })),
    )
    t.same(g.log.proofs[0], { verification: 'mine' })
  },
)

t.test(
  'if the transaction coordinator or the log refuses a TxnOffsetCommit, the response has an error code for each partition of the request',
  async (t) => {
    const g = await Harness.start()
    for (const [verdict, code] of [
      [ErrorCode.INVALID_TXN_STATE, ErrorCode.INVALID_TXN_STATE],
      [ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.INVALID_PRODUCER_EPOCH],
      [ErrorCode.CONCURRENT_TRANSACTIONS, ErrorCode.CONCURRENT_TRANSACTIONS],
      [ErrorCode.NETWORK_EXCEPTION, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS],
      [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_COORDINATOR],
    ] as const) {
      g.log.verdict = verdict
      t.same(await codesOf(g, 5, { topics: orders(commitOf(0, 5), commitOf(1, 5)) }), [code, code])
    }
    g.log.verdict = NONE
    g.log.refusal = ErrorCode.INVALID_PRODUCER_EPOCH
    t.same(await codesOf(g, 5), [ErrorCode.INVALID_PRODUCER_EPOCH])
    t.same(await g.now(g.endTransaction(true)), ErrorCode.INVALID_PRODUCER_EPOCH)
    t.same(g.newRecords(), [])
  },
)

t.test(
  'a TxnOffsetCommit is refused if it lacks a group id or a producer id, or names a partition that does not exist',
  async (t) => {
    const g = await Harness.start()
    t.same(await codesOf(g, 5, { groupId: '' }), [ErrorCode.INVALID_GROUP_ID])
    t.same(await codesOf(g, 5, { producerId: -1n }), [ErrorCode.INVALID_PRODUCER_ID_MAPPING])
    t.equal(g.log.verified.length, 0, 'nothing is added to the transaction')
    const unknown = 'dW5rbm93bnVua25vd251bg'
    const topics = [...byId(commitOf(0, 5), commitOf(9, 5)), { topicId: unknown, partitions: [commitOf(0, 5)] }]
    t.match(await g.now(g.commitInTransaction(6, { topics })), [
      { topicId: ORDERS_ID, partition: 9, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
      { topicId: unknown, partition: 0, errorCode: ErrorCode.UNKNOWN_TOPIC_ID },
      { topicId: ORDERS_ID, partition: 0, errorCode: NONE },
    ])
    t.same(await codesOf(g, 5, { topics: [{ name: 'none', partitions: [commitOf(0, 5)] }] }), [
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ])
    const long = orders(commitOf(0, 5, 'x'.repeat(4097)), commitOf(1, 5))
    t.same(await codesOf(g, 5, { topics: long }), [ErrorCode.OFFSET_METADATA_TOO_LARGE, NONE])
  },
)

t.test('a commit that names a generation is accepted only from a current member of an existing group', async (t) => {
  const g = await Harness.start()
  const member = { generationIdOrMemberEpoch: 1, memberId: 'm' }
  t.same(await codesOf(g, 5, member), [ErrorCode.ILLEGAL_GENERATION])
  t.same(await codesOf(g, 6, member), [ErrorCode.GROUP_ID_NOT_FOUND])
  const { ids, generationId } = await g.stable('one')
  const memberId = ids[0]!
  const commit = (generation: number, id: string, more: Commit = {}) =>
    codesOf(g, 5, { generationIdOrMemberEpoch: generation, memberId: id, ...more })
  t.same(await commit(generationId, memberId), [NONE])
  t.same(await commit(generationId, 'm'), [ErrorCode.UNKNOWN_MEMBER_ID])
  t.same(await commit(generationId - 1, memberId), [ErrorCode.ILLEGAL_GENERATION])
  t.same(await commit(-1, memberId), [ErrorCode.ILLEGAL_GENERATION])
  t.same(await commit(generationId, memberId, { groupInstanceId: 'x' }), [ErrorCode.UNKNOWN_MEMBER_ID])
  t.same(await codesOf(g, 2), [NONE], 'without member and generation neither is checked')
})

t.test('a static member is fenced once a new member with the same instance id has replaced it', async (t) => {
  const g = await Harness.start()
  const groupInstanceId = 'static'
  const join = g.join(5, { groupInstanceId })
  await g.time.run(3000)
  const { memberId, generationId } = join.value!
  g.sync(3, { memberId, groupInstanceId, generationId, assignments: [{ memberId, assignment: subscription() }] })
  await g.time.settle()
  const commit = { groupInstanceId, generationIdOrMemberEpoch: generationId }
  t.same(await codesOf(g, 5, { ...commit, memberId }), [NONE])
  t.same(await codesOf(g, 5, { ...commit, memberId: 'former' }), [ErrorCode.FENCED_INSTANCE_ID])
})

t.test(
  'during CompletingRebalance a member may commit offsets with TxnOffsetCommit, but not with OffsetCommit',
  async (t) => {
    const g = await Harness.start()
    const join = g.join(3, {})
    await g.time.run(3000)
    const { memberId, generationId } = join.value!
    const commit = { memberId, generationIdOrMemberEpoch: generationId }
    t.same(await codesOf(g, 5, commit), [NONE])
    const plain = await g.now(g.commit(8, { groupId: 'g', ...commit, topics: orders(commitOf(0, 1)) }))
    t.match(plain?.topics, [{ partitions: [{ errorCode: ErrorCode.REBALANCE_IN_PROGRESS }] }])
  },
)

t.test('a group does not expire while an open transaction has pending offsets for it', async (t) => {
  const g = await Harness.start()
  await codesOf(g, 3)
  const listed = async () => (await g.now(g.list(4)))?.groups.map(({ groupId }) => groupId)
  t.same(await listed(), ['g'])
  g.newRecords()
  await g.time.run(8 * DAY_MS)
  t.same(g.newRecords(), [])
  t.same(await listed(), ['g'])
  await g.now(g.endTransaction(false))
  t.same(await listed(), [])
})

t.test(
  'deleting a group, an offset or a topic also discards the matching offset commits that are pending in open transactions',
  async (t) => {
    const g = await Harness.start()
    const payments = [{ topicId: PAYMENTS_ID, partitions: [commitOf(0, 5)] }]
    const commit = async (groupId: string) => {
      await g.now(g.commitInTransaction(6, { groupId, topics: [...byId(commitOf(0, 5)), ...payments] }))
      g.newRecords()
    }
    await commit('deleted')
    await g.now(g.commit(6, { groupId: 'deleted', topics: orders(commitOf(0, 1)) }))
    g.newRecords()
    t.match(await g.now(g.delete('deleted')), { results: [{ errorCode: NONE }] })
    t.same(g.newRecords().map(summaryOf), [
      'offset deleted orders-0 deleted',
      'offset deleted payments-0 deleted',
      'group deleted deleted',
    ])
    await commit('h')
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0 }] }]
    await g.now(g.offsetDelete({ groupId: 'h', topics }))
    t.same(g.newRecords().map(summaryOf), ['offset h orders-0 deleted'])
    void g.coordinator.onTopicsDeleted([{ name: 'payments', topicId: PAYMENTS_ID }])
    await g.time.settle()
    t.same(g.newRecords().map(summaryOf), ['offset h payments-0 deleted'])
    await g.now(g.endTransaction(true))
    t.same(await stable(g, 'deleted'), [-1, NONE])
    t.same(await stable(g, 'h'), [-1, NONE])
    t.same(await stable(await g.restart(), 'h'), [-1, NONE])
  },
)

t.test(
  'two open transactions can each hold a pending offset commit for the same partition, and the offset that was written last wins',
  async (t) => {
    const g = await Harness.start()
    await codesOf(g, 3)
    await codesOf(g, 3, { producerId: 8n, topics: orders(commitOf(0, 6)) })
    await g.now(g.endTransaction(true, { producerId: 8 }))
    t.same(await stable(g), [-1, UNSTABLE_OFFSET_COMMIT])
    await g.now(g.endTransaction(true))
    t.same(await stable(g), [6, NONE], 'the newer record wins')
  },
)

t.test('offsets stay pending if the write of the transaction marker fails', async (t) => {
  const g = await Harness.start()
  await codesOf(g, 3)
  g.log.isHeld = true
  const ended = g.endTransaction(true)
  await g.time.settle()
  t.equal(ended.value, undefined)
  g.log.rejectNext(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  await g.time.settle()
  t.equal(ended.value, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  g.log.isHeld = false
  t.same(await stable(g), [-1, UNSTABLE_OFFSET_COMMIT])
})

t.test('a fetch of all offsets reports a pending one as unstable, if it requires stable offsets', async (t) => {
  const g = await Harness.start()
  await g.now(g.commit(6, { groupId: 'g', topics: orders(commitOf(0, 1), commitOf(1, 2)) }))
  await codesOf(g, 3)
  for (const [requireStable, first] of [
    [true, [-1, UNSTABLE_OFFSET_COMMIT]],
    [false, [1, NONE]],
  ] as const) {
    const answer = await g.now(g.fetch(7, { groupId: 'g', topics: null, requireStable }))
    t.same(
      answer!.topics[0]!.partitions.map(({ committedOffset, errorCode }) => [committedOffset, errorCode]),
      [first, [2, NONE]],
    )
  }
})

t.test('a new coordinator drops the offsets of an aborted transaction, and keeps those of an open one', async (t) => {
  let g = await Harness.start()
  await codesOf(g, 3)
  await g.now(g.endTransaction(false))
  g = await g.restart()
  t.same(await stable(g), [-1, NONE])
  await codesOf(g, 3)
  g = await g.restart()
  t.same(await stable(g), [-1, UNSTABLE_OFFSET_COMMIT])
  await g.now(g.endTransaction(true))
  t.same(await stable(g), [5, NONE])
})

t.test('a fetch of stable offsets fails if the commit marker that it has seen is not replicated', async (t) => {
  const g = await Harness.start()
  await codesOf(g, 3)
  g.log.isHeld = true
  g.endTransaction(true)
  const fetched = g.fetch(7, { groupId: 'g', topics: null, requireStable: true })
  await g.time.run(60_000)
  t.same([fetched.value?.errorCode, fetched.value?.topics], [ErrorCode.NOT_COORDINATOR, []])
})

t.test('an offset does not expire while a transaction is about to replace it', async (t) => {
  const g = await Harness.start({ config: { 'offsets.retention.minutes': 1 } })
  await g.now(g.commit(6, { groupId: 'g', topics: orders(commitOf(0, 1), commitOf(1, 2)) }))
  await codesOf(g, 3)
  await codesOf(g, 3, { groupId: 'aborted', producerId: 8n })
  await g.now(g.endTransaction(false, { producerId: 8 }))
  g.newRecords()
  await g.time.run(600_000)
  t.same(g.newRecords().map(summaryOf), ['offset g orders-1 deleted'])
  await g.now(g.endTransaction(true))
  t.same(await stable(g), [5, NONE])
})
