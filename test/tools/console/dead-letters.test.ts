import t from 'tap'
import { homeOf, originsOf, partitionOfCopy } from '../../../src/tools/console/dead-letters.ts'
import { inOriginalOrder } from '../../../src/tools/console/page/records/header-order.ts'

const int = (number: number) => Buffer.from([0, 0, 0, number])
const headers = (...pairs: [string, string | Buffer | null][]) =>
  pairs.map(([key, value]) => ({ key, value: value === null ? null : Buffer.from(value) }))

t.test('the headers of each framework name the topic and the partition of a dead letter', async (t) => {
  for (const [prefix, partition] of [
    ['kafka_dlt-original-', int(49)],
    ['x-original-', int(49)],
    ['__connect.errors.', '49'],
    ['__streams.errors.', '0049'],
    ['dead-letter-', '49'],
  ] as const)
    t.strictSame(originsOf(headers([`${prefix}partition`, partition], [`${prefix}topic`, 'orders'])), [
      { topic: 'orders', partition: 49 },
    ])
  const hop = (topic: string, partition: Buffer | string) =>
    headers(['kafka_original-topic', topic], ['kafka_original-partition', partition])
  t.strictSame(originsOf([...hop('orders', int(2)), ...hop('retry', int(0)), ...hop('odd', 'none')]), [
    { topic: 'orders', partition: 2 },
    { topic: 'retry', partition: 0 },
    { topic: 'odd', partition: null },
  ])
  t.strictSame(originsOf(headers(['topic', 'orders'], ['x-original-topic', null])), [])
})

t.test('a dead letter is proposed for its own topic, and for no other if that is gone', async (t) => {
  const topics = ['orders', 'shop', 'shop.orders', 'shop-dlt', 'error.log.v1']
  const home = (topic: string, ...named: string[]) =>
    homeOf(
      topic,
      named.map((name) => ({ topic: name, partition: null })),
      (name) => topics.includes(name),
    )
  t.equal(home('shop-dlt', 'gone', 'orders', 'shop'), 'orders')
  t.equal(home('shop-dlt', 'gone'), undefined)
  t.equal(home('shop-dlt', 'shop-dlt'), undefined)
  t.equal(home('shop-dlt'), 'shop')
  t.equal(home('error.orders.billing'), 'orders')
  t.equal(home('error.shop.orders.billing'), 'shop.orders')
  t.equal(home('error.log.v1'), 'error.log.v1')
  t.equal(home('orders'), 'orders')
  t.equal(home('orders', 'orders'), 'orders', 'a dead letter that was replayed has kept its headers')
})

t.test('a copy keeps the partition in its own topic and in its origin, if that has the partition', async (t) => {
  const record = { topic: 'dlt', partition: 1, origins: [{ topic: 'orders', partition: 5 }] }
  const partitionIn = (name: string, partitions: number) => partitionOfCopy(record, { name, partitions })
  t.strictSame(
    [partitionIn('dlt', 2), partitionIn('orders', 6), partitionIn('orders', 5), partitionIn('audit', 6)],
    [1, 5, undefined, undefined],
  )
})

t.test('headers that cannot be edited keep their places among the edited lines', async (t) => {
  const kept = [0, 1, 2].map((after) => ({ header: after, after }))
  const order = (...lines: string[]) => inOriginalOrder(['a=1', 'a=3'], lines, kept)
  t.strictSame(order('a=1', 'a=3'), [0, 'a=1', 1, 'a=3', 2])
  t.strictSame(order('a=1', 'a=4', 'a=5'), [0, 'a=1', 1, 'a=4', 2, 'a=5'])
  t.strictSame(order('b=0', 'a=1', 'a=3'), [0, 'b=0', 'a=1', 1, 'a=3', 2])
  t.strictSame(order('a=3'), [0, 1, 'a=3', 2])
  t.strictSame(order(), [0, 1, 2])
})
