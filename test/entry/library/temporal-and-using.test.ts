import t from 'tap'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { connect, startBroker } from '../../../src/index.ts'
import { chaosSettings } from '../../../src/tools/chaos/options.ts'

const duration = (like: Temporal.DurationLike) => Temporal.Duration.from(like)
const SHORT = duration({ milliseconds: 7 })

t.test('`using` removes a fault', async (t) => {
  await using broker = await startBroker({ controls: 0 })
  {
    using local = broker.faults.disconnect('Produce')
    await using remote = await connect(broker.controlsUrl).faults.disconnect('Fetch')
    t.match(broker.faults.list(), [{ id: local.id }, { id: remote.id }])
  }
  t.same(broker.faults.list(), [])
})

for (const where of ['in this process', 'over HTTP'])
  t.test(`the controls take values of Temporal ${where}`, async (t) => {
    await using broker = await startBroker({ controls: 0, topics: { orders: {} } })
    const controls = where === 'over HTTP' ? connect(broker.controlsUrl) : broker
    const at = Temporal.Now.instant().subtract({ hours: 1 })
    const times = [at, at.toZonedDateTimeISO('Asia/Tokyo'), new Date(at.epochMilliseconds), at.epochMilliseconds]
    const records = times.map((timestamp) => ({ value: 'a', timestamp }))
    await controls.produce('orders', records)
    const stored = (await controls.messages('orders')).map(({ timestamp }) => timestamp.getTime())
    t.same(stored, Array(4).fill(at.epochMilliseconds))

    await t.rejects(controls.waitForMessages('orders', 5, { timeoutMs: SHORT }), /after 7 ms/)
    await t.rejects(controls.waitForGroup('billing', { timeoutMs: SHORT }), /after 7 ms/)
    await t.resolves(controls.waitForIdle({ groups: [], quietMs: SHORT }))
    const fault = await controls.faults.delay('Produce', duration({ seconds: 2 }))
    t.match(fault.description, 'delayed by 2000 ms')
    await t.rejects(fault.hit({ timeoutMs: SHORT }), /after 7 ms/)
    await fault.remove()

    await controls.clock.advance(duration({ weeks: 1, hours: 2 }))
    t.equal(Math.round((broker.clock.now.getTime() - Date.now()) / 3_600_000), 170)
    await t.rejects(controls.clock.advance(duration({ months: 1 })), /P1M.*no fixed length/)
    await t.rejects(controls.clock.advance(at as never), /is a Temporal.Instant: give a Temporal.Duration/)
    const plain = { value: 'a', timestamp: Temporal.Now.plainDateTimeISO() as never }
    await t.rejects(controls.produce('orders', [plain]), /PlainDateTime, which is no exact time/)
  })

t.test('chaos takes a Temporal.Duration', async (t) => {
  const options = { duration: duration({ minutes: 2 }), patience: duration({ seconds: 30 }) }
  t.match(chaosSettings(options, createSystem().random), { durationMs: 120_000, patienceMs: 30_000 })
})

t.test('options and configs take a Temporal.Duration', async (t) => {
  const topics = { orders: { config: { 'retention.ms': duration({ hours: 1 }) }, seed: ['old'] } }
  await using broker = await startBroker({ topics, waitTimeoutMs: SHORT })
  await t.rejects(broker.waitForMessages('orders', 2), /after 7 ms/)
  await broker.clock.advance('2h')
  t.same(await broker.messages('orders'), [])
})
