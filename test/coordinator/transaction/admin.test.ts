import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { TransactionFilters } from '../../../src/coordinator/transaction/ports.ts'
import { Harness, partitionsOf } from './harness.ts'

const ALL: TransactionFilters = { states: [], producerIds: [], openForMs: -1 }

async function withTransactions() {
  const h = await Harness.start()
  await h.init(undefined, 60_000, 'empty')
  const old = await h.init(undefined, 60_000, 'old')
  await h.add(old, ['orders-0', 'payments-1'], 2, 'old')
  await h.time.run(5000)
  const young = await h.init(undefined, 60_000, 'young')
  await h.add(young, ['orders-0'], 2, 'young')
  await h.time.run(100)
  const ids = (filters: Partial<TransactionFilters>) => {
    const found = h.coordinator.list({ ...ALL, ...filters })
    return typeof found === 'number' ? found : found.map(({ transactionalId }) => transactionalId).sort()
  }
  return { h, ids }
}

t.test('the description of a transaction includes its partitions, timeout and start time', async (t) => {
  const { h } = await withTransactions()
  t.same(h.coordinator.describe('old'), {
    transactionalId: 'old',
    state: 'Ongoing',
    producerId: 1001,
    producerEpoch: 0,
    timeoutMs: 60_000,
    startMs: h.time.wallMs() - 5100,
    partitions: partitionsOf('orders-0', 'payments-1'),
  })
  t.match(h.coordinator.describe('empty'), { state: 'Empty', startMs: -1, partitions: [] })
  t.equal(h.coordinator.describe('other'), ErrorCode.TRANSACTIONAL_ID_NOT_FOUND)
  t.equal(h.coordinator.describe(''), ErrorCode.INVALID_REQUEST)
})

t.test('the list of transactions can be filtered by state, producer id and duration', async (t) => {
  const { ids } = await withTransactions()
  t.same(ids({}), ['empty', 'old', 'young'])
  t.same(ids({ states: ['Ongoing'] }), ['old', 'young'])
  t.same(ids({ states: ['Ongoing', 'Empty', 'Unknown'] }), ['empty', 'old', 'young'])
  t.same(ids({ states: ['Unknown'] }), [])
  t.same(ids({ producerIds: [1000, 1002, 1] }), ['empty', 'young'])
  t.same(ids({ openForMs: 5099 }), ['empty', 'old'], 'an id without a transaction passes')
  t.same(ids({ openForMs: 5100 }), ['empty'])
  t.same(ids({ states: ['Ongoing'], producerIds: [1000, 1001] }), ['old'])
})

t.test('an empty transactional id is refused', async (t) => {
  const h = await Harness.start()
  const producer = { producerId: 5, producerEpoch: 0 }
  const refused = { errorCode: ErrorCode.INVALID_REQUEST, producerId: -1, producerEpoch: -1 }
  t.same(await h.init(undefined, 1000, ''), refused)
  t.same(await h.init({ producerId: 5, producerEpoch: -1 }), refused, 'an id without an epoch')
  t.equal(await h.add(producer, ['orders-0'], 2, ''), ErrorCode.INVALID_REQUEST)
  t.same(h.verify(producer, ['orders-0'], ''), [ErrorCode.INVALID_REQUEST])
  t.same(await h.commit(producer, 2, ''), refused)
})
