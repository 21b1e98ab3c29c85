import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { Harness } from './harness.ts'

const { NONE } = ErrorCode
const DAY_MS = 86_400_000

t.test('a transaction that is open for longer than its timeout is aborted', async (t) => {
  const h = await Harness.start()
  const producer = await h.init(undefined, 25_000)
  await h.add(producer, ['orders-0'])
  await h.time.run(20_000)
  t.equal(await h.add(producer, ['orders-1']), NONE, 'does not start it again')
  t.equal(h.state(), 'Ongoing 1000:0 orders-0 orders-1')
  await h.time.run(10_000)
  t.same(h.leaders.written, ['abort 1000:1 orders-0', 'abort 1000:1 orders-1'])
  t.equal(await h.add(producer, ['orders-2']), ErrorCode.PRODUCER_FENCED)
})

t.test(
  'a coordinator that moves every few seconds aborts a transaction after its timeout, and not before',
  async (t) => {
    const h = await Harness.start()
    await h.add(await h.init(undefined, 12_000), ['orders-0'])
    for (const [move, written] of [[], [], ['abort 1000:1 orders-0']].entries()) {
      await h.time.run(5000)
      h.coordinator.leadership.onResignation(0, 2 * move + 1)
      void h.coordinator.leadership.onElection(0, 2 * move + 2)
      await h.time.run(100)
      t.same(h.leaders.written, written)
    }
  },
)

t.test('after an outage, a transaction that has timed out stays open for one interval', async (t) => {
  const h = await Harness.start()
  await h.add(await h.init(undefined, 1000), ['orders-0'])
  h.coordinator.shutdown()
  await h.time.run(5000)
  const next = await h.restart()
  await next.time.run(9000)
  t.equal(next.state(), 'Ongoing 1000:0 orders-0')
  await next.time.run(2000)
  t.same(next.leaders.written, ['abort 1000:1 orders-0'])
})

t.test('a producer is fenced if it commits after its transaction was aborted by the timeout', async (t) => {
  const h = await Harness.start()
  const producer = await h.init(undefined, 1000)
  await h.add(producer, ['orders-0'])
  await h.time.run(20_000)
  t.equal((await h.commit(producer)).errorCode, ErrorCode.PRODUCER_FENCED)
})

t.test(
  'below transaction.version 2, a transaction timeout bumps the producer epoch and so fences the producer',
  async (t) => {
    const h = await Harness.start({ transactionVersion: 0 })
    const producer = await h.init(undefined, 1000)
    await h.add(producer, ['orders-0'], 0)
    await h.time.run(20_000)
    t.same(h.leaders.written, ['abort 1000:1 orders-0'])
    t.equal(h.leaders.requests[0]!.markers[0]!.transactionVersion, 0)
    t.equal((await h.init(producer)).errorCode, ErrorCode.PRODUCER_FENCED)
    t.same(await h.init(), { errorCode: NONE, producerId: 1000, producerEpoch: 2 })
  },
)

t.test(
  'when a transaction times out at the highest producer epoch, its transactional id gets a new producer id',
  async (t) => {
    const h = await Harness.start()
    const producer = { ...(await h.init(undefined, 1000)), producerEpoch: 32766 }
    const { transaction } = h.allRecords()[0]!
    h.append({ transactionalId: 't', transaction: { ...transaction!, producerEpoch: 32766 } })
    const next = await h.restart()
    t.equal(await next.add(producer, ['orders-0']), NONE)
    next.producerIds.isAvailable = false
    await next.time.run(20_000)
    t.equal(next.state(), 'Ongoing 1000:32766 orders-0')
    next.producerIds.isAvailable = true
    await next.time.run(10_000)
    t.same(next.leaders.written, ['abort 1000:32767 orders-0'])
    t.equal(next.state(), 'CompleteAbort 1001:0')
  },
)

t.test('a transactional id that is not used expires', async (t) => {
  const config = { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': DAY_MS }
  const h = await Harness.start({ config })
  const idle = await h.init(undefined, 60_000, 'idle')
  const ended = await h.init(undefined, 60_000, 'ended')
  await h.add(ended, ['orders-0'], 2, 'ended')
  await h.commit(ended, 2, 'ended')
  await h.time.run(6 * DAY_MS)
  await h.init(undefined, 60_000, 'used')
  t.match(h.state('idle'), /^Empty/)
  h.newRecords()
  await h.time.run(DAY_MS + 3_600_000)
  t.same(h.newRecords(), [
    { transactionalId: 'idle', transaction: null },
    { transactionalId: 'ended', transaction: null },
  ])
  t.equal(h.state('idle'), `error ${ErrorCode.TRANSACTIONAL_ID_NOT_FOUND}`)
  t.match(h.state('used'), /^Empty/)
  t.equal(await h.add(idle, ['orders-0'], 2, 'idle'), ErrorCode.INVALID_PRODUCER_ID_MAPPING)
  t.same(await h.init(idle, 60_000, 'idle'), { errorCode: NONE, producerId: 1003, producerEpoch: 0 })
})

t.test('a transactional id does not expire while its transaction is open or ending', async (t) => {
  const config = {
    'transactional.id.expiration.ms': 1000,
    'transaction.remove.expired.transaction.cleanup.interval.ms': 1000,
  }
  const h = await Harness.start({ config })
  const open = await h.init(undefined, 15_000, 'open')
  const ending = await h.init(undefined, 15_000, 'ending')
  await h.add(open, ['orders-0'], 2, 'open')
  await h.add(ending, ['orders-1'], 2, 'ending')
  h.leaders.leaders.set('orders-0', -1)
  h.leaders.leaders.set('orders-1', -1)
  await h.commit(ending, 2, 'ending')
  await h.time.run(12_000)
  t.equal(h.state('open'), 'Ongoing 1000:0 orders-0')
  await h.time.run(12_000)
  t.equal(h.state('open'), 'PrepareAbort 1000:1 orders-0', 'timed out, not expired')
  t.equal(h.state('ending'), 'PrepareCommit 1001:1 orders-1')
})

t.test('a transactional id does not expire while a change of its state is not yet committed', async (t) => {
  const config = {
    'transactional.id.expiration.ms': 1000,
    'transaction.remove.expired.transaction.cleanup.interval.ms': 1000,
  }
  const h = await Harness.start({ config })
  const producer = await h.init()
  h.log.isHeld = true
  const added = h.add(producer, ['orders-0'])
  await h.time.settle()
  await h.time.run(3000)
  t.equal(h.state(), 'Empty 1000:0', 'the committed state is old enough to expire')
  h.log.isHeld = false
  while (h.log.waiting > 0) h.log.commitNext()
  await h.time.settle()
  t.equal(await added, NONE)
  t.equal(h.state(), 'Ongoing 1000:0 orders-0')
})

t.test('the time for which the broker stood still does not count towards a timeout', async (t) => {
  for (const [standstillMs, state] of [
    [8999, 'CompleteAbort 1000:1'],
    [9000, 'Ongoing 1000:0 orders-0'],
  ] as const) {
    const h = await Harness.start()
    Object.assign(h.time, { standstillSince: () => standstillMs })
    await h.add(await h.init(undefined, 1000), ['orders-0'])
    await h.time.run(10_000)
    t.equal(h.state(), state)
  }
})

t.test('a timeout does not abort a transaction whose commit is being replicated', async (t) => {
  const h = await Harness.start()
  const producer = await h.init(undefined, 1000)
  await h.add(producer, ['orders-0'])
  h.log.isHeld = true
  const committed = h.commit(producer)
  await h.time.settle()
  await h.time.run(10_000)
  t.same([h.log.waiting, h.leaders.written], [1, []])
  h.log.commitNext()
  await h.time.settle()
  t.same([(await committed).errorCode, h.leaders.written], [NONE, ['commit 1000:1 orders-0']])
})
