import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { eventually, run, scenario } from '../../lib/runner.js'
import { anyKafka } from './any-kafka.js'
import { DEADLINE_MS, DESKTOP, openTab, PHONE } from './browser.js'
import { chaos } from './chaos.js'
import { flow } from './flow.js'
import { formatScenarios } from './formats.js'
import { formScenarios } from './forms.js'
import { momentScenarios } from './moments.js'
import { outage } from './outage.js'
import { PAGES } from './pages.js'
import { startCluster, startProgram } from './program.js'
import { realClients } from './real-clients.js'
import { recordScenarios } from './records.js'
import { replication } from './replication.js'
import { seenScenarios } from './seen.js'
import { MARKUP, register, Shop } from './shop.js'
import { sizes } from './sizes.js'
import { typedScenarios } from './typed.js'
import { uncommittedScenarios } from './uncommitted.js'
import { usualSize } from './usual-size.js'

const MAX_PAGE_BYTES = 300_000

const [cluster, tab, second] = await Promise.all([startCluster(), openTab(), openTab()])
const shop = await Shop.open(cluster)
const { page, button, rows, sees } = tab
const open = (path, query) => tab.open(cluster.url, path, query)
const post = async (path, body) => {
  const response = await fetch(`${cluster.url}/api/${path}`, { method: 'POST', body: JSON.stringify(body) })
  assert.equal(response.status, 200, await response.text())
}

scenario('the page weighs at most 300 kB', async ({ note }) => {
  await open('')
  const bytes = await page.evaluate(() =>
    [...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')]
      .filter(({ name }) => !name.includes('/api/'))
      .reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0),
  )
  note(`${bytes} bytes`)
  assert(bytes > 10_000 && bytes <= MAX_PAGE_BYTES)
})

scenario('a notification goes after six seconds, and does not take the next one with it', async () => {
  const own = await openTab()
  const { clock } = own.page
  const notification = own.page.locator('.toasts p')
  const copy = () => own.button('Copy').dispatchEvent('click')
  try {
    await clock.install({ time: 0 })
    await own.open(cluster.url, '')
    await own.button('Connect').click()
    // With this clipboard, the notification is there when the click has ended.
    await own.page.evaluate(() => {
      navigator.clipboard.writeText = async () => {}
    })
    // Each response would render the page again.
    await own.page.route('**/api/**', () => {})
    await clock.pauseAt(3_600_000)
    await copy()
    assert(await notification.isVisible())
    await clock.runFor(5000)
    await copy()
    // A busy browser has no frame between the second notification and the end of the first.
    await clock.fastForward(2000)
    assert.equal(await notification.count(), 1)
    await clock.runFor(4000)
    assert.equal(await notification.count(), 0)
  } finally {
    await own.close()
  }
})

anyKafka({ tab, shop, ...cluster })
recordScenarios({ tab, shop, ...cluster })
formatScenarios({ tab, shop, ...cluster })
seenScenarios({ tab, second, shop, ...cluster })
formScenarios({ tab, second, ...cluster })
typedScenarios({ tab, shop, ...cluster })
momentScenarios({ tab, second, shop, ...cluster })
uncommittedScenarios({ tab, shop, ...cluster })
scenario('the second tab has no faults', () => second.close().then(second.assertNoFaults))

scenario('schemas: an Avro record is decoded, and two versions stand side by side', async () => {
  await open('topic', { name: 'customers' })
  await sees('{"id":42,"email":"ada@example.com","tier":"gold"}', rows('Records'))
  await rows('Records').click()
  await button('Hex').click()
  await sees('00 00 00 00 02 54 1e 61')
  await open('schemas')
  await page.getByRole('link', { name: 'customers-value' }).click()
  await sees('"name": "tier"', page.locator('ins'))
  assert.equal(await page.locator('del').count(), 0)
  tab.assertNoFaults()
})

scenario('groups: a rebalance is shown with its reason', async () => {
  await shop.consume('shipping', 'shipping-1')
  await open('group', { id: 'shipping' })
  await shop.consume('shipping', 'shipping-2')
  await sees(/shipping-2/, page.locator('.timeline .rebalance'))
  await sees('orders', rows('Members').filter({ hasText: 'shipping-2' }))
  tab.assertNoFaults()
})

scenario('findings: a consumer of a misspelt topic is on the first page', async () => {
  await shop.consume('typo', 'typo-1', 'order')
  await open('')
  await sees('What to change', page.getByRole('article').filter({ hasText: 'typo' }))
  await page
    .getByRole('navigation')
    .getByRole('img', { name: /^\d+ finding/ })
    .waitFor()
  tab.assertNoFaults()
})

scenario(
  'plots: a page that has just been opened shows the last minutes, with the value under the pointer',
  async () => {
    await open('topic', { name: 'orders', tab: 'partitions' })
    await page.reload()
    const plot = page.locator('.plot')
    await plot.locator('polyline').first().waitFor({ state: 'attached' })
    const firstX = async () => Number.parseFloat(await plot.locator('polyline').first().getAttribute('points'))
    // The past comes with a request of its own. The page's own samples would need 6 seconds to reach that far.
    await eventually('the line begins before the page was loaded', async () => (await firstX()) < 90, 5500)
    await plot.locator('svg').hover()
    await sees(/^at \d\d:\d\d:\d\d$/, plot)
    tab.assertNoFaults()
  },
)

scenario(
  'clients: a topic names its producers and consumers, and a consumer that has joined has no errors',
  async () => {
    await shop.consume('auditing', 'auditing-1')
    await open('topic', { name: 'orders', tab: 'clients' })
    await sees('checkout', rows('Producers'))
    const consumer = rows('Consumers').filter({ hasText: 'auditing-1' })
    assert.equal(await consumer.locator('td').last().textContent(), '0')
    assert.equal(await rows('Producers').filter({ hasText: 'auditing-1' }).count(), 0)
    tab.assertNoFaults()
  },
)

scenario('controls: a fault is a switch, and the client has its errors', async () => {
  await open('controls')
  const fails = page.getByRole('switch', { name: 'Writes fail' })
  await fails.click()
  await sees('Produce: NOT_ENOUGH_REPLICAS', rows('Faults'))
  await sees('A fault is on: Produce: NOT_ENOUGH_REPLICAS.', page.locator('.state-line'))
  const producer = await shop.producerOf('unlucky', { retry: { retries: 0 } })
  await assert.rejects(producer.send({ topic: 'orders', messages: [{ value: 'lost' }] }))
  await fails.click()
  await tab.isTold('The fault is removed.')
  await open('clients')
  await page.getByRole('link', { name: 'unlucky' }).click()
  await sees('NOT_ENOUGH_REPLICAS', rows('Last errors').filter({ hasText: 'orders' }))
  tab.assertNoFaults()
})

scenario('bad input: markup in every text of a user stays text', async () => {
  await shop.producer.send({
    topic: 'oddities',
    messages: [{ key: MARKUP, value: MARKUP, headers: { [MARKUP]: MARKUP } }],
  })
  await shop.consume(MARKUP, MARKUP, 'oddities')
  await shop.pay(MARKUP, MARKUP)
  await register(cluster.registryUrl, MARKUP, JSON.stringify({ type: 'record', name: 'A', doc: MARKUP, fields: [] }))
  const resource = { resourceType: 'GROUP', patternType: 'LITERAL', resourceName: MARKUP }
  await post('acls', { ...resource, principal: `User:${MARKUP}`, permission: 'ALLOW', operation: 'READ', host: '*' })
  await post('quotas', { clientId: MARKUP, key: 'producer_byte_rate', value: 1e9 })
  await post('users', { name: MARKUP, password: 'secret' })
  const isText = async (within) => {
    await sees(MARKUP, within)
    assert.equal(await page.locator('main img, marquee').count(), 0)
  }
  for (const list of ['groups', 'clients', 'schemas']) {
    await open(list)
    await page.getByRole('link', { name: MARKUP }).click()
    await isText(page.locator('h1'))
    await page.locator('tbody tr').first().waitFor()
    await isText()
  }
  await open('transactions')
  await isText()
  await open('access')
  for (const table of ['ACLs', 'Users', 'Quotas']) await isText(rows(table))
  await open('topic', { name: 'oddities', text: MARKUP, record: '0:0' })
  for (const part of [rows('Records'), rows('Headers'), page.locator('pre')]) await isText(part)
  const [saved] = await Promise.all([page.waitForEvent('download'), button('Download').click()])
  assert.equal(saved.suggestedFilename(), 'oddities.jsonl')
  assert.equal(JSON.parse(readFileSync(await saved.path(), 'utf8')).value, MARKUP)
  tab.assertNoFaults()
})

scenario('bad input: 10 MB, binary data, broken JSON and an unknown schema are shown as what they are', async () => {
  const values = ['x'.repeat(10_000_000), Buffer.from([0xff, 0xfe, 1]), '{"a":', Buffer.from([0, 0, 0, 9, 9, 1]), null]
  await shop.producer.send({ topic: 'oddities', messages: values.map((value, at) => ({ key: `odd-${at}`, value })) })
  const notes = ['Only the beginning of 10.0 MB', 'ff fe 01', 'Not valid JSON', /Not decoded: .*2313/, 'null']
  await open('topic', { name: 'oddities' })
  for (const [at, note] of notes.entries()) {
    await rows('Records')
      .filter({ hasText: `odd-${at}` })
      .getByRole('link')
      .click()
    await sees(note, page.getByRole('dialog'))
    await page.keyboard.press('Escape')
  }
  tab.assertNoFaults()
})

scenario('bad input: a long search shows progress, can be stopped, and says that it ended early', async () => {
  // Imitates a search through millions of records: each request returns no match, and the third request never ends.
  let requests = 0
  await page.route('**/search', async (route) => {
    if (++requests === 3) return
    const postData = JSON.stringify({ ...route.request().postDataJSON(), text: undefined, limit: 1 })
    await route.fulfill({ json: { ...(await (await route.fetch({ postData })).json()), records: [] } })
  })
  await open('topic', { name: 'orders', text: 'nowhere' })
  await page.getByRole('progressbar').waitFor()
  await sees(/0 records in 2 of \d+ offsets…/)
  await button('Stop').click()
  await sees(/Ended early: 0 records in 2 of \d+ offsets/)
  await page.unrouteAll()
  await button('Continue').click()
  await sees('No record matches.')
  tab.assertNoFaults()
})

scenario('axe-core finds nothing serious, and nothing is wider than a phone', async () => {
  const found = []
  const examine = async (name) => {
    const light = await tab.violations()
    await page.emulateMedia({ colorScheme: 'dark' })
    await page.setViewportSize(PHONE)
    const dark = await tab.violations(['color-contrast'])
    const isWide = await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)
    await page.emulateMedia({ colorScheme: 'light' })
    await page.setViewportSize(DESKTOP)
    found.push(...[...light, ...dark, ...(isWide ? ['too wide'] : [])].map((text) => `${name}: ${text}`))
  }
  for (const [name, path, query] of PAGES) {
    // The topic page and the broker page are filtered down to a few rows. The accessibility check then runs much
    // faster, but still covers the same markup.
    await open(path, path === 'topic' || path === 'broker' ? { ...query, key: 'order-42', q: 'cleanup' } : query)
    await examine(name)
  }
  await button('Add fault').click()
  await examine('dialog')
  await page.keyboard.press('Escape')
  assert.deepEqual(found, [])
  tab.assertNoFaults()
})

scenario('cluster: a follower is stopped, the ISR shrinks, acks=all fails, and both recover', async () => {
  await shop.close()
  await post('topics', { name: 'ledger', partitions: 1, replicationFactor: 3, configs: { 'min.insync.replicas': 3 } })
  await open('topic', { name: 'ledger', tab: 'partitions' })
  const follower = Number.parseInt(await page.locator('.replicas .follower').first().textContent(), 10)
  const produce = async () => {
    await button('Produce').click()
    await page.locator('dialog [name=valueFormat]').waitFor()
    await page.locator('form button[type=submit]').click()
  }
  await tab.killNode(follower)
  await sees(`${follower} out of sync`, rows('Partitions'))
  await sees('Below min. ISR')
  await produce()
  await sees('NOT_ENOUGH_REPLICAS', page.getByRole('dialog'))
  await button('Cancel').click()
  await button(`Start node ${follower}`).click()
  await sees('In sync', rows('Partitions'))
  await produce()
  await tab.isTold('Written to ledger, partition 0, offset 0.')
  tab.assertNoFaults()
})

realClients(tab)
flow(tab)
sizes(tab)
usualSize(tab)
replication(tab)
chaos(tab)
outage({ tab, ...cluster })

scenario('a broker that goes away is said, and the page recovers', async () => {
  assert.deepEqual(
    await cluster.stop(),
    [0, null],
    `the cluster stops cleanly after the failures of the other scenarios:\n${cluster.log().slice(-2000)}`,
  )
  const start = (port) => startProgram('start', '--port', port, '--console', '0', '--topic', `after-${port}:1`)
  const broker = await start('0')
  const own = await startProgram('console', '--bootstrap-server', broker.bootstrap, '--port', '0', '--read-only')
  await tab.open(own.url, 'topics')
  await sees('Read-only')
  assert.equal(await button('Create topic').count(), 0)
  await broker.stop()
  await sees(/No connection\..*This is the state of/)
  await sees('after-0', rows('Topics'))
  const port = broker.bootstrap.split(':').at(-1)
  await start(port)
  await sees(`after-${port}`, rows('Topics'))
  await eventually('the notice is gone', async () => (await page.getByRole('alert').count()) === 0)
  await own.stop()
  await sees('The console does not answer')
  tab.assertNoFaults()
})

await run('console', { ownNodes: true, deadlineMs: DEADLINE_MS })
