import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { Harness } from './harness.ts'

const { NONE } = ErrorCode

/** Returns a test coordinator that has an open transaction, to which these partitions have been added. */
async function withTransaction(...partitions: string[]) {
  const h = await Harness.start()
  const producer = await h.init()
  await h.add(producer, partitions)
  return { h, producer }
}

t.test('the markers of several transactions for one leader are sent in one request', async (t) => {
  const h = await Harness.start()
  h.leaders.leaders.set('orders-1', 2)
  const producers = [await h.init(undefined, 1000, 'a'), await h.init(undefined, 1000, 'b')]
  await Promise.all(producers.map((producer, i) => h.add(producer, ['orders-0', 'orders-1'], 2, 'ab'[i])))
  const end = { clientVersion: 2 as const, isCommit: false }
  void h.coordinator.endTransaction({ ...end, ...producers[0]!, transactionalId: 'a', isCommit: true })
  void h.coordinator.endTransaction({ ...end, ...producers[1]!, transactionalId: 'b' })
  await h.time.settle()
  t.match(h.leaders.requests, [
    {
      brokerId: 1,
      markers: [
        { producerId: 1000, producerEpoch: 1, isCommit: true, coordinatorEpoch: 0, transactionVersion: 2 },
        { producerId: 1001, producerEpoch: 1, isCommit: false, coordinatorEpoch: 0, transactionVersion: 2 },
      ],
    },
    { brokerId: 2, markers: [{ producerId: 1000 }, { producerId: 1001 }] },
  ])
})

t.test('transaction markers are sent to the new leader when the leader of a partition changes', async (t) => {
  const { h, producer } = await withTransaction('orders-0', 'orders-1')
  h.leaders.errors.set('orders-0', [ErrorCode.NOT_LEADER_OR_FOLLOWER])
  t.equal((await h.commit(producer)).errorCode, NONE)
  t.equal(h.state(), 'PrepareCommit 1000:1 orders-0 orders-1')
  h.leaders.leaders.set('orders-0', 3)
  await h.time.run(100)
  t.same(h.leaders.written, ['commit 1000:1 orders-1', 'commit 1000:1 orders-0'])
  t.equal(h.leaders.requests.at(-1)!.brokerId, 3)
  t.equal(h.state(), 'CompleteCommit 1000:1')
})

t.test('a transaction with unavailable partition leaders completes once the leaders are available again', async (t) => {
  const { h, producer } = await withTransaction('orders-0', 'orders-1', 'orders-2')
  h.leaders.leaders.set('orders-0', -1)
  h.leaders.leaders.set('orders-1', 2)
  h.leaders.unreachable.add(2)
  await h.abort(producer)
  await h.time.run(60_000)
  t.equal(h.state(), 'PrepareAbort 1000:1 orders-0 orders-1 orders-2')
  h.leaders.leaders.set('orders-0', 1)
  await h.time.run(100)
  h.leaders.unreachable.clear()
  await h.time.run(100)
  t.same(h.leaders.written, ['abort 1000:1 orders-2', 'abort 1000:1 orders-0', 'abort 1000:1 orders-1'])
  t.equal(h.state(), 'CompleteAbort 1000:1')
})

t.test('a transaction marker is sent again after a temporary error', async (t) => {
  const { h, producer } = await withTransaction('orders-0')
  const errors = [
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.UNKNOWN_SERVER_ERROR,
  ]
  h.leaders.errors.set('orders-0', [...errors])
  await h.commit(producer)
  await h.time.run(100 * errors.length - 1)
  t.equal(h.state(), 'PrepareCommit 1000:1 orders-0')
  await h.time.run(1)
  t.equal(h.state(), 'CompleteCommit 1000:1')
  t.same(h.leaders.written, ['commit 1000:1 orders-0'])
})

t.test(
  'a transaction completes without a marker in a partition that was deleted, or whose message format does not support transactions',
  async (t) => {
    const { h, producer } = await withTransaction('gone-0', 'orders-0', 'orders-1', 'gone-1')
    h.leaders.errors.set('orders-0', [ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT])
    await h.commit(producer)
    t.same(h.leaders.written, ['commit 1000:1 orders-1'])
    t.equal(h.state(), 'CompleteCommit 1000:1')
  },
)

t.test(
  'a transaction marker that is refused for a stale producer or coordinator epoch is sent again only after the next coordinator election',
  async (t) => {
    for (const code of [ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.TRANSACTION_COORDINATOR_FENCED]) {
      const { h, producer } = await withTransaction('orders-0', 'orders-1')
      h.leaders.errors.set('orders-0', [code])
      await h.commit(producer)
      await h.time.run(9_000)
      t.equal(h.state(), 'PrepareCommit 1000:1 orders-0 orders-1')
      t.equal(h.leaders.requests.length, 1)
      await h.coordinator.leadership.onElection(0, 7)
      await h.time.settle()
      t.equal(h.leaders.requests.at(-1)!.markers[0]!.coordinatorEpoch, 7)
      t.equal(h.state(), 'CompleteCommit 1000:1')
    }
  },
)

t.test('the markers of a transaction with very many partitions are split into requests of limited size', async (t) => {
  const h = await Harness.start()
  const producer = await h.init()
  const names = Array.from({ length: 25_000 }, (_, i) => `orders-${i}`)
  t.equal(await h.add(producer, names), NONE)
  await h.commit(producer)
  t.same(
    h.leaders.requests.map(({ markers }) => markers.map(({ partitions }) => partitions.length)),
    [[10_000], [10_000], [5_000]],
  )
  t.equal(new Set(h.leaders.written).size, names.length)
  t.equal(h.state(), 'CompleteCommit 1000:1')
})

t.test('a former coordinator stops writing transaction markers', async (t) => {
  const { h, producer } = await withTransaction('orders-0')
  h.leaders.unreachable.add(1)
  await h.commit(producer)
  h.coordinator.leadership.onResignation(0, 1)
  h.leaders.unreachable.clear()
  t.equal(h.time.pending, 0)
  await h.time.run(60_000)
  t.same(h.leaders.written, [])
})

t.test('an EndTxn with the next epoch cannot change a decision whose markers are being written', async (t) => {
  const { h, producer } = await withTransaction('orders-0')
  h.leaders.unreachable.add(1)
  const next = await h.commit(producer)
  t.equal((await h.abort(next)).errorCode, ErrorCode.CONCURRENT_TRANSACTIONS)
  t.equal((await h.commit(next)).errorCode, ErrorCode.CONCURRENT_TRANSACTIONS)
  h.leaders.unreachable.clear()
  await h.time.run(100)
  t.same([h.leaders.written, h.state()], [['commit 1000:1 orders-0'], 'CompleteCommit 1000:1'])
})

t.test('a marker is sent again if the refusal of its coordinator epoch arrives after the next election', async (t) => {
  const { h, producer } = await withTransaction('orders-0')
  h.leaders.errors.set('orders-0', [ErrorCode.TRANSACTION_COORDINATOR_FENCED])
  const write = h.leaders.write.bind(h.leaders)
  h.leaders.write = (...args) => h.coordinator.leadership.onElection(0, 7).then(() => write(...args))
  await h.commit(producer)
  t.same(
    h.leaders.requests.map(({ markers }) => markers[0]!.coordinatorEpoch),
    [0, 7],
  )
  t.equal(h.state(), 'CompleteCommit 1000:1')
})

t.test('refused writes of other producers do not postpone the retry that completes a transaction', async (t) => {
  const { h, producer } = await withTransaction('orders-0')
  h.leaders.errors.set('orders-0', [ErrorCode.REQUEST_TIMED_OUT])
  await h.commit(producer)
  h.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
  await h.time.run(150)
  t.equal(h.state(), 'PrepareCommit 1000:1 orders-0')
  h.log.failNext = ErrorCode.MESSAGE_TOO_LARGE
  await h.init(undefined, 1000, 'other')
  await h.time.run(50)
  t.same([h.leaders.written, h.state()], [['commit 1000:1 orders-0'], 'CompleteCommit 1000:1'])
})

t.test('later elections do not repeat a refused marker that has since been written', async (t) => {
  const { h, producer } = await withTransaction('orders-0')
  h.leaders.errors.set('orders-0', [ErrorCode.TRANSACTION_COORDINATOR_FENCED])
  const next = await h.commit(producer)
  await Promise.all([h.coordinator.leadership.onElection(0, 1), h.time.settle()])
  await h.add(next, ['orders-1'])
  await Promise.all([h.coordinator.leadership.onElection(0, 2), h.time.settle()])
  t.same([h.leaders.written, h.state()], [['commit 1000:1 orders-0'], 'Ongoing 1000:1 orders-1'])
})
