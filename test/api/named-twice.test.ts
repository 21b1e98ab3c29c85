import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { coordinator } from './group-harness.ts'
import { batchOf, TestBroker } from './harness.ts'

/** Apache Kafka keeps the entries of these requests in maps, so a repeated entry is answered only once. */
t.test('a partition or group that a request names twice appears once in the response', async (t) => {
  const broker = await TestBroker.start(t, { topics: { t: {} } })
  const topicId = await broker.createTopic('by-id')
  for (const topic of ['t', 'by-id']) await broker.produce(topic, 0, batchOf(['a', 'b']))

  t.test('Fetch uses the last entry for a partition that is named twice', async (t) => {
    const entry = (fetchOffset: number) => ({ partition: 0, fetchOffset, partitionMaxBytes: 1000 })
    const limits = { maxWaitMs: 0, minBytes: 0, forgottenTopicsData: [] }
    for (const version of [4, 12, 18]) {
      const name = { topic: 'by-id', topicId }
      for (const topics of [
        [{ ...name, partitions: [entry(99), entry(0)] }],
        [
          { ...name, partitions: [entry(99)] },
          { ...name, partitions: [entry(0)] },
        ],
      ]) {
        const { responses } = await broker.send(API_KEY.FETCH, version, { ...limits, topics })
        t.equal(responses.length, 1)
        t.match(responses[0]!.partitions, [{ partitionIndex: 0, errorCode: ErrorCode.NONE, highWatermark: 2 }])
        t.equal(responses[0]!.partitions.length, 1, `v${version}`)
      }
    }
  })

  t.test('ListOffsets fails with INVALID_REQUEST for a partition that is named twice', async (t) => {
    const partitions = [-1n, -2n].map((timestamp) => ({ partitionIndex: 0, timestamp }))
    const { topics } = await broker.send(API_KEY.LIST_OFFSETS, 5, {
      replicaId: -1,
      topics: [{ name: 't', partitions }],
    })
    t.same(
      topics[0]!.partitions.map(({ errorCode }) => errorCode),
      [ErrorCode.INVALID_REQUEST],
    )
  })

  t.test('DeleteRecords uses the last entry for a partition that is named twice', async (t) => {
    const partitions = [2, 1].map((offset) => ({ partitionIndex: 0, offset }))
    const request = { topics: [{ name: 't', partitions }], timeoutMs: 1000 }
    const { topics } = await broker.send(API_KEY.DELETE_RECORDS, 2, request)
    t.same(topics[0]!.partitions, [{ partitionIndex: 0, lowWatermark: 1, errorCode: ErrorCode.NONE }])
  })

  t.test('if DeleteGroups names a group twice, the group is deleted once', async (t) => {
    await coordinator(broker, 'g')
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }]
    await broker.send(API_KEY.OFFSET_COMMIT, 8, { groupId: 'g', memberId: '', topics: [{ name: 't', partitions }] })
    const { results } = await broker.send(API_KEY.DELETE_GROUPS, 2, { groupsNames: ['g', 'g'] })
    t.same(results, [{ groupId: 'g', errorCode: ErrorCode.NONE, errorMessage: null }])
  })
})
