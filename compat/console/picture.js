// Saves the README's picture: the page Flow while a shop is running. The page uses the font Inter if it is installed.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { openTab } from './browser.js'
import { startProgram } from './program.js'
import { startServices } from './services.js'
import { ORDERS, order, Shop } from './shop.js'

const PICTURE = fileURLToPath(new URL('../../docs/flow.png', import.meta.url))
const VIEWPORT = { width: 1440, height: 750 }
/** The rates are averages over this time. */
const RATES_MS = 12_000
const DRAW_MS = 500

const [broker, tab] = await Promise.all([
  startProgram('start', '--port', '0', '--console', '0'),
  openTab({ viewport: VIEWPORT, deviceScaleFactor: 1.5 }),
])
const shop = await Shop.open(broker)
await shop.admin.deleteTopics({ topics: ['customers', 'oddities'] })
await startServices(shop, (key) => key.endsWith('14') || key.endsWith('57'))
const reports = await shop.consume('reports', 'reports-job')
const mobile = await shop.producerOf('mobile-api')

let next = ORDERS
const write = (producer, length) =>
  producer.send({ topic: 'orders', messages: Array.from({ length }, () => order(next++)) })
const writers = [setInterval(write, 250, shop.producer, 24), setInterval(write, 250, mobile, 7)]
await tab.open(broker.url, 'flow', { kinds: 'changes' })
await shop.consume('audit', 'audit-app', 'orders', { fromBeginning: false })
await reports.disconnect()
await assert.rejects(mobile.send({ topic: 'orders', messages: [{ value: Buffer.alloc(2_000_000) }] }))
// A busy machine makes the page load less often, so count its loads too.
const loaded = () => tab.page.waitForResponse('**/api/flow')
await loaded()
await Promise.all([sleep(RATES_MS), loaded().then(loaded)])
await sleep(DRAW_MS)
await tab.page.screenshot({ path: PICTURE })
for (const writer of writers) clearInterval(writer)
tab.assertNoFaults()
await tab.close()
process.exit()
