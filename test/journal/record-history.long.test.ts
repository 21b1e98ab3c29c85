import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { startBroker } from '../../src/index.ts'
import { Wire } from '../api/harness.ts'
import { consume } from '../tools/findings/setup.ts'
import { until } from '../until.ts'
import { follow, kafkaOf, producerOf } from './setup.ts'

t.test('the journal tells who wrote a record, and what a group did with it', async (t) => {
  const broker = await startBroker({ topics: { orders: 2 } })
  t.teardown(() => broker.stop())
  const journal = await follow(t, broker.bootstrapServers)
  const shop = await producerOf(t, kafkaOf(broker.bootstrapServers, 'shop'))
  await shop.send('orders', 3, 1)
  await journal.sees('shop wrote 3 records to orders-1, offsets 0 to 2')
  const kafka = kafkaOf(broker.bootstrapServers, 'billing-app')
  const options = { fromBeginning: false, autoCommit: false }
  const first = await consume(t, kafka, 'orders', options)
  await journal.sees('billing: client billing-app joined, and got orders-0 and orders-1')
  await journal.sees('billing began orders-1 at 3, the end, since it has no commit. It will not get offsets 0 to 2')
  await shop.send('orders', 1, 1)
  await journal.sees('billing received orders-1, offset 3')
  await first.disconnect()
  await journal.sees('billing: client billing-app left, with offset 3 of orders-1 not committed')
  await shop.send('orders', 2, 1)
  await consume(t, kafka, 'orders', { fromBeginning: false })
  await journal.sees(
    'billing began orders-1 at 6, the end, since it has no commit. It will not get offsets 4 to 5, nor offset 3 again, which it has received and not committed',
  )
  await shop.send('orders', 1, 1)
  await journal.sees('billing committed orders-1 at 7')
  await shop.send('typo', 1)
  await journal.sees('topic typo was created with 1 partition, because shop asked for it')
  await shop.disconnect()
  await journal.sees('shop disconnected')
  const writes = (await journal.past()).filter((line) => / to orders-1|began orders-1/.test(line))
  t.match(
    writes.slice(0, 3),
    [/wrote 3 records/, /began orders-1 at 3/, /wrote .* offsets? 3/],
    'the past keeps the order',
  )
})

t.test('a member without a commit that asks for the end after a rebalance leaves what it has fetched', async (t) => {
  const broker = await startBroker({ topics: { orders: 1 } })
  t.teardown(() => broker.stop())
  const wire = await Wire.open(broker.port)
  t.teardown(() => wire.close())
  const groupId = 'billing'
  const member = { groupId, memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 60_000, topicPartitions: [] }
  const join = async () => {
    await until(async () => {
      await wire.send(API_KEY.FIND_COORDINATOR, 3, { key: groupId, keyType: 0 })
      const request = { ...member, subscribedTopicNames: ['orders'] }
      return (await wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, request)).assignment?.topicPartitions.length
    })
    await wire.send(API_KEY.OFFSET_FETCH, 7, { groupId, topics: [{ name: 'orders', partitionIndexes: [0] }] })
  }
  const list = (timestamp: bigint) =>
    wire.send(API_KEY.LIST_OFFSETS, 5, {
      replicaId: -1,
      topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp }] }],
    })
  const fetchAndAskForEnd = async (fetchOffset: number) => {
    await broker.produce('orders', ['a'])
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }] }]
    await wire.send(API_KEY.FETCH, 12, { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] })
    await list(-1n)
    return (await broker.activity.events({ kind: 'began' })).slice(1)
  }
  await join()
  t.same(await fetchAndAskForEnd(0), [], 'a look at the lag is no start')
  await join()
  await list(-2n)
  t.same(await fetchAndAskForEnd(1), [], 'nor is it after the member has chosen its start')
  await join()
  t.match(await fetchAndAskForEnd(2), [{ groupIds: [groupId], reason: 'end', abandoned: { start: 0, end: 3 } }])
})
