import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { Wire } from '../../api/harness.ts'

for (const [what, start] of Object.entries({
  'a broker': () => startBroker(),
  'a broker with listeners': () => startBroker({ config: { listeners: 'PLAINTEXT://localhost:0' } }),
  'a cluster': () => startCluster({ brokers: 2 }),
})) {
  t.test(`${what} advertises the addresses of its bootstrapServers`, async (t) => {
    await using running = await start()
    const addresses = running.bootstrapServers.split(',').sort()
    t.match(addresses[0], /^127\.0\.0\.1:\d+$/)
    const wire = await Wire.open(Number(addresses[0]!.split(':')[1]))
    const { brokers } = await wire.send(API_KEY.METADATA, 9, { topics: [] })
    wire.close()
    t.same(brokers.map(({ host, port }) => `${host}:${port}`).sort(), addresses)
  })
}
