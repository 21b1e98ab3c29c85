import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { Harness } from './harness.ts'

const { NONE } = ErrorCode

t.test('a committed transaction has a commit marker in each of its partitions', async (t) => {
  const h = await Harness.start()
  const first = await h.init()
  t.same(first, { errorCode: NONE, producerId: 1000, producerEpoch: 0 })
  t.equal(await h.add(first, ['orders-0', 'orders-1']), NONE)
  t.equal(await h.add(first, ['payments-0']), NONE)
  t.equal(h.state(), 'Ongoing 1000:0 orders-0 orders-1 payments-0')
  const second = await h.commit(first)
  t.same(second, { errorCode: NONE, producerId: 1000, producerEpoch: 1 })
  t.same(h.leaders.written, ['commit 1000:1 orders-0', 'commit 1000:1 orders-1', 'commit 1000:1 payments-0'])
  t.equal(h.state(), 'CompleteCommit 1000:1')
})

t.test('an aborted transaction has an abort marker in each of its partitions', async (t) => {
  const h = await Harness.start()
  const producer = await h.init()
  await h.add(producer, ['orders-0'])
  t.same(await h.abort(producer), { errorCode: NONE, producerId: 1000, producerEpoch: 1 })
  t.same(h.leaders.written, ['abort 1000:1 orders-0'])
  t.equal(h.state(), 'CompleteAbort 1000:1')
})

t.test(
  'a client from before KIP-890 keeps its producer epoch after a commit, and its EndTxn response has no producer id',
  async (t) => {
    const h = await Harness.start()
    const producer = await h.init()
    await h.add(producer, ['orders-0'], 0)
    t.same(await h.commit(producer, 0), { errorCode: NONE, producerId: -1, producerEpoch: -1 })
    t.same(h.leaders.written, ['commit 1000:0 orders-0'])
    t.equal(h.state(), 'CompleteCommit 1000:0')
    t.equal(await h.add(producer, ['orders-1'], 0), NONE)
    t.equal(h.state(), 'Ongoing 1000:0 orders-1')
  },
)

t.test('a fenced producer cannot abort the transaction of its successor', async (t) => {
  const h = await Harness.start()
  const first = await h.init()
  const second = await h.init()
  await h.add(second, ['orders-0'])
  t.equal((await h.init(first)).errorCode, ErrorCode.PRODUCER_FENCED)
  t.equal(h.state(), 'Ongoing 1000:1 orders-0')
  t.equal((await h.init(second)).errorCode, ErrorCode.CONCURRENT_TRANSACTIONS)
  t.equal(h.state(), 'CompleteAbort 1000:2')
})

t.test('adding a partition again writes no record', async (t) => {
  const h = await Harness.start()
  const producer = await h.init()
  await h.add(producer, ['orders-0', 'orders-1'])
  const { length } = h.allRecords()
  t.equal(await h.add(producer, ['orders-1']), NONE)
  t.equal(h.allRecords().length, length)
})

t.test('a programming error in the allocation of producer ids is not answered as a lack of them', async (t) => {
  const h = await Harness.start()
  h.producerIds.next = () => Promise.reject(new TypeError('a bug'))
  const request = { transactionalId: 't', timeoutMs: 1000, producerId: -1, producerEpoch: -1 }
  await t.rejects(h.coordinator.initProducerId(request), TypeError)
})

t.test('no request changes a transaction while its commit is replicated, or its markers are written', async (t) => {
  for (const version of [0, 2] as const) {
    const h = await Harness.start()
    const producer = await h.init()
    await h.add(producer, ['orders-0'], version)
    h.leaders.unreachable.add(1)
    h.log.isHeld = true
    const committed = h.commit(producer, version)
    await h.time.settle()
    const codes = async (current: typeof producer) => [
      await h.add(current, ['orders-1'], version),
      (await h.commit(producer, version)).errorCode,
      (await h.init()).errorCode,
    ]
    const refused = Array(3).fill(ErrorCode.CONCURRENT_TRANSACTIONS)
    t.same(await codes(producer), refused)
    h.log.commitNext()
    const next = await committed
    t.same(await codes(version === 2 ? next : producer), refused)
    t.equal(h.log.waiting, 0)
  }
})
