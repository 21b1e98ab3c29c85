// What a test is told of data that its formats do not show, and of formats that no topic uses.
import { join } from 'node:path'
import t from 'tap'
import { connect } from '../../../src/index.ts'
import { start } from '../controls/setup.ts'

const TRIP = `syntax = "proto2";
  message Trip { optional string route = 1; repeated Trip stops = 2; extensions 100 to 199; }`
const FIELD_100 = 'a00607'
const hexOf = (bytes: Uint8Array | null) => Buffer.from(bytes!).toString('hex')

for (const [topic, prefix] of Object.entries({ 'by-file': '', 'by-id': '000000000100' }))
  t.test(`a read warns of an unknown field, and an edit keeps it or warns, ${topic}`, async (t) => {
    const warnings: string[] = []
    t.capture(process, 'emitWarning', (text: unknown) => void warnings.push(String(text)))
    const file = join(t.testdir({ 'trip.proto': TRIP }), 'trip.proto')
    const { broker } = await start(t, [topic], {
      controls: 0,
      logLevel: 'error',
      formats: { 'by-file': { value: { file } } },
      schemaRegistry: { schemas: { 'by-id-value': file } },
    })
    await broker.produce(topic, [Buffer.from(`${prefix}0a01611203${FIELD_100}${FIELD_100}`, 'hex')])
    for (const controls of [broker, connect(broker.controlsUrl)]) {
      const trips = controls.topic<{ route: string; stops: object[] }>(topic)
      const [read] = await trips.messages()
      await trips.produce([{ ...read!, value: { ...read!.value!, route: 'b' } }])
      t.equal(hexOf((await trips.messages()).at(-1)!.bytes.value), `${prefix}0a01621203${FIELD_100}${FIELD_100}`)
    }
    t.match(warnings, [/offset 0 .*: it has data that is not shown: the unknown field 100 of Trip.stops/])
    t.notMatch(await broker.report(), /Warnings/)

    const [read] = await broker.topic<object>(topic).messages()
    await broker.topic(topic).produce([{ ...read!, value: { ...read!.value, stops: [{ route: 'c' }] } }])
    t.match(await broker.report(), /record 1: the value drops data .*: the unknown field 100 of Trip.stops/)
    await (await fetch(`${broker.controlsUrl}/topics/${topic}/messages?format=decoded`)).text()
    t.match(await broker.report(), /offset 0 .*: it has data that is not shown/)
  })

t.test('an entry of the formats that no topic uses is named beside its look-alike', async (t) => {
  const long = { value: 'long' } as const
  const formats = { order: long, 'shops.*': long, 'bills-1': long, 'bills-2': long, user: long }
  const { broker } = await start(t, ['orders', 'shop.carts', 'bills-1', 'user', 'users'], { formats })
  for (const topic of ['bills-1', 'users']) await broker.produce(topic, ['1'])
  t.notMatch(await broker.report(), /the formats/)
  for (const topic of ['orders', 'shop.carts']) await broker.produce(topic, [Buffer.alloc(8)])
  const hint = /the formats have an entry for order, which matches no topic, and none for orders/
  await t.rejects(broker.topic('orders').messages(), hint)
  await t.rejects(broker.messages('orders', { decode: true }), hint)
  t.match(await broker.report(), hint)
  t.match(await broker.report(), /an entry for shops.\*, which matches no topic, and none for shop.carts/)
})

t.test('the report names a topic with a binary format that the test has read as text', async (t) => {
  const { broker } = await start(t, ['a', 'b', 'c'], { formats: { '*': { value: 'long' }, c: { value: 'json' } } })
  await Promise.all([broker.waitForMessages('a', 0), broker.messages('b', { decode: true }), broker.messages('c')])
  t.same((await broker.report()).match(/has read \w+ as text/g), ['has read a as text'])
  await broker.clear()
  t.notMatch(await broker.report(), /as text/)
})
