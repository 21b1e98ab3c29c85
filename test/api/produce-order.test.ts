import { setImmediate as nextTurn } from 'node:timers/promises'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ProduceOrder } from '../../src/api/faults/produce-order.ts'
import { batchOf, requestBytes, TestBroker, valuesOf, Wire } from './harness.ts'

function requestOf(value: string, topics: string[], acks: number) {
  const topicData = topics.map((name) => ({ name, partitionData: [{ index: 0, records: batchOf([value]) }] }))
  return { acks, timeoutMs: 10_000, topicData }
}

const produce = (wire: Wire, value: string, topics = ['a']) =>
  wire.send(API_KEY.PRODUCE, 7, requestOf(value, topics, 1))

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
  t.test(`writes behind a delayed one outlast faults.clear(), but not ${control}()`, async (t) => {
    const { broker } = await TestBroker.start(t, { topics: { a: 1, b: 1 } })
    const wire = await Wire.open(broker.port)
    t.teardown(() => wire.close())
    const write = (value: string, topic = 'a') =>
      wire.write(requestBytes(API_KEY.PRODUCE, 7, requestOf(value, [topic], 0)))
    broker.faults.delay('Produce', 3_600_000, { times: 1 })
    for (const value of ['delayed', 'behind']) write(value)
    write('free', 'b')
    await broker.waitForMessages('b', 1)
    broker.faults.clear()
    t.same(await broker.messages('a'), [])
    await broker[control]()
    write('next')
    t.match(await broker.waitForMessages('a', 1), [{ value: 'next' }])
    t.equal((await broker.messages('a')).length, 1)
  })

t.test('the batches of a guarded producer behind its delayed first one need no retry after clear()', async (t) => {
  const test = await TestBroker.start(t, { topics: { a: 1, b: 1 } })
  const [{ broker }, wire] = [test, await test.connect('apache-kafka-java')]
  broker.faults.delay('Produce', 3_600_000, { times: 1 })
  const answers = [0, 1, 2, 3].map((baseSequence) =>
    test.produce('a', 0, batchOf(['early'], { producerId: 1, producerEpoch: 0, baseSequence }), { wire }),
  )
  void produce(wire, 'free', ['b'])
  await broker.waitForMessages('b', 1)
  await broker.clear()
  t.match(await Promise.all(answers), Array(4).fill({ errorCode: 0 }))
  t.same(await broker.messages('a'), [])
})

t.test('clear() ends neither the delay of a lone write, nor that of a write in a transaction', async (t) => {
  const order = new ProduceOrder()
  const handled: string[] = []
  const write = (name: string, index: number, transactionalId: string | null, isDelayed: boolean) => {
    const request = { transactionalId, topicData: [{ name: 'a', partitionData: [{ index }] }] }
    const applyFaults = async (run: () => unknown, ended: Promise<void>) => (isDelayed ? ended.then(run) : run())
    void order.keep(order, request as never, () => handled.push(name), applyFaults as never)
  }
  write('lone', 0, null, true)
  write('in a transaction', 1, 'tx', true)
  write('behind the transaction', 1, 'tx', false)
  write('delayed', 2, null, true)
  write('behind', 2, null, false)
  await order.letThrough({ soon: setImmediate } as never)
  t.same(handled, ['delayed', 'behind', 'behind the transaction'])
})

t.test('no write overtakes the second part of a delayed request that a fault splits', async (t) => {
  const broker = await TestBroker.start(t, { topics: { a: 1, b: 1 } })
  const wire = await broker.connect()
  broker.broker.faults.delay('Produce', 100, { times: 1 })
  broker.broker.faults.error('Produce', 'REQUEST_TIMED_OUT', { topic: 'b', handled: true })
  await Promise.all([produce(wire, '0', ['a', 'b']), produce(wire, '1')])
  t.same(valuesOf((await broker.fetch('a', 0, 0)).records), ['0', '1'])
})
