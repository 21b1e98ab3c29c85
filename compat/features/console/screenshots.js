// Saves screenshots of the web console's pages and dialogs, each in light mode, in dark mode and at the size of a
// phone. Run it as `node screenshots.js FOLDER [NAME...]`. If names are given, only those pages and dialogs are saved.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { DESKTOP, openTab, PHONE } from './browser.js'
import { PAGES } from './pages.js'
import { startCluster } from './program.js'
import { ORDERS, order, Shop } from './shop.js'

/** Time to wait until the brokers have enough samples to fill the plots. */
const PLOT_MS = 52_000
/** Time to wait until a page has loaded its data twice. A page needs two samples to compute rates. */
const SETTLE_MS = 2000
const FAILOVER_MS = 10_000
const LOOKS = { light: ['light', DESKTOP], dark: ['dark', DESKTOP], phone: ['light', PHONE] }
const LONG_NAME = 'com.example.warehouse.fulfilment.shipment_status_changed.europe_central.v2.retry.dead_letters'
/** The views to take screenshots of: the pages that the scenarios visit, and some further pages and tabs. */
const VIEWS = [
  ...PAGES,
  ['topic-groups', 'topic', { name: 'orders', tab: 'groups' }],
  ['topic-clients', 'topic', { name: 'orders', tab: 'clients' }],
  ['long-name', 'topic', { name: LONG_NAME }],
  ['chaos', 'chaos'],
]
/**
 * Each entry describes a dialog: its name, the path and query of its page, and the label of the button that opens the
 * dialog.
 */
const DIALOGS = [
  ['connect', '', {}, 'Connect'],
  ['reset', 'group', { id: 'reports' }, 'Reset offsets'],
  ['produce', 'topic', { name: 'customers' }, 'Produce'],
  ['replay', 'topic', { name: 'customers', record: '0:0' }, 'Replay'],
]

const [folder, ...args] = process.argv.slice(2)
const names = args.filter((arg) => arg !== '--skip-one-down')
const [cluster, tab] = await Promise.all([startCluster(), openTab()])
const shop = await Shop.open(cluster)
await shop.admin.createTopics({ topics: [{ topic: LONG_NAME, numPartitions: 1, replicationFactor: 3 }] })
await shop.commit('reports', 100)
await shop.commit(LONG_NAME, 500)
await shop.consume('billing', 'billing-1')
await shop.consume('billing', 'billing-2')
await (await shop.pay('payments-1', '{"order":41,"amount":46.79}')).abort()
await shop.pay('payments-2', '{"order":42,"amount":125.98}')
const acl = {
  resourceType: 2,
  resourceName: 'orders',
  resourcePatternType: 4,
  host: '*',
  operation: 3,
  permissionType: 3,
}
await shop.admin.createAcls({ acl: [{ ...acl, principal: 'User:billing' }] })
await shop.consume('shipping', 'shipping-1', 'order')

let next = ORDERS
const writer = setInterval(() => {
  const length = Math.round(60 + 30 * Math.sin(Date.now() / 5000))
  void shop.producer.send({ topic: 'orders', messages: Array.from({ length }, () => order(next++)) })
}, 500)

const { page } = tab
async function saveView([name, path, query, button], suffix) {
  await tab.open(cluster.url, path, query)
  if (button) await tab.button(button).click()
  await sleep(SETTLE_MS)
  for (const [look, [colorScheme, viewport]] of Object.entries(LOOKS)) {
    await page.emulateMedia({ colorScheme })
    await page.setViewportSize(viewport)
    const fullPage = (await page.getByRole('dialog').count()) === 0
    const clip = { x: 0, y: 0, width: viewport.width, height: 2 * viewport.height }
    await page.screenshot({ path: join(folder, `${name}${suffix}-${look}.png`), fullPage, clip })
  }
  await page.setViewportSize(DESKTOP)
  if (button) await page.keyboard.press('Escape')
}

/** Saves the chosen views. A view that fails is reported, and the remaining views are still saved. */
async function saveViews(views, suffix = '') {
  for (const view of views.filter(([name]) => names.length === 0 || names.includes(name)))
    await saveView(view, suffix).catch((error) => {
      console.error(`${view[0]}${suffix}: ${error.message}`)
      process.exitCode = 1
    })
}

await Promise.all([saveViews(DIALOGS), sleep(PLOT_MS)])
await saveViews(VIEWS)
clearInterval(writer)
// Takes screenshots with one node killed, and then with two nodes killed. The flag --skip-one-down skips the first set
// of screenshots.
for (const [id, suffix] of [
  [1, '-one-down'],
  [2, '-two-down'],
]) {
  await fetch(`${cluster.url}/api/controls/nodes/${id}/kill`, { method: 'POST' })
  await sleep(FAILOVER_MS)
  if (id === 2 || !args.includes('--skip-one-down')) await saveViews(VIEWS, suffix)
}
tab.assertNoFaults()
await tab.close()
process.exit()
