// Each node is killed by one test, and the next test needs the service. The argument chooses the service's library.
import assert from 'node:assert/strict'
import { withCluster } from 'odradek/node-test'
import { startBilling } from './billing.cjs'

const [services, output] = {
  kafkajs: [{ billing: startBilling }, 'invoices'],
  'confluent-kafka': [{ mailer: { command: 'python mailer.py', groups: [/^mailer-/] } }, 'mails'],
}[process.argv[2]]

const test = withCluster({
  topics: { orders: 1, [output]: 1 },
  env: (cluster) => ({ KAFKA_BROKERS: cluster.bootstrapServers }),
  services,
})

for (const id of [1, 2, 3]) {
  test(`node ${id} is killed`, ({ cluster }) => cluster.node(id).kill())

  test(`an order is handled after the loss of node ${id}`, async ({ cluster }) => {
    await cluster.produce('orders', [{ value: { cents: 500 } }])
    await cluster.waitForIdle()
    assert.equal((await cluster.messages(output)).length, 1)
  })
}

test('the last test kills a leader', async ({ cluster }) => {
  await cluster.node((await cluster.waitForPartition('orders', 0)).leader).kill()
})
