import { Kafka, logLevel } from 'kafkajs'
import t, { type Test } from 'tap'

/** Runs a consumer that cannot connect, and returns whether it has a timer for its restart after the crash. */
async function restarts(t: Test, disconnects: 'never' | 'before its run' | 'while it starts'): Promise<boolean> {
  const brokers = () => Promise.reject(Object.assign(new Error('no address yet'), { retriable: true }))
  const consumer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).consumer({ groupId: 'billing' })
  t.teardown(() => consumer.stop())
  const timers = () => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length
  // Nothing here waits for the event loop, so no other timer comes or goes.
  const before = timers()
  if (disconnects === 'before its run') await consumer.disconnect()
  await Promise.all([consumer.run(), disconnects === 'while it starts' && consumer.disconnect()])
  return timers() > before
}

t.test('a kafkajs consumer that crashes after its disconnect() does not restart', async (t) => {
  t.equal(await restarts(t, 'while it starts'), false)
})

t.test('any other one still restarts', async (t) => {
  t.equal(await restarts(t, 'never'), true)
  t.equal(await restarts(t, 'before its run'), true)
})
