import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { Harness } from './harness.ts'

const { NONE, NOT_COORDINATOR } = ErrorCode

t.test('a new coordinator loads the transaction state that the previous coordinator had', async (t) => {
  const h = await Harness.start()
  const a = await h.init(undefined, 1000, 'a')
  const b = await h.init(undefined, 5000, 'b')
  await h.add(a, ['orders-0', 'payments-1'], 2, 'a')
  await h.add(b, ['orders-2'], 0, 'b')
  await h.commit(b, 0, 'b')
  const states = () => ['a', 'b', 'c'].map((id) => next.coordinator.describe(id))
  let next = h
  const before = states()
  next = await h.restart()
  t.same(states(), before)
  t.same(await next.commit(a, 2, 'a'), { errorCode: NONE, producerId: a.producerId, producerEpoch: 1 })
})

t.test('a new coordinator writes the missing transaction markers with its own coordinator epoch', async (t) => {
  const h = await Harness.start()
  const producer = await h.init()
  await h.add(producer, ['orders-0', 'orders-1'])
  h.leaders.leaders.set('orders-1', 2)
  h.leaders.unreachable.add(2)
  await h.commit(producer)
  h.leaders.unreachable.clear()
  const next = await h.restart({ leaderEpoch: 4 })
  t.same(h.leaders.written, ['commit 1000:1 orders-0', 'commit 1000:1 orders-0', 'commit 1000:1 orders-1'])
  t.equal(h.leaders.requests.at(-1)!.markers[0]!.coordinatorEpoch, 4)
  t.equal(next.state(), 'CompleteCommit 1000:1')
  t.same(await next.commit(producer), { errorCode: NONE, producerId: 1000, producerEpoch: 1 }, 'a retry is answered')
})

t.test(
  'a new coordinator writes the markers of a loaded transaction only after the loaded records are known to be committed',
  async (t) => {
    const h = await Harness.start()
    const producer = await h.init()
    await h.add(producer, ['orders-0'])
    h.leaders.unreachable.add(1)
    await h.commit(producer)
    h.leaders.unreachable.clear()
    h.log.isHeld = true
    const next = await h.restart()
    t.equal(next.state(), 'PrepareCommit 1000:1 orders-0')
    t.same(next.verify(producer, ['orders-0']), [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS])
    t.same(h.leaders.written, [])
    h.log.isHeld = false
    h.log.commitNext()
    await next.time.settle()
    t.same(h.leaders.written, ['commit 1000:1 orders-0'])
    t.equal(next.state(), 'CompleteCommit 1000:1')
  },
)

t.test(
  'if the first append of a new coordinator fails, requests get COORDINATOR_NOT_AVAILABLE until a retry of the append succeeds',
  async (t) => {
    const h = await Harness.start()
    const producer = await h.init()
    await h.add(producer, ['orders-0'])
    h.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
    const next = await h.restart()
    t.equal(await next.add(producer, ['orders-0']), ErrorCode.COORDINATOR_NOT_AVAILABLE)
    await next.time.run(100)
    t.equal(await next.add(producer, ['orders-0']), NONE)
    t.same(next.verify(producer, ['orders-0']), [NONE])
  },
)

t.test('a node that is not the coordinator answers NOT_COORDINATOR', async (t) => {
  const h = await Harness.start({ leaderEpoch: undefined })
  const producer = { producerId: 5, producerEpoch: 0 }
  const refused = { errorCode: NOT_COORDINATOR, producerId: -1, producerEpoch: -1 }
  t.equal(h.coordinator.leadership.isElected(0), false)
  t.same(await h.init(), refused)
  t.equal(await h.add(producer, ['orders-0']), NOT_COORDINATOR)
  t.same(h.verify(producer, ['orders-0', 'orders-1']), [NOT_COORDINATOR, NOT_COORDINATOR])
  t.same(await h.commit(producer), refused)
  t.equal(h.state(), `error ${NOT_COORDINATOR}`)
  await h.coordinator.leadership.onElection(0, 3)
  t.equal(h.coordinator.leadership.isElected(0), true)
  t.equal((await h.init()).errorCode, NONE)
  h.coordinator.leadership.onResignation(0, 4)
  t.same(await h.init(), refused)
})

t.test('requests get a retriable error while the coordinator is loading', async (t) => {
  const h = new Harness({})
  const loading = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
  t.equal(h.coordinator.leadership.isElected(0), true)
  const response = h.coordinator.initProducerId({
    transactionalId: 't',
    timeoutMs: 1,
    producerId: -1,
    producerEpoch: -1,
  })
  t.equal(h.state(), `error ${loading}`)
  t.same(h.verify({ producerId: 5, producerEpoch: 0 }, ['orders-0']), [loading])
  t.equal(h.coordinator.list({ states: [], producerIds: [], openForMs: -1 }), loading)
  t.equal((await response).errorCode, loading)
})

t.test('a coordinator that stops answers all requests and leaves no timer', async (t) => {
  const h = await Harness.start()
  h.log.isHeld = true
  const response = h.coordinator.initProducerId({
    transactionalId: 't',
    timeoutMs: 1,
    producerId: -1,
    producerEpoch: -1,
  })
  await h.time.settle()
  h.coordinator.shutdown()
  t.equal((await response).errorCode, NOT_COORDINATOR)
  t.equal(h.time.pending, 0)
})

t.test('a new coordinator answers the retry of an InitProducerId whose response was lost', async (t) => {
  const h = await Harness.start()
  const producer = await h.init()
  const bumped = await h.init(producer)
  t.same(await (await h.restart()).init(producer), bumped)
})

t.test(
  'a producer that was fenced by the InitProducerId of its successor stays fenced under a new coordinator',
  async (t) => {
    const h = await Harness.start()
    const former = await h.init()
    await h.init()
    t.match(await (await h.restart()).init(former), { errorCode: ErrorCode.PRODUCER_FENCED })
  },
)

t.test('state that a coordinator has taken over beyond its memory budget does not lock producers out', async (t) => {
  const h = await Harness.start()
  for (let index = 0; index < 20; index++) await h.init(undefined, 60_000, String(index).padEnd(30_000))
  const small = await h.restart({ heapBytes: 8 * 1024 * 1024 })
  t.equal((await small.init(undefined, 60_000, 'modest')).errorCode, NONE)
})

t.test('a new coordinator answers the retry of an EndTxn that has replaced the producer id', async (t) => {
  const first = await Harness.start()
  const producer = { ...(await first.init()), producerEpoch: 32766 }
  first.append({ transactionalId: 't', transaction: { ...first.allRecords()[0]!.transaction!, producerEpoch: 32766 } })
  const second = await first.restart()
  await second.add(producer, ['orders-0'])
  await second.commit(producer)
  const h = await second.restart()
  t.same(await h.commit(producer), { errorCode: NONE, producerId: 1001, producerEpoch: 0 })
  t.equal((await h.abort(producer)).errorCode, ErrorCode.INVALID_TXN_STATE)
  t.equal((await h.commit({ ...producer, producerEpoch: 0 })).errorCode, ErrorCode.INVALID_PRODUCER_ID_MAPPING)
  t.same(h.leaders.written, ['commit 1000:32767 orders-0'])
})

t.test('a new coordinator acknowledges no retry from loaded records that may still be truncated', async (t) => {
  const h = await Harness.start()
  const producer = await h.init()
  await h.add(producer, ['orders-0'])
  h.log.isHeld = true
  const next = await h.restart()
  const added = next.add(producer, ['orders-0'])
  await h.time.settle()
  next.coordinator.leadership.onResignation(0, 1)
  t.equal(await added, NOT_COORDINATOR)
})
