import t from 'tap'
import { startBroker } from '../../../../src/entry/library/start-broker.ts'
import { Program } from '../../../node/broker-process.ts'
import { until } from '../../../until.ts'

t.test('consume names a reset as the likely cause when its offset is gone', async (t) => {
  await using broker = await startBroker({ topics: { orders: { partitions: 1 } } })
  await broker.produce('orders', [{ value: 'first' }])
  const consume = new Program({ args: ['consume', 'orders', '--from-beginning', '-b', broker.bootstrapServers] })
  t.teardown(() => consume.kill())
  await until(() => consume.stdout.includes('first'))
  await broker.reset()
  t.equal((await consume.exited).code, 1)
  t.match(consume.stderr, /Probably the broker was reset.*OFFSET_OUT_OF_RANGE/)
})
