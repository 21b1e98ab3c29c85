// Scenarios for the page Flow, traces, unconsumed records, and the overview of a group without a commit.
import assert from 'node:assert/strict'
import { eventually, scenario } from '../../lib/runner.js'
import { DESKTOP } from './browser.js'
import { startProgram } from './program.js'
import { startServices } from './services.js'
import { MARKUP, ORDERS, order, Shop } from './shop.js'

/** Declares the scenarios. They share a broker of their own, so that they know every box of the picture. */
export function flow(tab) {
  const { page, button, rows, sees } = tab
  const picture = page.getByRole('group', { name: 'Clients, topics and groups' })
  const journal = page.getByRole('list', { name: 'Events, the newest first' })
  const trace = page.getByRole('list', { name: /^Trace/ })
  const box = (name) => picture.getByRole('link', { name })
  const step = (topic) => trace.locator('> li').filter({ hasText: `${topic}-` })
  let broker
  let shop

  async function open(path, query) {
    if (broker === undefined) {
      broker = await startProgram('start', '--port', '0', '--console', '0')
      shop = await Shop.open(broker)
      await startServices(shop, (key) => key === 'order-14')
      await eventually('the services have processed all orders', async () => {
        const { groups } = await (await fetch(`${broker.url}/api/groups`)).json()
        const shipped = await shop.admin.fetchTopicOffsets('shipments')
        const total = shipped.reduce((sum, { high }) => sum + Number(high), 0)
        return total === ORDERS - 1 && groups.every(({ lag }) => lag === 0)
      })
      await shop.commit('reports', 0)
    }
    await tab.open(broker.url, path, query)
  }

  /** Waits for the end of a trace. On a busy machine its first search may run out of time. */
  async function searched() {
    await sees(/^\d+ records? in /)
    for (const longer of await page.getByRole('button', { name: /^Search for up to/ }).all()) await longer.click()
  }

  async function checkLooks(name) {
    await tab.checkLooks(name)
    await page.setViewportSize(DESKTOP)
  }

  scenario('flow: the picture follows the records, has rates and lag, and stands still under traffic', async () => {
    // In this window the chain fits one row.
    await page.setViewportSize({ ...DESKTOP, width: 1680 })
    await open('flow')
    const chain = ['client checkout', 'topic orders,', /^group billing/, 'topic orders.retry', /^group retries/, 'dlq']
    await sees('lag 600', picture)
    await eventually('the boxes stand in the order of the flow', async () => {
      const lefts = await Promise.all(chain.map(async (name) => (await box(name).boundingBox()).x))
      return lefts.every((left, at) => at === 0 || left > lefts[at - 1])
    })
    await sees('shipping-app wrote', journal)
    const places = () => picture.locator('.box').evaluateAll((all) => all.map((one) => one.getAttribute('transform')))
    await page.waitForResponse('**/api/flow')
    const before = await places()
    await shop.producer.send({ topic: 'orders', messages: [order(1000), order(1001), order(1002)] })
    await sees('lag 603', picture)
    await sees(/^(?!0\/s)[\d.]+\/s$/, picture)
    assert.deepEqual(await places(), before)
    await checkLooks('flow')
    tab.assertNoFaults()
  })

  scenario('flow: the keyboard filters, opens a box, and gets the arrows as a table', async () => {
    await open('flow')
    await page.keyboard.press('/')
    await page.keyboard.type('retries')
    await sees('2 topics, 1 group')
    await sees('retry-app wrote 1 record to orders.dlq-0, offset 0', journal)
    for (const key of ['Tab', 'Space']) await page.keyboard.press(key)
    await sees('lag 0', rows('Writers and readers').filter({ hasText: 'read by group' }))
    assert.deepEqual(await tab.violations(), [])
    await page.keyboard.press('Space')
    await picture.waitFor()
    await page.keyboard.press('Tab')
    await picture.locator('.faded').getByRole('link', { name: 'topic orders.dlq' }).waitFor()
    for (const key of ['Tab', 'Enter']) await page.keyboard.press(key)
    await page.getByRole('heading', { name: 'retries' }).waitFor()
    tab.assertNoFaults()
  })

  scenario('flow: a record has its trace, and one search finds a key or a header in all topics', async () => {
    await open('topic', { name: 'orders.dlq', record: '0:0' })
    await searched()
    await sees('from checkout', step('orders'))
    await sees('billing: committed', step('orders'))
    await sees('reports: waiting', step('orders'))
    await sees('from retry-app', trace.locator('[aria-current]'))
    await checkLooks('trace-drawer')
    await page.getByRole('link', { name: 'Trace header trace-id' }).click()
    await page.getByLabel('Header name').waitFor()
    await searched()
    await sees('3 records in')
    assert.deepEqual(await step('orders.retry').locator('li').allTextContents(), ['retries: committed'])
    await page.getByLabel('By').selectOption('key')
    await page.getByLabel('Key is').fill('order-15')
    await page.keyboard.press('Enter')
    await page.waitForURL(/order-15/)
    await searched()
    await sees('from shipping-app', step('shipments'))
    tab.assertNoFaults()
  })

  scenario('flow: a group lists the records after its commits', async () => {
    await open('group', { id: 'reports' })
    const ends = await shop.admin.fetchTopicOffsets('orders')
    const partitions = ends.map(({ partition, high }) => ({ partition, offset: String(high - partition) }))
    await shop.admin.setOffsets({ groupId: 'reports', topic: 'orders', partitions })
    await page.reload()
    await page.getByRole('link', { name: 'Unconsumed' }).click()
    await sees('3 records, after the commits of')
    const listed = await rows('Unconsumed records').locator('.partition').allTextContents()
    assert.deepEqual(listed.sort(), ['1', '2', '2'])
    await rows('Unconsumed records').first().click()
    await sees('reports: waiting', trace)
    await page.keyboard.press('Escape')
    await open('group', { id: 'retries', tab: 'unconsumed' })
    await sees('The group has consumed all records of orders.retry.')
    tab.assertNoFaults()
  })

  scenario('flow: the overview names a group without a commit, sums the others, and lists a refusal', async () => {
    await open('')
    await shop.consume('late', 'late-app', 'orders', { fromBeginning: false, autoCommit: false })
    await assert.rejects(shop.producer.send({ topic: 'orders', messages: [{ value: Buffer.alloc(2_000_000) }] }))
    await sees('Group late has no commit for records of orders')
    await sees(/^\d+$/, page.locator('.plot', { hasText: 'Lag of the groups with all commits' }).locator('strong'))
    await sees('checkout got MESSAGE_TOO_LARGE', page.getByRole('list', { name: 'Recent refusals' }))
    assert.deepEqual(await tab.violations(), [])
    await page.getByRole('link', { name: 'All refusals' }).click()
    await sees('no commit', picture)
    await sees('checkout got MESSAGE_TOO_LARGE', journal)
    assert.equal(await journal.locator('li:not(.bad)').count(), 0)
    await open('group', { id: 'late', tab: 'unconsumed' })
    await sees('The group has no commit in partitions 0–2')
    tab.assertNoFaults()
  })

  scenario('flow: client ids, group ids, keys and values stay text', async () => {
    await open('flow', { q: '<img' })
    await shop.consume(MARKUP, MARKUP, 'oddities', { autoCommit: false })
    const producer = await shop.producerOf(MARKUP)
    await producer.send({ topic: 'oddities', messages: [{ key: MARKUP, value: MARKUP }] })
    const isText = async (text, within) => {
      await sees(text, within)
      assert.equal(await page.locator('main img, marquee').count(), 0)
    }
    await box(`client ${MARKUP}`).waitFor()
    await isText(`${MARKUP} wrote 1 record`, journal)
    await box(`group ${MARKUP}`).click()
    await page.getByRole('link', { name: 'Unconsumed' }).click()
    await isText(MARKUP, rows('Unconsumed records'))
    await open('trace', { key: MARKUP })
    for (const text of [`from ${MARKUP}`, `${MARKUP}: received`]) await isText(text, trace)
    await isText(MARKUP, trace.locator('code'))
    tab.assertNoFaults()
  })

  scenario('flow: a group that has fetched far ahead has the rate of its commits', async () => {
    await open('flow', { q: 'slow' })
    const fetched = Promise.withResolvers()
    const consumer = await shop.consume('slow', 'slow-app', 'orders', { autoCommit: false, eachBatch: fetched.resolve })
    await fetched.promise
    let loads = 0
    // Each load finds 14 more records committed, and counts as two seconds on a machine of any speed.
    await page.route('**/api/flow*', async (route) => {
      const load = ++loads
      await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: String(14 * load) }])
      await route.fulfill({ json: { ...(await (await route.fetch()).json()), atMs: 2000 * load } })
    })
    await page.reload()
    await sees('7/s', picture)
    await page.unrouteAll({ behavior: 'wait' })
    await consumer.disconnect()
    tab.assertNoFaults()
  })

  scenario('flow: a large picture opens at a size that can be read, and Fit shows all of it', async () => {
    await open('flow')
    await page.route('**/api/flow*', async (route) => {
      const flow = await (await route.fetch()).json()
      const topics = Array.from({ length: 30 }, (_, at) => ({ name: `lane-${at}`, partitions: 1, total: 1 }))
      const writes = topics.map(({ name }) => ({ clientId: 'router', topic: name, total: 1 }))
      await route.fulfill({ json: { ...flow, topics, writes, groups: [], reads: [] } })
    })
    await page.reload()
    const heightOfName = async () => (await picture.getByText('lane-0', { exact: true }).boundingBox()).height
    await eventually('the names can be read', async () => (await heightOfName()) >= 9)
    await button('Fit').click()
    await eventually('the picture fits the window', async () => (await picture.boundingBox()).height <= DESKTOP.height)
    await page.unrouteAll({ behavior: 'wait' })
    tab.assertNoFaults()
  })

  scenario('flow: of many topics the picture shows a part, says so, and finds the others', async () => {
    await open('flow')
    const topics = Array.from({ length: 100 }, (_, at) => ({ topic: `tenant-${at}` }))
    await shop.admin.createTopics({ topics, waitForLeaders: false })
    await sees('This is a part: 30 of 107 topics')
    await box('topic shipments').waitFor()
    await page.getByRole('searchbox').fill('tenant-99')
    await page.getByRole('link', { name: 'tenant-99' }).waitFor()
    await button('Without records and commits').click()
    await sees('topic tenant-99 was created', journal)
    await page.goto('about:blank')
    await shop.close()
    await broker.stop()
    tab.assertNoFaults()
  })
}
