import { setImmediate as nextTurn } from 'node:timers/promises'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ProduceOrder } from '../../src/api/faults/produce-order.ts'
import { batchOf, TestBroker, valuesOf, type Wire } from './harness.ts'

function produce(wire: Wire, value: string, topics = ['a']) {
  const topicData = topics.map((name) => ({ name, partitionData: [{ index: 0, records: batchOf([value]) }] }))
  return wire.send(API_KEY.PRODUCE, 7, { acks: 1, timeoutMs: 10_000, topicData })
}

t.test(
  'a held Produce request holds back later writes of its connection to its partitions, and no others',
  async (t) => {
    const order = new ProduceOrder()
    const [connection, other] = [{}, {}]
    const handled: string[] = []
    const write = (
      name: string,
      indexes: number[],
      applyFaults = async (run: () => unknown) => run(),
      from = connection,
    ) => {
      const topicData = [{ name: 'a', partitionData: indexes.map((index) => ({ index })) }]
      return order.keep(from, { topicData } as never, () => handled.push(name), applyFaults as never)
    }
    let endDelay!: (value?: unknown) => void
    const delay = new Promise((resolve) => (endDelay = resolve))
    const writes = [
      write('delayed', [0], (run) => delay.then(run)),
      t.rejects(write('disconnected', [0], () => Promise.reject(new Error('disconnected')))),
      write('both', [0, 1]),
      write('last', [1]),
      write('free', [2]),
      write('other', [0], undefined, other),
    ]
    await nextTurn()
    t.same(handled, ['free', 'other'])
    endDelay()
    await Promise.all(writes)
    t.same(handled, ['free', 'other', 'delayed', 'both', 'last'])
    t.ok(order.isEmpty)
  },
)

t.test('records are stored in the order of their connection when a fault delays only the first', async (t) => {
  const broker = await TestBroker.start(t, { topics: { a: 1 } })
  const wire = await broker.connect()
  broker.broker.faults.delay('Produce', 100, { times: 1 })
  await Promise.all(['0', '1', '2'].map((value) => produce(wire, value)))
  t.same(valuesOf((await broker.fetch('a', 0, 0)).records), ['0', '1', '2'])
})

for (const control of ['reset', 'clear'] as const)
  t.test(`delayed writes outlast faults.clear(), but not ${control}()`, async (t) => {
    const broker = await TestBroker.start(t, { topics: { a: 1 } })
    const wire = await broker.connect()
    const { faults } = broker.broker
    const delay = faults.delay('Produce', 3_600_000)
    const writes = ['0', '1'].map((value) => produce(wire, value))
    await delay.hit(2)
    faults.clear()
    t.same(await broker.broker.messages('a'), [])
    await broker.broker[control]()
    await Promise.all([...writes, produce(wire, 'next')])
    t.match(await broker.broker.messages('a'), { length: 1, 0: { value: 'next' } })
  })

t.test('no write overtakes the second part of a delayed request that a fault splits', async (t) => {
  const broker = await TestBroker.start(t, { topics: { a: 1, b: 1 } })
  const wire = await broker.connect()
  broker.broker.faults.delay('Produce', 100, { times: 1 })
  broker.broker.faults.error('Produce', 'REQUEST_TIMED_OUT', { topic: 'b', handled: true })
  await Promise.all([produce(wire, '0', ['a', 'b']), produce(wire, '1')])
  t.same(valuesOf((await broker.fetch('a', 0, 0)).records), ['0', '1'])
})
