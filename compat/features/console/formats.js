// Scenarios for copies of records, and for the formats that a user states or chooses. The records are encoded by hand,
// so that the scenarios do not depend on the encoders of the console.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import kafkajs from 'kafkajs'
import { eventually, scenario } from '../../lib/runner.js'
import { DESKTOP } from './browser.js'
import { consumed, startProgram } from './program.js'
import { register } from './shop.js'

const MONEY = 'syntax = "proto3"; package common; message Money { string currency = 1; int64 units = 2; }'
const FILLERS = Array.from({ length: 25 }, (_, at) => `message Filler${at} { string name = 1; }`).join('\n')
const DEMO = `syntax = "proto3"; package demo; import "common/money.proto";
${FILLERS}
message OrderResult { string order_id = 1; common.Money cost = 2; }`
const CART = `syntax = "proto3"; package cart;
message Item { string sku = 1; } message Paid { string card = 1; } message Emptied { string why = 1; }`

const bytesField = (number, content) => [number * 8 + 2, Buffer.from(content).length, ...Buffer.from(content)]
const orderResult = (id, units) =>
  Buffer.from([...bytesField(1, id), ...bytesField(2, [...bytesField(1, 'EUR'), 16, units])])
const long = (number) => Buffer.from([0, 0, 0, 0, 0, 0, 0, number])
const framed = (id, ...bytes) => Buffer.from([0, 0, 0, 0, id, ...bytes])
const bytesOf = (record, part) => Buffer.from(record[part], record[`${part}Encoding`])

export function formatScenarios({ tab, shop, url, bootstrap, registryUrl }) {
  const { page, button, rows, sees } = tab
  const field = (label) => page.getByLabel(label, { exact: true }).last()
  const named = (name) => page.locator(`dialog [name=${name}]`)
  const confirm = () => page.locator('dialog button[type=submit]').click()
  const chosen = (name) => named(name).locator('option:checked')
  const replace = async (name, before, after) =>
    named(name).fill((await named(name).inputValue()).replace(before, after))
  const search = async (label, text) => {
    await field(label).fill(text)
    await page.keyboard.press('Enter')
  }
  const edit = async (topic, record, at = url) => {
    await tab.open(at, 'topic', { name: topic, record })
    await button('Edit and produce').click()
  }
  const examine = async (name) => {
    await tab.checkLooks(name)
    await page.setViewportSize(DESKTOP)
  }
  const create = (numPartitions, ...names) =>
    shop.admin.createTopics({ topics: names.map((topic) => ({ topic, numPartitions })) })

  scenario('copies: a tombstone stays in the partition of its key, and another key does not', async () => {
    await create(6, 'users')
    // librdkafka puts this key into partition 0, and Java's hash into partition 5.
    const messages = ['{"name":"M\\u00fcller"}', 'null'].map((value) => ({ key: 'user-3', value, partition: 0 }))
    await shop.producer.send({ topic: 'users', messages })
    await edit('users', '0:0')
    await sees('"Müller"', page.getByRole('region', { name: 'Value' }))
    await named('key').fill('user-4')
    assert.equal(await named('partition').inputValue(), '')
    await named('key').fill('user-3')
    await named('to').selectOption('orders')
    assert.equal(await named('partition').inputValue(), '')
    await named('to').selectOption('users')
    await named('tombstone').check()
    await confirm()
    await tab.isTold('Written to users, partition 0, offset 2.')
    await sees('tombstone', rows('Records').locator('.tag'))
    await sees('{"name":"Müller"}', rows('Records'))
    assert.equal(await rows('Records').getByText('tombstone').count(), 1)
    tab.assertNoFaults()
  })

  scenario('copies: each dead letter returns to its own topic and partition', async () => {
    await create(3, 'bills', 'boxes')
    await create(1, 'shop-dlt')
    const dead = (prefix, topic, partition) => ({
      key: 'k',
      value: `${topic} ${partition}`,
      headers: { [`${prefix}topic`]: topic, [`${prefix}partition`]: Buffer.from([0, 0, 0, partition]) },
    })
    const messages = [0, 1, 2].map((partition) => dead('kafka_dlt-original-', 'bills', partition))
    messages.push(dead('x-original-', 'boxes', 1), dead('x-original-', 'gone', 0))
    await shop.producer.send({ topic: 'shop-dlt', messages })
    await tab.open(url, 'topic', { name: 'shop-dlt', from: 'oldest' })
    await field('Select all').check()
    await button('Replay 5 selected').click()
    await sees('3 from bills, 1 from boxes, 1 from an unknown topic')
    assert.equal(await named('to').inputValue(), '')
    await button('Cancel').click()
    await field('Select offset 4 of partition 0').uncheck()
    await button('Replay 4 selected').click()
    await sees('3 to bills, 1 to boxes.')
    await confirm()
    await tab.isTold('Written: 3 to bills, 1 to boxes.')
    const written = ['bills', 'boxes'].flatMap((topic) => consumed(bootstrap, topic))
    assert.deepEqual(
      written.map(({ topic, partition, value }) => [`${topic} ${partition}`, value]).sort(),
      ['bills 0', 'bills 1', 'bills 2', 'boxes 1'].map((place) => [place, place]),
    )
    tab.assertNoFaults()
  })

  scenario('copies: an edit keeps an old schema version, an id in a header, and the order of the headers', async () => {
    await create(1, 'people')
    const person = (...names) =>
      JSON.stringify({ type: 'record', name: 'Person', fields: names.map((name) => ({ name, type: 'string' })) })
    const id = await register(registryUrl, 'people-value', person('name', 'fax'))
    await register(registryUrl, 'people-value', person('name'))
    const headers = { a: ['1', Buffer.from([0xff]), '3'], __value_schema_id: framed(id) }
    await shop.producer.send({ topic: 'people', messages: [{ value: '\x06Ada\x021', headers }] })
    await edit('people', '0:0')
    await replace('value', 'Ada', 'Eve')
    assert.equal(await named('valueVersion').inputValue(), '1')
    await confirm()
    await tab.isTold('Written to people')
    const [original, copy] = consumed(bootstrap, 'people')
    assert.deepEqual([copy.value, copy.headers], ['\x06Eve\x021', original.headers])
    tab.assertNoFaults()
  })

  scenario("formats: Produce proposes the newest record's subject and message, and offers the others", async () => {
    await create(1, 'carts')
    const id = await register(registryUrl, 'cart.Events', CART, 'PROTOBUF')
    const values = [framed(id, ...bytesField(1, 'spool')), framed(id, 2, 2, ...bytesField(1, 'visa'))]
    await shop.producer.send({ topic: 'carts', messages: values.map((value) => ({ value })) })
    await tab.open(url, 'topic', { name: 'carts' })
    await button('Produce').click()
    const isFilledWith = (name) =>
      eventually(`the example has ${name}`, async () => (await named('value').inputValue()).includes(name))
    await isFilledWith('"card"')
    assert.equal(await named('valueFormat').inputValue(), 'subject:cart.Events')
    assert.equal(await chosen('valueMessage').textContent(), 'cart.Paid')
    await named('valueMessage').selectOption('cart.Emptied')
    await isFilledWith('"why"')
    await examine('produce-message')
    await named('value').fill('{"why":"late"}')
    await confirm()
    await tab.isTold('Written to carts')
    await edit('carts', '0:0')
    await sees('@kafkajs/confluent-schema-registry')
    await replace('value', 'spool', 'thread')
    await confirm()
    await tab.isTold('Written to carts, partition 0, offset 3.')
    assert.deepEqual(
      consumed(bootstrap, 'carts')
        .slice(2)
        .map((record) => bytesOf(record, 'value')),
      [framed(id, 2, 4, ...bytesField(1, 'late')), framed(id, ...bytesField(1, 'thread'))],
    )
    tab.assertNoFaults()
  })

  scenario('formats: a view is switched to double, the URL keeps that, and search and edit follow it', async () => {
    await create(1, 'prices')
    const double = (number) => Buffer.from(new Float64Array([number]).buffer).reverse()
    const messages = [double(19.99), 'free', double(2500)].map((value) => ({ key: 'ab', value }))
    await shop.producer.send({ topic: 'prices', messages })
    await tab.open(url, 'topic', { name: 'prices' })
    await sees('4626319902466574909', rows('Records'))
    await field('Format of values').selectOption('double')
    await field('Format of keys').selectOption('bytes')
    await page.reload()
    await sees('19.99', rows('Records'))
    await sees('61 62', rows('Records'))
    await sees('not decoded', rows('Records').nth(1))
    await examine('switched')
    await search('Where', 'value > 1000')
    await sees('1 record; searched all 3 offsets')
    await sees(/1 record could not be decoded.*offset 1 .*4 bytes/)
    await rows('Records').getByRole('link').click()
    await button('Edit and produce').click()
    await replace('value', '2500', '0.5')
    await confirm()
    await tab.isTold('Written to prices')
    const copy = consumed(bootstrap, 'prices')[3]
    assert.deepEqual([copy.key, bytesOf(copy, 'value')], ['ab', double(0.5)])
    tab.assertNoFaults()
  })

  scenario('copies: an edit keeps a field that the schema lacks, or asks before it drops it', async () => {
    await create(1, 'trips')
    const trip = 'message Trip { optional string route = 1; repeated Trip stops = 2; extensions 100 to 199; }'
    const id = await register(registryUrl, 'trips-value', `syntax = "proto2"; ${trip}`, 'PROTOBUF')
    const unknown = [0xa0, 0x06, 7]
    const tripOf = (route, stop, inStop) =>
      framed(id, 0, ...bytesField(1, route), ...bytesField(2, [...bytesField(1, stop), ...inStop]), ...unknown)
    await shop.producer.send({ topic: 'trips', messages: [{ value: tripOf('north', 'mill', unknown) }] })
    await edit('trips', '0:0')
    await sees('It has data that is not shown: the unknown field 100 of Trip.stops.')
    await replace('value', 'north', 'south')
    await confirm()
    await tab.isTold('Written to trips, partition 0, offset 1.')
    await edit('trips', '0:0')
    await replace('value', 'mill', 'dam')
    await confirm()
    await sees(/Nothing was written: the value drops .* the unknown field 100 of Trip.stops/)
    await examine('edit-drops')
    await named('mayDrop').check()
    await confirm()
    await tab.isTold('Written to trips, partition 0, offset 2.')
    assert.deepEqual(
      consumed(bootstrap, 'trips').map((record) => bytesOf(record, 'value')),
      [tripOf('north', 'mill', unknown), tripOf('south', 'mill', unknown), tripOf('north', 'dam', [])],
    )
    tab.assertNoFaults()
  })

  scenario('formats: Protobuf of a file with an import is listed, searched and edited without a registry', async () => {
    const home = mkdtempSync(join(tmpdir(), 'odradek-formats-'))
    mkdirSync(join(home, 'common'))
    const formats = { 'results*': { key: 'long', value: { file: 'demo.proto', message: 'OrderResult' } } }
    const files = { 'common/money.proto': MONEY, 'demo.proto': DEMO, 'formats.json': JSON.stringify(formats) }
    for (const [name, text] of Object.entries(files)) writeFileSync(join(home, name), text)
    const flag = ['--formats', join(home, 'formats.json')]
    const broker = await startProgram('start', '--port', '0', '--console', '0', ...flag)
    const outside = await startProgram('console', '--port', '0', '-b', broker.bootstrap, ...flag)
    const producer = new kafkajs.Kafka({ brokers: [broker.bootstrap], logLevel: 0 }).producer()
    try {
      await producer.connect()
      const values = [orderResult('order-1', 5), 'no Protobuf', orderResult('order-3', 120)]
      await producer.send({ topic: 'results', messages: values.map((value, at) => ({ key: long(at), value })) })
      for (const at of [outside.url, broker.url]) {
        await tab.open(at, 'topic', { name: 'results', from: 'oldest' })
        await sees('"order-1"', rows('Records'))
        await sees('not decoded', rows('Records').nth(1))
        await search('Where', 'cost.units > 100')
        await sees('1 record; searched all 3 offsets')
        await sees(/offset 1 of partition 0.*demo\.proto/)
      }
      await edit('results', '0:2', broker.url)
      await sees('PROTOBUF schema demo.proto, message demo.OrderResult')
      await replace('value', '120', '7')
      assert.ok(!(await page.content()).includes(home))
      await confirm()
      await tab.isTold('Written to results')
      await button('Produce').click()
      await eventually('the example is filled in', async () => (await named('value').inputValue()).includes('cost'))
      await named('key').fill('9')
      await named('valueMessage').selectOption('demo.Filler3')
      await eventually('the example follows', async () => (await named('value').inputValue()).includes('"name"'))
      await named('value').fill('{"name":"x"}')
      await confirm()
      await tab.isTold('Written to results, partition 0, offset 4.')
      const written = consumed(broker.bootstrap, 'results').slice(3)
      assert.deepEqual(
        written.flatMap((record) => [bytesOf(record, 'key'), bytesOf(record, 'value')]),
        [long(2), orderResult('order-3', 7), long(9), Buffer.from(bytesField(1, 'x'))],
      )
      await page.goto('about:blank')
      tab.assertNoFaults()
    } finally {
      await producer.disconnect()
      await Promise.all([outside.stop(), broker.stop()])
      rmSync(home, { recursive: true })
    }
  })
}
