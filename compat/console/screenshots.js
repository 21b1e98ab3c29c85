// Saves each page as FOLDER/NAME-light.png, -dark.png and -phone.png, and again with one and with two
// of the three nodes killed. Further arguments choose pages by name.
// docs/console.png is the upper part of overview-light.png.
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { DESKTOP, openTab, PHONE } from './browser.js'
import { PAGES } from './pages.js'
import { startCluster } from './program.js'
import { ORDERS, order, Shop } from './shop.js'

/** Time to wait until the brokers have enough samples to fill the plots. */
const PLOT_MS = 52_000
/** Time to wait until a page has loaded its data twice, which rates need. */
const SETTLE_MS = 2000
const FAILOVER_MS = 10_000
const LOOKS = { light: ['light', DESKTOP], dark: ['dark', DESKTOP], phone: ['light', PHONE] }

const [folder, ...names] = process.argv.slice(2)
const [cluster, tab] = await Promise.all([startCluster(), openTab()])
const shop = await Shop.open(cluster)
await shop.commit('reports', 100)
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
async function savePages(suffix) {
  for (const [name, path, query] of PAGES.filter(([name]) => names.length === 0 || names.includes(name))) {
    await tab.open(cluster.url, path, query)
    await sleep(SETTLE_MS)
    for (const [look, [colorScheme, viewport]] of Object.entries(LOOKS)) {
      await page.emulateMedia({ colorScheme })
      await page.setViewportSize(viewport)
      await page.screenshot({ path: join(folder, `${name}${suffix}-${look}.png`), fullPage: look === 'phone' })
    }
  }
}

await sleep(PLOT_MS)
await savePages('')
clearInterval(writer)
for (const [id, suffix] of [
  [1, '-one-down'],
  [2, '-two-down'],
]) {
  await fetch(`${cluster.url}/api/controls/nodes/${id}/kill`, { method: 'POST' })
  await sleep(FAILOVER_MS)
  await savePages(suffix)
}
tab.assertNoFaults()
await tab.close()
process.exit()
