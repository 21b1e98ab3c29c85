import assert from 'node:assert/strict'
import { eventually, scenario } from '../../lib/runner.js'
import { DESKTOP } from './browser.js'
import { startProgram } from './program.js'

/** Declares the test of the tab "Partitions" on a cluster with a controller of its own. */
export function replication(tab) {
  const { page, button, rows, sees } = tab
  const check = async ({ url }) => {
    const api = async (path, body) => {
      const response = await fetch(`${url}/api/${path}`, body && { method: 'POST', body: JSON.stringify(body) })
      assert.equal(response.status, 200, path)
      return response.json()
    }
    const produce = async (count) => {
      for (let n = 0; n < count; n++) await api('topics/ledger/records', { record: { partition: 1, value: 'x' } })
    }
    const sampled = (what, isWanted) =>
      eventually(`the brokers have sampled ${what}`, async () =>
        (await api('topics/ledger/past?partition=1')).some(isWanted),
      )
    const { leader, replicas } = (await api('topics/ledger')).partitions[1]
    const [follower, stalled] = replicas
      .map(({ nodeId }) => nodeId)
      .filter((id) => id !== leader)
      .sort()
    const chart = page.getByRole('article', { name: 'ledger-1' })
    const rolesOf = (id) =>
      chart
        .locator('.roles')
        .nth(id - 1)
        .locator('div')
        .evaluateAll((bars) => bars.map((bar) => bar.className).join(' '))
    const shows = (id, roles) =>
      eventually(`broker ${id} is shown as ${roles}`, async () => roles.test(await rolesOf(id)))

    await produce(3)
    await sampled('the first records', ({ highWatermark }) => highWatermark === 3)
    await tab.open(url, 'cluster')
    assert.equal(
      await page.getByRole('button', { name: /^Stall broker/ }).count(),
      3,
      'the controller has no such button',
    )
    await button(`Stall broker ${stalled}`).click()
    await sees(`Broker ${stalled} is stalled.`, page.locator('.state-line'))
    await produce(4)
    await sampled('the smaller ISR', ({ isr }) => isr.length === 2)

    // All of that has happened before the tab is opened.
    await tab.open(url, 'topic', { name: 'ledger', tab: 'partitions' })
    await page.getByRole('combobox', { name: 'Partition' }).selectOption('1')
    await shows(stalled, /synced behind$/)
    await shows(leader, /leader$/)
    await tab.killNode(leader)
    await shows(follower, /synced leader$/)
    await shows(leader, /leader down$/)
    await sees('writes with acks=all fail with NOT_ENOUGH_REPLICAS')
    await button(`Release broker ${stalled}`).click()
    await shows(stalled, /synced behind synced$/)
    await produce(2)
    await sees('9', chart.locator('.scale'))
    await chart.getByText('Changes of leader and ISR').click()
    const last = await rows('Changes of ledger-1').last().locator('td').allTextContents()
    assert.deepEqual(last.slice(1, 3), [`${follower}`, `${follower}, ${stalled}`])
    assert.equal(last[2 + leader], 'down')
    await tab.checkLooks('replication')
    tab.assertNoFaults()
  }
  scenario(
    'replication: a follower is stalled and released, the leader dies, and the time line shows all of it',
    async () => {
      const cluster = await startProgram(
        ...['start', '--brokers', '3', '--controllers', '1', '--port', '0', '--console', '0', '--controls', '0'],
        ...['--topic', 'ledger:2:3', '-c', 'min.insync.replicas=2', '-c', 'replica.lag.time.max.ms=3000'],
      )
      try {
        await check(cluster)
      } finally {
        await page.setViewportSize(DESKTOP)
        await page.goto('about:blank')
        await cluster.stop()
      }
    },
  )
}
