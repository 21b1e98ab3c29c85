// Saves the README's picture: the page Flow beside six services. The page uses the font Inter if it is installed.
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { LAPTOP, openTab } from './browser.js'
import { PATIENCE_MS, startUsualSize } from './usual-size.js'

const PICTURE = fileURLToPath(new URL('../../../docs/flow.png', import.meta.url))
const ORDERS_PER_SECOND = 4
/** The rates are averages over this time. */
const RATES_MS = 12_000
const DRAW_MS = 500

const [{ broker, application }, tab] = await Promise.all([
  startUsualSize(),
  openTab({ viewport: LAPTOP, deviceScaleFactor: 1.5 }),
])
tab.page.setDefaultTimeout(PATIENCE_MS)
await application.withTraffic(ORDERS_PER_SECOND, async () => {
  await tab.open(broker.url, 'flow')
  // A busy machine makes the page load less often, so count its loads too.
  const loaded = () => tab.page.waitForResponse('**/api/flow')
  await loaded()
  await Promise.all([sleep(RATES_MS), loaded().then(loaded)])
  await tab.page.locator('.arrow.busy').first().waitFor()
  await tab.sees('The broker is up.')
  await sleep(DRAW_MS)
  await tab.page.screenshot({ path: PICTURE })
})
tab.assertNoFaults()
await tab.close()
process.exit()
