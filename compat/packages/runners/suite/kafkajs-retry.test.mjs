// A retry of kafkajs under the fake timers of Vitest.
import { Kafka, logLevel } from 'kafkajs'
import { startBroker } from 'odradek'
import { expect, onTestFinished, test, vi } from 'vitest'

test('a failed send is retried after 10 seconds, which the test skips', async () => {
  const broker = await startBroker({ topics: ['orders'] })
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ retry: { initialRetryTime: 10_000 } })
  onTestFinished(async () => {
    vi.useRealTimers()
    await producer.disconnect()
    await broker.stop()
  })
  await producer.connect()

  // Date stays real, so that records get the real time and requests do not time out.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 1 })
  const onSent = vi.fn()
  producer.send({ topic: 'orders', messages: [{ value: 'two books' }] }).then(onSent)
  await fault.hit()

  // kafkajs sets its timer only after some real network traffic, so vi.waitFor repeats the step in real time.
  const skipBackoff = () => {
    vi.runOnlyPendingTimers()
    expect(onSent).toHaveBeenCalled()
  }
  await vi.waitFor(skipBackoff, { timeout: 5000 })
  expect(await broker.messages('orders')).toMatchObject([{ value: 'two books' }])
})
