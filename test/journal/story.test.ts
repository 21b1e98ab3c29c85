import t from 'tap'
import { startBroker } from '../../src/index.ts'
import { consume } from '../tools/findings/setup.ts'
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
