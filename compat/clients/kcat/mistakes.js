// These scenarios run kcat with a wrong configuration, and check that the broker diagnoses the mistake. Each scenario
// starts its own broker, with a clock that the test controls.
import assert from 'node:assert/strict'
import { startBroker } from '../../../dist/index.mjs'
import { freePortRow } from '../../../test/ports.ts'
import { eventually, run, scenario } from '../../lib/runner.js'
import { startKcat } from './client.js'

/**
 * Runs kcat, and polls the broker until the broker has diagnosed at least one problem. Returns the broker's diagnoses,
 * which are called findings. `step` is called before each poll.
 */
async function findingsOf(options, { at, args, input }, step) {
  const broker = await startBroker(options)
  const { child } = startKcat(at ?? broker.bootstrapServers, args, { input })
  try {
    return await eventually('a finding', async () => {
      await step(broker)
      const findings = await broker.findings()
      return findings.length > 0 && findings
    })
  } finally {
    child.kill('SIGKILL')
    await broker.stop()
  }
}

const later = (broker) => broker.clock.advance('11s', { keepSessions: true })

scenario('a subscription to a topic that does not exist', async () => {
  const client = { args: ['-G', 'billing', 'paymnets'] }
  const [finding] = await findingsOf({ topics: { payments: {} } }, client, later)
  assert.deepEqual([finding.kind, finding.topic], ['missing-topic', 'paymnets'])
  assert.match(finding.evidence.at(-1), /Topic payments exists/)
})

scenario('a group that begins at the end', async () => {
  const options = { topics: { orders: { seed: ['a', 'b'] } } }
  const [{ summary }] = await findingsOf(options, { args: ['-G', 'billing', 'orders'] }, () => {})
  assert.equal(summary, 'Group billing began at the end of topic orders, and missed 2 records.')
})

scenario('a producer that is sent to a closed port', async () => {
  const port = await freePortRow(2)
  const [at, closed] = [`127.0.0.1:${port}`, `127.0.0.1:${port + 1}`]
  const config = { listeners: `PLAINTEXT://${at}`, 'advertised.listeners': `PLAINTEXT://${closed}` }
  const client = { at, args: ['-P', '-t', 'orders'], input: 'a\n' }
  const [{ kind, clientId }] = await findingsOf({ config, topics: { orders: {} } }, client, async (broker) => {
    if (broker.activity.requests({ api: 'Metadata' }).length >= 6) await later(broker)
  })
  assert.deepEqual([kind, clientId], ['advertised-address', 'rdkafka'])
})

await run('kcat mistakes', { ownNodes: true })
