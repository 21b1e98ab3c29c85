import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TestBroker, versionsOf } from './harness.ts'
import { TestProducer } from './test-producer.ts'

t.test('EndTxn', async (t) => {
  const broker = await TestBroker.start(t, { topics: { t: {} } })

  await t.test('every version ends a transaction, and from v5 on the producer gets a new epoch', async (t) => {
    for (const version of versionsOf(API_KEY.END_TXN)) {
      const producer = await TestProducer.start(broker, `x${version}`)
      const { producerId, producerEpoch } = producer
      for (const committed of [true, false]) {
        await producer.add('t')
        t.equal(await producer.end(committed, version), ErrorCode.NONE)
      }
      t.equal(producer.producerId, producerId)
      t.equal(producer.producerEpoch, version < 5 ? producerEpoch : producerEpoch + 2, `v${version}`)
    }
  })

  await t.test('a fenced producer gets INVALID_PRODUCER_EPOCH before v2, and PRODUCER_FENCED from v2 on', async (t) => {
    const old = await TestProducer.start(broker, 'fenced')
    await TestProducer.start(broker, 'fenced')
    t.equal(await old.end(true, 1), ErrorCode.INVALID_PRODUCER_EPOCH)
    t.equal(await old.end(true, 2), ErrorCode.PRODUCER_FENCED)
    t.equal(await old.end(true, 5), ErrorCode.PRODUCER_FENCED)
  })
})
