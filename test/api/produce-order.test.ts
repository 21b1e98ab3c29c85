import { setImmediate as nextTurn } from 'node:timers/promises'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ProduceOrder } from '../../src/api/faults/produce-order.ts'
import { batchOf, TestBroker, valuesOf } from './harness.ts'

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
  const write = (value: string) => {
    const topicData = [{ name: 'a', partitionData: [{ index: 0, records: batchOf([value]) }] }]
    return wire.send(API_KEY.PRODUCE, 7, { acks: 1, timeoutMs: 10_000, topicData })
  }
  broker.broker.faults.delay('Produce', 100, { times: 1 })
  await Promise.all(['0', '1', '2'].map(write))
  t.same(valuesOf((await broker.fetch('a', 0, 0)).records), ['0', '1', '2'])
})
