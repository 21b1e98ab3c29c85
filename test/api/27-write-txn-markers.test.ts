import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { coordinator } from './group-harness.ts'
import { batchOf, TestBroker, versionsOf } from './harness.ts'

t.test('WriteTxnMarkers', async (t) => {
  // Partition verification is turned off, so that the test can write transactional records without a transaction
  // coordinator.
  const config = { 'transaction.partition.verification.enable': 'false', 'offsets.topic.num.partitions': '1' }
  const broker = await TestBroker.start(t, { topics: { t: { partitions: 2 } }, config })
  const markerOf = (producerId: number, name: string, partitionIndexes: readonly number[]) => ({
    producerId: BigInt(producerId),
    producerEpoch: 3,
    transactionResult: true,
    coordinatorEpoch: 7,
    topics: [{ name, partitionIndexes }],
  })
  type Marker = ReturnType<typeof markerOf> & { transactionVersion?: number }
  const mark = async (version: number, ...markers: Marker[]) =>
    (await broker.send(API_KEY.WRITE_TXN_MARKERS, version, { markers })).markers
  const codeOf = async (version: number, marker: Marker) =>
    (await mark(version, marker))[0]!.topics[0]!.partitions[0]!.errorCode
  const begin = async (producerId: number) => {
    const records = batchOf(['v'], { producerId, producerEpoch: 3, baseSequence: 0, isTransactional: true })
    const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
    await broker.send(API_KEY.PRODUCE, 11, { transactionalId: 'mine', acks: -1, timeoutMs: 1000, topicData })
  }
  const offsets = async () => {
    const { highWatermark, lastStableOffset } = await broker.fetch('t', 0, 0)
    return [highWatermark, lastStableOffset]
  }

  await t.test('every version ends the transaction in each requested partition', async (t) => {
    for (const version of versionsOf(API_KEY.WRITE_TXN_MARKERS)) {
      const producerId = 1000 + version
      await begin(producerId)
      const [end, stable] = await offsets()
      t.equal(stable, end! - 1)
      t.strictSame(await mark(version, markerOf(producerId, 't', [0, 1, 9])), [
        {
          producerId: BigInt(producerId),
          topics: [
            {
              name: 't',
              partitions: [
                { partitionIndex: 0, errorCode: ErrorCode.NONE },
                { partitionIndex: 1, errorCode: ErrorCode.NONE },
                { partitionIndex: 9, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
              ],
            },
          ],
        },
      ])
      t.strictSame(await offsets(), [end! + 1, end! + 1])
    }
  })

  await t.test('transaction markers with an old coordinator epoch or an old producer epoch are refused', async (t) => {
    const marker = markerOf(5, 't', [0])
    t.equal(await codeOf(2, marker), ErrorCode.NONE)
    t.equal(await codeOf(2, { ...marker, coordinatorEpoch: 6 }), ErrorCode.TRANSACTION_COORDINATOR_FENCED)
    t.equal(await codeOf(2, { ...marker, producerEpoch: 2 }), ErrorCode.INVALID_PRODUCER_EPOCH)
    t.equal(await codeOf(2, markerOf(5, 'none', [0])), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  })

  await t.test(
    'in transaction version 2 a transaction marker must increase the producer epoch (KIP-1228)',
    async (t) => {
      await begin(6)
      const marker = { ...markerOf(6, 't', [0]), transactionVersion: 2 }
      t.equal(await codeOf(2, marker), ErrorCode.INVALID_PRODUCER_EPOCH)
      t.equal(await codeOf(2, { ...marker, producerEpoch: 4 }), ErrorCode.NONE)
      t.equal(await codeOf(2, { ...marker, producerEpoch: 4 }), ErrorCode.NONE, 'a retry after a lost response')
    },
  )

  await t.test(
    'transaction markers for __consumer_offsets are refused until the group coordinator is ready',
    async (t) => {
      const marker = markerOf(8, '__consumer_offsets', [0])
      t.equal(await codeOf(1, marker), ErrorCode.NOT_LEADER_OR_FOLLOWER, 'the topic does not exist')
      await coordinator(broker, 'g')
      t.equal(await codeOf(1, marker), ErrorCode.NONE)
      t.equal(await codeOf(1, { ...marker, coordinatorEpoch: 6 }), ErrorCode.TRANSACTION_COORDINATOR_FENCED)
    },
  )

  await t.test('the response merges the results of markers with the same producer id into one entry', async (t) => {
    const answer = await mark(1, markerOf(9, 't', [0]), markerOf(9, 't', [1]), markerOf(10, 't', [0]))
    t.match(answer, [
      { producerId: 9n, topics: [{ partitions: [{ partitionIndex: 0 }, { partitionIndex: 1 }] }] },
      { producerId: 10n, topics: [{ partitions: [{ partitionIndex: 0 }] }] },
    ])
  })

  t.equal((await broker.produce('t', 0, batchOf(['a']))).errorCode, ErrorCode.NONE)
})
