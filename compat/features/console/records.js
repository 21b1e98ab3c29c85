// Scenarios that find, replay and produce records, and that work with schemas. These scenarios need the cluster's
// schema registry.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, scenario } from '../../lib/runner.js'
import { DESKTOP, PHONE } from './browser.js'
import { consumed } from './program.js'
import { register } from './shop.js'

const MARKUP = '<img src=x onerror="throw 1"><marquee>'
const STATUSES = ['PLACED', 'PAID', 'SHIPPED']
const FIELDS = [
  { name: 'id', type: 'long' },
  { name: 'note', type: 'string' },
  { name: 'status', type: { type: 'enum', name: 'Status', symbols: STATUSES } },
  { name: 'cents', type: 'int' },
  { name: 'placedAt', type: { type: 'long', logicalType: 'timestamp-millis' } },
]
const NOTE = 'Leave it with the porter. '.repeat(14)
const TRACE = `ListenerExecutionFailedException: Listener failed\n${'\tat shop.Invoices.accept(Invoices.java:42)\n'.repeat(40)}Caused by: no such customer`

const schemaOf = (fields) => JSON.stringify({ type: 'record', name: 'Parcel', fields })

/** Encodes a positive Avro long by hand, so that the scenarios do not depend on the encoder of the console. */
function long(value) {
  const bytes = []
  let rest = BigInt(value) * 2n
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80)
  return [...bytes, Number(rest)]
}

const parcel = (schemaId, id) =>
  Buffer.from([
    ...[0, 0, 0, 0, schemaId, ...long(4700 + id), ...long(NOTE.length), ...Buffer.from(NOTE)],
    ...[...long(id % 3), ...long(id * 1000), ...long(Date.UTC(2026, 0, 31, 18, 30))],
  ])

/**
 * Declares the scenarios for the console's record and schema views. Set the environment variable SCREENSHOTS to a
 * folder to save a screenshot at each accessibility check.
 */
export function recordScenarios({ tab, shop, url, bootstrap, registryUrl }) {
  const { page, button, rows, sees } = tab
  const open = (path, query) => tab.open(url, path, query)
  const field = (label) => page.getByLabel(label, { exact: true }).last()
  const named = (name) => page.locator(`dialog [name=${name}]`)
  const confirm = () => page.locator('dialog button[type=submit]').click()
  const marks = () => rows('Records').locator('mark').allTextContents()
  const search = async (label, text) => {
    await field(label).fill(text)
    await page.keyboard.press('Enter')
  }

  /**
   * Checks the accessibility of the current view with axe-core, in both the light and the dark theme. Also checks that
   * the view fits the width of a phone.
   */
  async function examine(name) {
    const save = (look) =>
      process.env.SCREENSHOTS && page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}-${look}.png`) })
    const found = await tab.violations()
    await save('light')
    await page.emulateMedia({ colorScheme: 'dark' })
    await page.setViewportSize(PHONE)
    found.push(...(await tab.violations(['color-contrast'])))
    if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) found.push('too wide')
    await save('dark-phone')
    await page.emulateMedia({ colorScheme: 'light' })
    await page.setViewportSize(DESKTOP)
    assert.deepEqual(found, [], name)
  }

  let prepared
  /**
   * Writes twelve Avro records and one record with an unknown schema to the topic `parcels`. Also writes five records
   * with Spring Kafka's dead-letter headers to the topic `failed-parcels`.
   */
  const prepare = () => {
    prepared ??= (async () => {
      const id = await register(registryUrl, 'parcels-value', schemaOf(FIELDS))
      await shop.admin.createTopics({
        topics: ['parcels', 'failed-parcels', 'refunds'].map((topic) => ({ topic, numPartitions: 1 })),
      })
      const keyed = (at) => ({ key: `warehouse-prague/parcel-${4700 + at}`, value: parcel(id, at) })
      const messages = Array.from({ length: 12 }, (_, at) => ({
        ...keyed(at),
        headers: { source: at === 11 ? 'checkout' : 'import' },
      }))
      await shop.producer.send({
        topic: 'parcels',
        messages: [...messages, { value: Buffer.from([0, 0, 0, 9, 9, 1]) }],
      })
      const headers = (at) => ({
        'kafka_dlt-original-topic': 'parcels',
        'kafka_dlt-original-offset': Buffer.from([0, 0, 0, 0, 0, 0, 1, at]),
        'kafka_dlt-exception-stacktrace': TRACE,
        [MARKUP]: MARKUP,
      })
      const dead = [20, 21, 22, 23, 24].map((at) => ({ ...keyed(at), headers: headers(at) }))
      await shop.producer.send({ topic: 'failed-parcels', messages: dead })
    })()
    return prepared
  }

  scenario('records: an Avro record is found by an enum and by a field, and the match is marked', async () => {
    await prepare()
    await open('topic', { name: 'parcels' })
    await search('Contains', 'shipped')
    await sees('4 records; searched all 13 offsets')
    assert.deepEqual(await marks(), Array(4).fill('SHIPPED'))
    await sees(/1 record could not be decoded, and may match too.*offset 12.*2313/)
    await field('Contains').fill('')
    await search('Where', 'cents > 10000')
    await sees('1 record; searched all 13 offsets')
    assert.deepEqual(await marks(), ['"cents":11000'])
    await search('Where', 'status = SHIPPED and header.source = checkout')
    await sees('checkout', rows('Records').locator('mark'))
    await examine('search')
    await search('Where', 'staus = SHIPPED')
    await sees('None of the compared records has the field staus.')
    await search('Where', 'cents >> 1')
    await sees('The filter has a mistake at column 8')
    await sees('Nothing was searched.')
    assert.equal(await rows('Records').count(), 0)
    tab.assertNoFaults()
  })

  scenario('records: fields of CloudEvents become columns that a reload keeps, and the drawer folds JSON', async () => {
    await shop.admin.createTopics({ topics: [{ topic: 'events', numPartitions: 1 }] })
    const envelope = { specversion: '1.0', source: '/shop/checkout', datacontenttype: 'application/json' }
    const items = [{ sku: 'spool-3' }, { sku: 'thread-9' }]
    const events = STATUSES.map((status, at) => ({
      ...envelope,
      id: `6f1c2a9e-41b7-4d0c-9a55-00000000000${at}`,
      type: `shop.order.${status.toLowerCase()}`,
      data: { note: at === 2 ? MARKUP : NOTE, items, cents: 500 + at },
    }))
    const messages = events.map((event, at) => ({ key: `event-${at}`, value: JSON.stringify(event) }))
    await shop.producer.send({ topic: 'events', messages })
    await open('topic', { name: 'events', from: 'oldest' })
    await search('Columns', 'type, data.cents, data.items.sku')
    await sees('data.cents', page.locator('th'))
    await page.reload()
    await sees('502', rows('Records'))
    const cells = await rows('Records').first().locator('td.header').allInnerTexts()
    assert.deepEqual(cells, ['shop.order.placed', '500', 'spool-3, thread-9'])
    await examine('columns')
    await search('Columns', 'type, data, data.note, data.items, data.items.sku')
    await sees('data.note', page.locator('th'))
    const value = await rows('Records').first().locator('td.fill').boundingBox()
    assert.ok(value.x + value.width <= page.viewportSize().width, 'five columns leave the value in view')
    await search('Columns', 'data.note, data.cnts')
    await sees('None of the listed records has the field data.cnts.')
    await sees(MARKUP, rows('Records').locator('td.header'))
    await search('Columns', 'type data')
    await sees('The list of columns has a mistake at column 6')

    await open('topic', { name: 'events', from: 'oldest', record: '0:2' })
    const json = page.getByRole('region', { name: 'Value' }).locator('pre')
    await sees('thread-9', json)
    assert.equal(await json.innerText(), JSON.stringify(events[2], null, 2))
    await button('items').click()
    await sees('[ 2 items ]', json)
    assert.doesNotMatch(await json.innerText(), /sku/)
    await examine('folded')
    await button('data').press('Enter')
    await sees('{ 3 fields }', json)
    await button('data').press('Enter')
    await sees('[ 2 items ]', json)
    assert.equal(await page.locator('main img, marquee').count(), 0)
    tab.assertNoFaults()
  })

  scenario('records: the view of a dead letter has its whole stack trace, and the arrow keys move on', async () => {
    await prepare()
    await open('topic', { name: 'failed-parcels', from: 'oldest', text: 'MARQUEE' })
    await sees('marquee', rows('Records').locator('mark'))
    await field('Header columns').selectOption(`Show ${MARKUP}`)
    await sees(MARKUP, page.locator('th'))
    await rows('Records').first().getByRole('link').click()
    const drawer = page.getByRole('dialog')
    await sees('"2026-01-31T18:30:00.000Z"', drawer)
    await sees('int64276', rows('Headers'))
    await drawer.getByRole('link', { name: 'parcels-value' }).waitFor()
    await examine('record')
    await button('Show more').click()
    await sees('Caused by: no such customer', drawer)
    assert.equal(await rows('Headers').locator('bdi').nth(2).innerText(), TRACE)
    await page.keyboard.press('ArrowRight')
    await sees('parcel-4721', drawer)
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
    await page.getByTitle('Copy the key').click()
    await tab.isTold('Copied')
    assert.equal(await page.evaluate(() => navigator.clipboard.readText()), 'warehouse-prague/parcel-4721')
    await sees(/^Copy$/, page.getByTitle('Copy the key'))
    assert.equal(await page.locator('main img, marquee').count(), 0)
    tab.assertNoFaults()
  })

  scenario('records: three dead letters are replayed to their topic, and a fourth is edited first', async () => {
    await prepare()
    await open('topic', { name: 'failed-parcels', headers: 'kafka_dlt-original-offset' })
    for (const offset of [3, 0, 2]) await field(`Select offset ${offset} of partition 0`).check()
    await examine('dead-letters')
    // The console replays three records, with one request each. Make the second request fail. When the user retries,
    // the console must not write the first record again.
    let requests = 0
    await page.route('**/replay', (route) => (++requests === 2 ? route.abort() : route.continue()))
    await button('Replay 3 selected').click()
    assert.equal(await named('to').inputValue(), 'parcels')
    await confirm()
    await sees('1 of 3 records were written')
    await examine('replay')
    await confirm()
    await tab.isTold('Written to parcels: 3 records.')
    await page.unrouteAll()
    await open('topic', { name: 'failed-parcels', record: '0:4' })
    await button('Edit and produce').click()
    await named('value').fill((await named('value').inputValue()).replace('24000', '1'))
    await examine('edit')
    await confirm()
    await tab.isTold('Written to parcels, partition 0, offset 16.')
    const content = ({ key, value, headers }) => ({ key, value, headers })
    const dead = consumed(bootstrap, 'failed-parcels').map(content)
    const again = consumed(bootstrap, 'parcels').slice(13).map(content)
    assert.deepEqual(again.slice(0, 3), [dead[0], dead[2], dead[3]])
    assert.deepEqual(again[3].headers, dead[4].headers)
    await open('topic', { name: 'parcels', where: 'id = 4724 and cents = 1' })
    await sees('1 record; searched all')
    tab.assertNoFaults()
  })

  scenario('records: Produce uses the schema of the topic, fills in an example, and keeps the last input', async () => {
    await prepare()
    await open('topic', { name: 'parcels' })
    await button('Produce').click()
    await eventually('the example is filled in', async () => (await named('value').inputValue()).includes('"PLACED"'))
    const example = await named('value').inputValue()
    await examine('produce')
    await named('value').fill(example.replace('PLACED', 'LOST'))
    await confirm()
    await sees(/Parcel\.status: expected a symbol/)
    const typed = example.replace('"id": 0', '"id": 1')
    await named('value').fill(typed)
    await page.keyboard.press('Escape')
    await sees('Press Escape again to discard')
    await confirm()
    await tab.isTold('Written to parcels')
    const expected = [2, 0, 0, 0, ...long(Date.UTC(2026, 0, 31, 18, 30))]
    assert.deepEqual([...Buffer.from(consumed(bootstrap, 'parcels').at(-1).value, 'base64').subarray(5)], expected)
    await button('Produce').click()
    assert.equal(await named('value').inputValue(), typed)
    await named('valueFormat').selectOption('text')
    await sees('This topic has the subject parcels-value.')
    await button('Cancel').click()
    tab.assertNoFaults()
  })

  scenario('records: a download leaves out an aborted record, unless it is selected', async () => {
    await prepare()
    const producer = await shop.producerOf('refunds', { transactionalId: 'refunds' })
    for (const end of ['commit', 'abort']) {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'refunds', messages: [{ value: end }] })
      await transaction[end]()
    }
    await eventually(
      'both markers are written',
      async () => (await shop.admin.fetchTopicOffsets('refunds'))[0].high === '4',
    )
    const downloaded = async (label) => {
      const [saved] = await Promise.all([page.waitForEvent('download'), button(label).click()])
      return readFileSync(await saved.path(), 'utf8')
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).value)
    }
    await open('topic', { name: 'refunds' })
    await sees('2 records in 4 offsets')
    assert.deepEqual(await downloaded('Download 1 committed'), ['commit'])
    await tab.isTold('The file leaves out 1 record')
    await field('Select all').check()
    assert.deepEqual(await downloaded('Download 2 selected'), ['commit', 'abort'])
    await tab.isTold('The file has 1 record that read_committed consumers do not get')
    tab.assertNoFaults()
  })

  scenario(
    'records: a search that could not read some partitions names them, and does not claim to be complete',
    async () => {
      const lost = { leftOut: [0, 1, 4], problems: ['Nothing listens on localhost:1.'] }
      await page.route('**/search', async (route) =>
        route.fulfill({ json: { ...(await (await route.fetch()).json()), ...lost } }),
      )
      await open('topic', { name: 'orders', text: 'nowhere' })
      await sees(/Partitions 0–1, 4 could not be read.*Nothing listens on localhost:1/)
      await sees('Incomplete: 0 records')
      await sees('The partitions that could be read have no match.')
      await page.unrouteAll()
      tab.assertNoFaults()
    },
  )

  scenario('schemas: a version is registered, compared with folded lines, and deleted', async () => {
    await prepare()
    await open('topic', { name: 'parcels' })
    await page.getByTitle('parcels-value').click()
    await button('New version').click()
    await named('schema').fill(schemaOf([...FIELDS, { name: 'grams', type: 'int' }]))
    await confirm()
    await sees(/incompatible.*grams/, page.getByRole('alert'))
    await examine('register')
    await named('schema').fill(
      schemaOf([{ ...FIELDS[0], doc: MARKUP }, ...FIELDS.slice(1, -1), { name: 'grams', type: 'int', default: 0 }]),
    )
    await confirm()
    await tab.isTold('Registered version 2 of parcels-value')
    await sees('"grams"', page.locator('ins'))
    assert.doesNotMatch(await page.getByRole('table').textContent(), /SHIPPED/)
    await examine('diff')
    await button('Show 16 unchanged lines').click()
    await sees('SHIPPED', page.getByRole('table'))
    await page.getByRole('link', { name: 'parcels', exact: true }).waitFor()
    await open('schemas', { q: 'parcels' })
    await sees(/^parcels-valueAVRO2\d+BACKWARD$/, page.getByRole('table'))
    await examine('subjects')
    await page.getByRole('link', { name: 'parcels-value' }).click()
    await button('Delete…').click()
    await confirm()
    await tab.isTold('Version 2 of parcels-value is deleted.')
    assert.deepEqual(await (await fetch(`${registryUrl}/subjects/parcels-value/versions`)).json(), [1])
    tab.assertNoFaults()
  })
}
