import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { Shard } from '../../src/coordinator/runtime/shard.ts'
import { type RequestOf, TestBroker, versionsOf } from './harness.ts'
import { TestProducer } from './test-producer.ts'

t.test('ListTransactions', async (t) => {
  const broker = await TestBroker.start(t, { topics: { t: {} } })
  const idle = await TestProducer.start(broker, 'orders-1')
  const busy = await TestProducer.start(broker, 'orders-2')
  await TestProducer.start(broker, 'billing')
  await busy.add('t')
  const list = async (version: number, filters: Partial<RequestOf<typeof API_KEY.LIST_TRANSACTIONS>> = {}) => {
    const request = { stateFilters: [], producerIdFilters: [], ...filters }
    const { errorCode, transactionStates, unknownStateFilters } = await broker.send(66, version, request)
    return {
      errorCode,
      ids: transactionStates.map(({ transactionalId }) => transactionalId).sort(),
      unknownStateFilters,
    }
  }

  await t.test('a coordinator that is loading answers with an error, and not with an empty list', async (t) => {
    t.intercept(Shard.prototype, 'availability', { value: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS })
    t.equal((await list(0)).errorCode, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  })

  await t.test(
    'in every API version, the response lists the transactional ids that pass the filters of the request',
    async (t) => {
      for (const version of versionsOf(API_KEY.LIST_TRANSACTIONS)) {
        t.strictSame((await list(version)).ids, ['billing', 'orders-1', 'orders-2'])
        t.strictSame((await list(version, { stateFilters: ['Ongoing'] })).ids, ['orders-2'])
        t.strictSame((await list(version, { producerIdFilters: [idle.producerId] })).ids, ['orders-1'])
      }
      t.strictSame((await list(1, { durationFilter: 3_600_000 })).ids, ['billing', 'orders-1'], 'open for an hour')
    },
  )

  await t.test('unknown states in the filter match no transaction, and are listed in the response', async (t) => {
    t.match(await list(0, { stateFilters: ['Ongoing', 'Open'] }), { ids: ['orders-2'], unknownStateFilters: ['Open'] })
  })

  await t.test('the regular expression in a request must match the whole transactional id', async (t) => {
    t.strictSame((await list(2, { transactionalIdPattern: 'orders-.' })).ids, ['orders-1', 'orders-2'])
    t.strictSame((await list(2, { transactionalIdPattern: 'orders|x' })).ids, [])
    t.strictSame((await list(2, { transactionalIdPattern: '' })).ids, ['billing', 'orders-1', 'orders-2'])
    for (const transactionalIdPattern of ['(', 'a)(b'])
      t.match(await list(2, { transactionalIdPattern }), { errorCode: ErrorCode.INVALID_REGULAR_EXPRESSION, ids: [] })
  })
})
