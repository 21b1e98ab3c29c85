import type { Kafka } from 'kafkajs'
import t, { type Test } from 'tap'
import type { TestControls } from '../../../src/tools/instruments/controls.ts'
import { until } from '../../until.ts'
import { start } from '../instruments/setup.ts'
import { consume, doctor, kindsOf, onlyFinding } from './setup.ts'

/** Runs a consumer until it crashes at the value `oops`, as one that parses JSON does. */
async function crash(t: Test, kafka: Kafka, autoCommit = true): Promise<void> {
  const eachMessage = async ({ message }: { message: { value: Buffer | null } }) => JSON.parse(String(message.value))
  const consumer = await consume(t, kafka, 'orders', { eachMessage, autoCommit })
  await new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve))
}

/** Runs a consumer until it has handled all records, as between two saves. */
async function work(t: Test, kafka: Kafka, broker: TestControls): Promise<void> {
  const consumer = await consume(t, kafka, 'orders')
  await broker.waitForNoLag('billing')
  await consumer.disconnect()
}

t.test('a consumer that crashes at one record for the third time is named at once, with the record', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await broker.produce('orders', ['1', '2', { key: 'k', value: 'oops' }, '4'])
  for (const _ of [1, 2]) await crash(t, kafka)
  t.same(await kindsOf(broker), [])
  await crash(t, kafka)
  t.match(await onlyFinding(t, broker), {
    kind: 'group-stuck',
    summary: 'Group billing keeps coming back to offset 2 of orders-0.',
    evidence: [/gone without committing it 3 times/, 'That record has the key "k" and the value "oops".'],
    advice: /reset-offsets billing --topic orders:0 --to-offset 3 --execute -b \S+$/,
  })
})

t.test('a crash loop of a group that never commits is undecided', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await broker.produce('orders', ['oops'])
  for (const _ of [1, 2, 3]) await crash(t, kafka, false)
  t.match(await doctor(broker.bootstrapServers), {
    code: 0,
    stdout: /^Undecided:\n.*offset 0 of orders-0.*3 times.*"oops"/,
  })
})

t.test('a consumer that has ended at a record is undecided as soon as its lag grows', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await broker.produce('orders', ['1', 'oops'])
  await crash(t, kafka)
  await broker.produce('orders', ['3'])
  const { code, stdout } = await doctor(broker.bootstrapServers)
  t.equal(code, 0)
  t.match(stdout, /^Undecided:\n {2}- The last member of group billing left .* offset 1 of orders-0.*"oops"/)
})

t.test('a healthy consumer that is restarted often, and stopped while records come, is not named', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await broker.produce('orders', ['1'])
  for (const _ of [1, 2, 3, 4]) await work(t, kafka, broker)
  await broker.produce('orders', ['2', '3'])
  t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n')
  let handled = 0
  await consume(t, kafka, 'orders', { autoCommit: false, eachMessage: async () => void handled++ })
  await until(() => handled === 2)
  t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n', 'nor before its next commit')
})

t.test('in production, repeats alone name no consumer', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} }, { profile: 'production' })
  await broker.produce('orders', ['1', 'oops'])
  for (const _ of [1, 2, 3]) await crash(t, kafka)
  t.same(await kindsOf(broker), [])
})
