// In this scenario a cluster of three nodes first loses one node, then loses its quorum, and finally recovers.
import assert from 'node:assert/strict'
import { eventually, scenario } from '../../lib/runner.js'
import { PAGES } from './pages.js'

/** How long the console may take to show a change in the cluster's state. */
const SHOWN_WITHIN_MS = 10_000

/**
 * Registers a test that kills two of three nodes, and checks that the web console at `url` shows the outage and the
 * recovery.
 */
export function outage({ tab, url }) {
  const { page, button, rows, sees, greenMarks } = tab
  const stateLine = page.locator('.state-line')
  const shows = (text, within = stateLine) => within.getByText(text).first().waitFor({ timeout: SHOWN_WITHIN_MS })
  const fact = (name) => page.locator('.facts div', { hasText: name }).locator('dd')
  const control = async (path) => assert((await fetch(`${url}/api/controls/${path}`, { method: 'POST' })).ok)
  const everyPageShows = async (...texts) => {
    for (const [name, path, query] of PAGES) {
      await tab.open(url, path, query)
      for (const text of texts) await shows(text)
      assert.deepEqual(await greenMarks(), [], `green marks on the page ${name}`)
    }
  }

  scenario(
    'outage: a node is killed, then a second; every page says so, nothing is green, and all recovers',
    async ({ note }) => {
      const topic = { name: 'frozen', partitions: 3, replicationFactor: 3, configs: { 'min.insync.replicas': 2 } }
      assert((await fetch(`${url}/api/topics`, { method: 'POST', body: JSON.stringify(topic) })).ok)
      await tab.open(url, '')
      await sees('All 3 brokers are up.', stateLine)
      await eventually('the lag is known', async () =>
        /\d/.test(await page.locator('.plot strong').last().textContent()),
      )
      assert((await greenMarks()).includes('3 of 3'))
      const killed = async (id, text) => {
        const startMs = Date.now()
        await control(`nodes/${id}/kill`)
        await shows(text)
        note(`"${text}" after ${Date.now() - startMs} ms`)
      }

      await killed(1, 'Node 1 is down.')
      await shows('Broker 1 is down.', page.getByRole('article'))
      await sees(/Node 1 is down, which affects \d+ partitions/)
      await everyPageShows('Node 1 is down.')
      // A mark of the journal inherits its color. A real one is in view only if a group has just rebalanced.
      await page.evaluate(() => {
        const add = (parent, className) => parent.appendChild(Object.assign(document.createElement('p'), { className }))
        add(add(document.body, 'good'), 'status').textContent = 'inherited'
      })
      assert.deepEqual(await greenMarks(), [])
      await page.getByText('inherited', { exact: true }).evaluate((mark) => mark.parentElement.remove())

      await tab.open(url, '')
      await killed(2, 'There is no active controller.')
      await shows(/no quorum/, page.getByRole('article'))
      await shows('–', fact('Groups'))
      await shows('Some groups are missing.', page.locator('.plot'))
      assert.deepEqual(await page.locator('.plot strong').allTextContents(), ['–', '–'])
      assert.deepEqual(await tab.violations(), [])
      await tab.open(url, 'cluster')
      await shows('None', fact('Controller'))
      await shows(/^[1-9]/, fact('Offline partitions'))
      assert.deepEqual(await rows('Metadata quorum').allTextContents(), ['1Down', '2Down', '3Up'])
      assert.deepEqual(await tab.violations(), [])
      await tab.open(url, 'topic', { name: 'frozen', tab: 'partitions' })
      await sees('2 cannot leave the ISR. So writes with acks=all time out. They may be stored')
      await sees('2 (down)', rows('Partitions'))
      assert.equal(await page.getByText('NOT_ENOUGH_REPLICAS').count(), 0)
      await tab.open(url, 'transactions')
      await sees('The transactions of broker 2 are missing')
      assert.equal(await page.getByText('No transaction is open.').count(), 0)
      await everyPageShows('Nodes 1 and 2 are down.', 'There is no active controller.')

      await tab.open(url, 'cluster')
      // The rows of the page are older than the line at the top.
      const json = await (await fetch(`${url}/api/cluster`)).json()
      await page.route('**/api/cluster', (route) => route.fulfill({ json }))
      for (const id of [1, 2]) await button(`Start node ${id}`).click()
      await sees('All 3 brokers are up.', stateLine)
      await sees('Down', rows('Nodes'))
      assert.deepEqual(await greenMarks(), [])
      await page.unrouteAll()
      await sees(/^0$/, fact('Under-replicated'))
      await tab.open(url, '')
      await sees(/^\d+$/, fact('Groups'))
      await eventually('the brokers are green again', async () => (await greenMarks()).includes('3 of 3'))
      tab.assertNoFaults()
    },
  )
}
