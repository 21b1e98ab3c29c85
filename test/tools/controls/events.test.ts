import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { Waits } from '../../../src/tools/local-cluster/waits.ts'
import { Wire } from '../../api/harness.ts'
import { until } from '../../until.ts'
import { consume } from '../findings/setup.ts'
import { clientOf, start } from './setup.ts'

t.test('a test gets the events of its broker, and a wait that times out ends with them', async (t) => {
  const { broker } = await start(t, { orders: 1, other: 1 }, { controls: 0 })
  await broker.produce('orders', [{ value: 'a' }, { value: 'b' }])
  await broker.produce('other', [{ value: 'c' }])
  const consumer = await consume(t, clientOf(broker, 'app\u001b[2J'), 'orders', { fromBeginning: false })
  const [began] = await until(async () => {
    const events = await broker.activity.events({ groupId: 'billing', kind: 'began' })
    return events.length > 0 && events
  })
  t.same(began!.skipped, { start: 0, end: 2 })
  const writes = await broker.activity.events({ topic: 'orders', kind: 'wrote' })
  t.match(writes, { length: 1, 0: { text: 'odradek wrote 2 records to orders-0, offsets 0 to 1', start: 0, end: 2 } })
  t.same(await broker.activity.events({ clientId: 'other' }), [])
  await t.rejects(
    broker.activity.events({ group: 'billing' } as never),
    /there is no option group; the options are topic, groupId/,
  )
  await t.rejects(
    broker.activity.events({ kind: 'write' as never }),
    /there is no kind of event write; the kinds are .*wrote/,
  )

  const get = (query: string) => fetch(`${broker.controlsUrl}/events?${query}`)
  t.same([(await get('withTools=true')).status, (await get('withTools=yes')).status], [200, 400])
  t.same(await (await get('topic=orders&kind=wrote')).json(), JSON.parse(JSON.stringify(writes)))
  t.equal((await get('kind=write')).status, 400)

  await t.rejects(broker.waitForNoLag('billing', { timeoutMs: 1 }), {
    name: 'WaitTimeout',
    message:
      /\nThe last events of group billing:\n.* client app\\u001b\[2J joined.*\n.*It will not get offsets 0 to 1$/,
  })
  await t.rejects(broker.waitForMessages('other', 2, { timeoutMs: 1 }), {
    message:
      /\nThe last events of topic other:\n(.*\n)?.*\d\d:\d\d:\d\d {2}odradek wrote 1 record to other-0, offset 0$/,
  })
  await consumer.disconnect()
  await broker.reset()
  t.same(await broker.activity.events({ topic: 'orders' }), [])
})

t.test('the warning about a slow wait has the events too, since a test runner may not await the timeout', async (t) => {
  const time = new ManualTime()
  const reports: unknown[] = []
  const waits = new Waits(time, (...told) => reports.push(told))
  waits.historyOf = async (subject) => Object.values(subject)
  const wait = waits.for(new Promise(() => {}), () => 'no record', {}, 10_000, { topic: 'orders' })
  time.advance(4000)
  await until(() => reports.length)
  t.same(reports, [['no record', ['orders']]])
  waits.historyOf = () => Promise.reject(new Error('the module cannot be loaded'))
  time.advance(6000)
  await t.rejects(wait, { name: 'WaitTimeout', message: /^no record after 10000 ms$/ })
})

t.test('consumers that are no members and repeat their commit in turn cause one event each', async (t) => {
  const { broker } = await start(t, { orders: 1 })
  const wires = await Promise.all([Wire.open(broker.port), Wire.open(broker.port)])
  for (const wire of wires) t.teardown(() => wire.close())
  await wires[0].send(API_KEY.FIND_COORDINATOR, 2, { key: 'billing' })
  for (const committedOffset of [1n, 1n, 1n, 0n, 0n]) {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: null }] }]
    for (const wire of wires) await wire.send(API_KEY.OFFSET_COMMIT, 7, { groupId: 'billing', topics })
  }
  t.same(
    (await broker.activity.events({ kind: 'committed' })).map(({ offset }) => offset),
    [1, 1, 0, 0],
  )
})
