import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { batchOf, TestBroker } from '../../api/harness.ts'
import { doctor } from './setup.ts'

t.test('a first batch that the guard has saved gets one line and a note of doctor, until clear()', async (t) => {
  const written = t.capture(process.stderr, 'write', () => true)
  const test = await TestBroker.start(t, { topics: ['orders'], logLevel: 'warn' })
  const { broker } = test
  const wire = await test.connect('librdkafka')
  const { producerId } = await wire.send(API_KEY.INIT_PRODUCER_ID, 1, {
    transactionalId: null,
    transactionTimeoutMs: 1,
  })
  const send = (baseSequence: number) =>
    test.produce('orders', 0, batchOf(['a'], { producerId: Number(producerId), producerEpoch: 0, baseSequence }), {
      wire,
    })
  broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 1 })
  for (const sequence of [0, 1, 0, 1]) await send(sequence)
  t.match(
    written().map(({ args }) => String(args[0])),
    [/kept a later batch from overtaking a producer's first.*client=test topic=orders/],
  )
  t.match(await doctor(broker.bootstrapServers), {
    code: 0,
    stdout:
      /^Notes:\n {2}- Client test has sent a batch that would have overtaken.*orders.*Wait for.*No findings\.\n$/s,
  })
  t.same(await broker.findings(), [])
  await broker.clear()
  t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n')
})
