import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import type { BrokerOptions } from '../../../src/entry/library/start-broker.ts'
import { TestBroker } from '../../api/harness.ts'
import { doctor } from './setup.ts'

async function afterFetches(t: Test, version: number, options: BrokerOptions = {}) {
  const written = t.capture(process.stderr, 'write', () => true)
  const test = await TestBroker.start(t, { topics: ['orders'], logLevel: 'info', ...options })
  for (const _ of [1, 2]) t.equal((await test.fetch('orders', 0, 0, { version })).errorCode, 0)
  await test.send(API_KEY.METADATA, 0, { topics: [] })
  const lines = written().map(({ args }) => String(args[0]))
  return { broker: test.broker, lines: lines.filter((line) => line.includes('Apache Kafka 4')) }
}

t.test('a version that Apache Kafka 4 refuses is served, logged once, and only a note of doctor', async (t) => {
  const { broker, lines } = await afterFetches(t, 3)
  t.match(lines, [/info +client test sends Fetch v3, which Apache Kafka 4 refuses.*--as-version/])
  t.match(await doctor(broker.bootstrapServers), {
    code: 0,
    stdout: /^Notes:\n {2}- Client test sends Fetch v3, which Apache Kafka 4 refuses\. Upgrade it.*No findings\.\n$/s,
  })
  t.same(await broker.findings(), [])
  t.equal((await doctor(broker.bootstrapServers, '--ignore', 'old-api-version')).stdout, 'No findings.\n')
})

for (const [name, version, options] of [
  ['the oldest version of Apache Kafka 4', 4, {}],
  ['an old version under --as-version', 3, { asVersion: '3.9' }],
] as const)
  t.test(`${name} is not mentioned`, async (t) => {
    const { broker, lines } = await afterFetches(t, version, options)
    t.same(lines, [])
    t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n')
  })
