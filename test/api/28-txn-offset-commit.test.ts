import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { Shard } from '../../src/coordinator/runtime/shard.ts'
import { coordinator, joined } from './group-harness.ts'
import { type RequestOf, TestBroker } from './harness.ts'
import { TestProducer } from './test-producer.ts'

const { NONE, UNSTABLE_OFFSET_COMMIT } = ErrorCode
const OFFSETS = '__consumer_offsets'

t.test('TxnOffsetCommit', async (t) => {
  // Turn off transaction verification, so that TxnOffsetCommit v0 to v4 can be tested without a transaction
  // coordinator. These versions need the coordinator for nothing else.
  const config = { 'transaction.partition.verification.enable': 'false', 'offsets.topic.num.partitions': '1' }
  const broker = await TestBroker.start(t, { topics: { t: { partitions: 2 } }, config })
  await coordinator(broker, 'g')
  type Request = Partial<RequestOf<typeof API_KEY.TXN_OFFSET_COMMIT>>
  const commit = async (version: number, offset: number, more: Request = {}) => {
    const partitions = [{ partitionIndex: 0, committedOffset: offset, committedMetadata: 'meta' }]
    const producer = { transactionalId: 'mine', producerId: 5n, producerEpoch: 0 }
    const { topics } = await broker.send(API_KEY.TXN_OFFSET_COMMIT, version, {
      ...producer,
      groupId: 'g',
      topics: [{ name: 't', partitions }],
      ...more,
    })
    return topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  }
  const end = async (transactionResult: boolean) => {
    const topics = [{ name: OFFSETS, partitionIndexes: [0] }]
    const marker = { producerId: 5n, producerEpoch: 0, transactionResult, coordinatorEpoch: 0, topics }
    const { markers } = await broker.send(API_KEY.WRITE_TXN_MARKERS, 2, { markers: [marker] })
    t.match(markers, [{ topics: [{ partitions: [{ errorCode: NONE }] }] }])
  }
  const committed = async (requireStable = true) => {
    const topics = [{ name: 't', partitionIndexes: [0] }]
    const { groups } = await broker.send(API_KEY.OFFSET_FETCH, 8, { groups: [{ groupId: 'g', topics }], requireStable })
    const { committedOffset, errorCode } = groups[0]!.topics[0]!.partitions[0]!
    return [committedOffset, errorCode]
  }

  await t.test('while the coordinator loads, each version gets an error that its clients retry', async (t) => {
    t.capture(Shard.prototype, 'run', (_: unknown, reply: (code: ErrorCode) => void) =>
      reply(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS),
    )
    for (const version of [0, 1]) t.strictSame(await commit(version, 1), [ErrorCode.COORDINATOR_NOT_AVAILABLE])
    t.strictSame(await commit(2, 1), [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS])
  })

  await t.test(
    'the offsets of a transaction stay pending until a commit marker applies them or an abort marker drops them',
    async (t) => {
      for (const version of [0, 1, 2, 3, 4]) {
        const before = await committed()
        t.strictSame(await commit(version, 10 + version), [NONE])
        t.strictSame(await committed(), [-1, UNSTABLE_OFFSET_COMMIT])
        t.strictSame(await committed(false), before)
        await end(false)
        t.strictSame(await committed(), before)
        t.strictSame(await commit(version, 20 + version), [NONE])
        await end(true)
        t.strictSame(await committed(), [20 + version, NONE], `v${version}`)
      }
    },
  )

  await t.test(
    'the response has an error code for each partition, and lists the unknown partitions of a topic before the known ones',
    async (t) => {
      const partitions = [0, 9].map((partitionIndex) => ({
        partitionIndex,
        committedOffset: 1,
        committedMetadata: null,
      }))
      const unknown = { name: 'none', partitions }
      const { topics } = await broker.send(API_KEY.TXN_OFFSET_COMMIT, 4, {
        transactionalId: 'mine',
        groupId: 'g',
        producerId: 5n,
        producerEpoch: 0,
        topics: [{ name: 't', partitions }, unknown],
      })
      const errorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      t.match(topics, [
        {
          name: 't',
          partitions: [
            { partitionIndex: 9, errorCode },
            { partitionIndex: 0, errorCode: NONE },
          ],
        },
        { name: 'none', partitions: [{ errorCode }, { errorCode }] },
      ])
      await end(false)
    },
  )

  await t.test(
    'a commit fails if the group or member is unknown, if the generation is wrong, or if the producer is fenced',
    async (t) => {
      t.strictSame(await commit(4, 1, { groupId: '' }), [ErrorCode.INVALID_GROUP_ID])
      const unknown = { groupId: 'unknown', generationIdOrMemberEpoch: 1, memberId: 'm' }
      t.strictSame(await commit(4, 1, unknown), [ErrorCode.ILLEGAL_GENERATION])
      const { memberId, generationId } = await joined(broker, 'h')
      const member = { groupId: 'h', memberId, generationIdOrMemberEpoch: generationId }
      t.strictSame(await commit(4, 1, member), [NONE])
      t.strictSame(await commit(4, 1, { ...member, memberId: 'other' }), [ErrorCode.UNKNOWN_MEMBER_ID])
      t.strictSame(await commit(4, 1, { ...member, generationIdOrMemberEpoch: 9 }), [ErrorCode.ILLEGAL_GENERATION])
      t.strictSame(await commit(4, 1, { producerEpoch: 1 }), [NONE])
      t.strictSame(await commit(4, 1), [ErrorCode.INVALID_PRODUCER_EPOCH])
    },
  )
})

t.test('TxnOffsetCommit and the transaction coordinator', async (t) => {
  const broker = await TestBroker.start(t, { topics: {}, config: { 'offsets.topic.num.partitions': '1' } })
  const topicId = await broker.createTopic('t')
  await coordinator(broker, 'g')
  const partitions = [{ partitionIndex: 0, committedOffset: 7, committedMetadata: null }]
  const requestOf = ({ transactionalId, producerId, producerEpoch }: TestProducer) => ({
    ...{ transactionalId, producerId, producerEpoch },
    groupId: 'g',
    topics: [{ name: 't', topicId, partitions }],
  })
  const commit = async (producer: TestProducer, version: number) => {
    const { topics } = await broker.send(API_KEY.TXN_OFFSET_COMMIT, version, requestOf(producer))
    return topics[0]!.partitions[0]!.errorCode
  }
  /** Waits for the end of the transaction and returns the committed offset. */
  const committed = async () => {
    const topics = [{ name: 't', partitionIndexes: [0] }]
    for (;;) {
      const body = { groups: [{ groupId: 'g', topics }], requireStable: true }
      const { groups } = await broker.send(API_KEY.OFFSET_FETCH, 8, body)
      const { committedOffset, errorCode } = groups[0]!.topics[0]!.partitions[0]!
      if (errorCode === NONE) return committedOffset
    }
  }

  await t.test(
    'before v5, an offset commit fails unless the client has first sent AddOffsetsToTxn for the group',
    async (t) => {
      const producer = await TestProducer.start(broker, 'older')
      t.equal(await commit(producer, 3), ErrorCode.INVALID_TXN_STATE)
      t.equal(await commit(producer, 4), ErrorCode.TRANSACTION_ABORTABLE)
      const { transactionalId, producerId, producerEpoch } = producer
      const added = { transactionalId, producerId, producerEpoch, groupId: 'g' }
      t.match(await broker.send(API_KEY.ADD_OFFSETS_TO_TXN, 3, added), { errorCode: NONE })
      t.equal(await commit(producer, 3), NONE)
      t.equal(await producer.end(false), NONE)
      t.equal(await committed(), -1)
    },
  )

  await t.test(
    "from v5 on, an offset commit needs no AddOffsetsToTxn, because the group coordinator adds the group's partition of __consumer_offsets to the transaction",
    async (t) => {
      const producer = await TestProducer.start(broker, 'newer')
      t.equal(await commit(producer, 5), NONE)
      t.equal(await producer.end(true, 5), NONE)
      t.equal(await committed(), 7)
    },
  )

  await t.test('v6 identifies topics by id', async (t) => {
    const producer = await TestProducer.start(broker, 'newest')
    const unknown = 'aaaaaaaaaaaaaaaaaaaaaA'
    const missing = [{ ...partitions[0]!, partitionIndex: 9 }]
    const { topics } = await broker.send(API_KEY.TXN_OFFSET_COMMIT, 6, {
      ...requestOf(producer),
      topics: [
        { topicId, partitions: [...partitions, ...missing] },
        { topicId: unknown, partitions },
      ],
    })
    const { UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID } = ErrorCode
    t.match(topics, [
      {
        topicId,
        partitions: [
          { partitionIndex: 9, errorCode: UNKNOWN_TOPIC_OR_PARTITION },
          { partitionIndex: 0, errorCode: NONE },
        ],
      },
      { topicId: unknown, partitions: [{ errorCode: UNKNOWN_TOPIC_ID }] },
    ])
    t.equal(await producer.end(false, 5), NONE)
  })

  await t.test('a fenced producer and an unknown transactional id are refused', async (t) => {
    const producer = await TestProducer.start(broker, 'fenced')
    const { producerEpoch } = producer
    await producer.init()
    const former = { ...producer, producerEpoch } as TestProducer
    t.equal(await commit(former, 5), ErrorCode.INVALID_PRODUCER_EPOCH)
    const unknown = { ...producer, transactionalId: 'unknown' } as TestProducer
    t.equal(await commit(unknown, 5), ErrorCode.INVALID_PRODUCER_ID_MAPPING)
  })
})
