// Scenarios for long names, a large record, a group that is behind, and a small screen.
import assert from 'node:assert/strict'
import { scenario } from '../../lib/runner.js'
import { DESKTOP, PHONE } from './browser.js'
import { startProgram } from './program.js'
import { Shop } from './shop.js'

const TOPIC = 'acme.payments.card-payment-authorized.v1'
const GROUP = 'acme-billing-invoice-generation-handlers'

/** Declares the scenarios. They share a broker of their own. */
export function sizes(tab) {
  const { page, button, rows, sees } = tab
  let broker

  async function open(path, query) {
    if (broker === undefined) {
      broker = await startProgram('start', '--port', '0', '--console', '0', '--topic', TOPIC)
      const shop = await Shop.open(broker)
      const items = Array.from({ length: 3400 }, (_, id) => ({ id, name: 'a spool of thread', note: 'for the stairs' }))
      const values = [{ header: { version: 2 } }, { items }].map((value) => JSON.stringify(value))
      const timestamp = String(Date.now() - 3 * 3_600_000)
      await shop.producer.send({ topic: TOPIC, messages: values.map((value) => ({ value, timestamp })) })
      await shop.admin.setOffsets({ groupId: GROUP, topic: TOPIC, partitions: [{ partition: 0, offset: '0' }] })
      await shop.close()
    }
    await tab.open(broker.url, path, query)
  }

  async function checkLooks(name) {
    await tab.checkLooks(name)
    await page.setViewportSize(DESKTOP)
    tab.assertNoFaults()
  }

  scenario('sizes: Flow shows names of 40 characters whole', async () => {
    await open('flow')
    const names = page.locator('.flow text.name')
    for (const name of [TOPIC, GROUP]) await names.getByText(name, { exact: true }).waitFor()
    await checkLooks('long-names')
  })

  scenario('sizes: the Overview says how far a group is behind', async () => {
    await open('')
    await sees(`Group ${GROUP} is 3 h behind, with a lag of 2 records.`)
    await checkLooks('behind')
  })

  scenario('sizes: the beginning of a record of 200 kB is indented, and its editor grows', async () => {
    await open('topic', { name: TOPIC, record: '0:1' })
    await sees('Only the beginning of')
    const value = page.getByRole('region', { name: 'Value' }).locator('pre')
    assert.match(await value.textContent(), /^\{\n {2}"items": \[\n {4}\{\n {6}"id": 0,\n/)
    // axe-core needs half a minute for so many lines.
    await tab.screenshot('large-record')
    await button('Edit and produce').click()
    assert.equal(await page.locator('dialog [name=value]').getAttribute('rows'), '24')
    await button('Cancel').click()
  })

  scenario("sizes: a phone's first screen has records, and a button opens the filters", async () => {
    await page.setViewportSize(PHONE)
    await open('topic', { name: TOPIC })
    const { y, height } = await rows('Records').first().boundingBox()
    assert(y + height < PHONE.height, `the first record ends at ${y + height}`)
    await checkLooks('first-screen')
    await page.setViewportSize(PHONE)
    await button('Filters').click()
    await page.getByLabel('Where', { exact: true }).fill('header.version = 2')
    await page.keyboard.press('Enter')
    await sees('For a field of its value, write value.header.version.')
    await page.getByLabel('Where', { exact: true }).fill('value.header.version = 2')
    await page.keyboard.press('Enter')
    await sees('1 record; searched all 2 offsets')
    await page.setViewportSize(DESKTOP)
    await page.goto('about:blank')
    await broker.stop()
  })
}
