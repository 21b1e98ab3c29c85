import { once } from 'node:events'
import { createServer } from 'node:net'
import { withBroker } from 'odradek/vitest'
import { describe, expect } from 'vitest'

const probe = createServer().listen(0, '127.0.0.1')
await once(probe, 'listening')
const url = new URL(`http://127.0.0.1:${probe.address().port}`)

const common = {
  topics: ['price', 'price.reply', 'stock', 'stock.reply'],
  env: (broker) => ({ KAFKA_BROKERS: broker.bootstrapServers }),
}

describe('three applications in the process of the test', () => {
  const service = (group, start) => ({
    start: () => import('./nest.mjs').then(start),
    stop: (app) => app.close(),
    groups: [group],
  })
  const test = withBroker({
    ...common,
    services: {
      price: service('price-server', (nest) => nest.startMicroservice('price')),
      stock: service('stock-server', (nest) => nest.startMicroservice('stock')),
      gateway: service('gateway-client', (nest) => nest.startGateway(['price', 'stock'])),
    },
  })
  test.for(['tea', 'rice'])('both reply for %s', async (item, { broker, services }) => {
    expect(await services.gateway.instance.ask(item)).toEqual([`price of ${item}`, `stock of ${item}`])
    expect(await broker.messages('price.reply')).toHaveLength(1)
  })
})

describe('two processes, of which one serves HTTP', () => {
  const freePort = () => {
    probe.close()
    return { PORT: url.port }
  }
  const test = withBroker({
    ...common,
    services: {
      price: { command: 'node nest.mjs price', groups: ['price-server'] },
      gateway: { command: 'node nest.mjs gateway', env: freePort, ready: url, groups: [/-client$/] },
    },
  })
  test.for(['tea', 'rice'])('the gateway answers for %s', async (item, { broker }) => {
    expect(await (await fetch(new URL(item, url))).text()).toBe(`price of ${item}`)
    expect(await broker.messages('price.reply')).toHaveLength(1)
  })
})
