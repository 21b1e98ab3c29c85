import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import kafkajs from 'kafkajs'
import { scenario } from '../../lib/runner.js'
import { DESKTOP } from './browser.js'
import { startProgram } from './program.js'

const SEND_MS = 50

/**
 * Produces with acks=1 until `signal` is aborted, so that the chaos run has lost records to report. With acks=1,
 * acknowledged records are lost when the partition's leader is cut off from the other nodes.
 */
async function produceCarelessly(bootstrap, signal) {
  const kafka = new kafkajs.Kafka({
    clientId: 'shop',
    brokers: bootstrap.split(','),
    logLevel: kafkajs.logLevel.NOTHING,
  })
  const producer = kafka.producer({ retry: { retries: 30, maxRetryTime: 300 } })
  await producer.connect()
  for (let id = 0; !signal.aborted; id++) {
    await producer.send({ topic: 'orders', acks: 1, messages: [{ key: `order-${id}`, value: '{}' }] })
    await sleep(SEND_MS)
  }
  await producer.disconnect()
}

/** Declares the test of the console's "Chaos" page. */
export function chaos(tab) {
  const { page, rows, sees } = tab
  const check = async (cluster) => {
    await tab.open(cluster.url, 'chaos')
    await sees('This cluster has had no chaos run.')
    const body = JSON.stringify({ seed: 1, duration: '12s', patience: '15s' })
    assert.equal((await fetch(`${cluster.controlsUrl}/chaos`, { method: 'POST', body })).status, 200)
    const end = new AbortController()
    const producing = produceCarelessly(cluster.bootstrap, end.signal)
    await sees('The run has not been judged yet.')
    const { verdicts, failures } = await (await fetch(`${cluster.controlsUrl}/verdict`)).json()
    end.abort()
    await producing

    await sees('Pass acks: -1 to send()', rows('Verdicts'))
    assert.equal(await rows('Failures').count(), failures.length)
    const lost = verdicts.filter(({ kind }) => kind === 'lost').flatMap(({ records }) => records)
    const { partition } = lost[0]
    const chart = page.getByRole('article', { name: `orders-${partition}` })
    await sees(new RegExp(`^${lost.filter((one) => one.partition === partition).length} records? lost$`), chart)
    await chart.getByText('Changes of leader and ISR').click()
    const leaders = await rows(`Changes of orders-${partition}`).locator('td:nth-child(2)').allTextContents()
    assert(new Set(leaders.filter((leader) => leader !== 'none')).size > 1, `the leaders are ${leaders}`)
    await tab.checkLooks('chaos')
    tab.assertNoFaults()
  }
  scenario(
    'chaos: the time line shows the leaders and the lost records of a run, and axe-core finds nothing serious',
    async () => {
      const flags = ['--brokers', '3', '--port', '0', '--console', '0', '--controls', '0', '--topic', 'orders:2']
      const cluster = await startProgram('start', ...flags)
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
