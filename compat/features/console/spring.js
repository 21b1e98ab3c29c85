import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { run, scenario } from '../../lib/runner.js'
import { DEADLINE_MS, openTab } from './browser.js'
import { consumed, startProgram } from './program.js'

const KEYS = ['ada', 'bob', 'cyd', 'dan', 'eve', 'fay']
const JARS = '../chaos/services/spring/target/jars/*'

const topics = ['--topic', 'orders:6', '--topic', 'failures:1']
const [{ url, bootstrap }, tab] = await Promise.all([
  startProgram('start', '--port', '0', '--console', '0', ...topics),
  openTab(),
])

scenario('dead letters of Spring Kafka return to their topic and partition, with their keys and values', async () => {
  const input = KEYS.map((key) => `${key}=order of ${key}`).join('\n')
  execFileSync('kcat', ['-q', '-b', bootstrap, '-P', '-t', 'orders', '-K', '='], { input })
  const listener = ['DeadLetters.java', bootstrap, 'orders', 'failures', String(KEYS.length)]
  execFileSync('java', ['-XX:TieredStopAtLevel=1', '-cp', JARS, ...listener], { timeout: DEADLINE_MS })
  await tab.open(url, 'topic', { name: 'failures' })
  await tab.page.getByLabel('Select all').check()
  await tab.button('Replay 6 selected').click()
  await tab.sees('The records with a key go to partition')
  assert.equal(await tab.page.getByRole('dialog').getByRole('alert').count(), 0)
  await tab.confirm()
  await tab.isTold('Written to orders: 6 records.')
  const copies = Map.groupBy(consumed(bootstrap, 'orders'), ({ partition, key, value }) =>
    [partition, key, value].join(),
  )
  assert.deepEqual(
    Array.from(copies.values(), ({ length }) => length),
    Array(KEYS.length).fill(2),
  )
  tab.assertNoFaults()
})

await run('console with Spring Kafka', { ownNodes: true, deadlineMs: DEADLINE_MS })
