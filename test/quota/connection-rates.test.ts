import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { defaultsOf } from '../../src/base/config.ts'
import { quotaKey } from '../../src/metadata/client-quotas.ts'
import { EMPTY_IMAGE } from '../../src/metadata/image.ts'
import { PersistentMap } from '../../src/metadata/persistent-map.ts'
import { AddressLimits } from '../../src/quota/address-limits.ts'
import { quotaConfig } from '../../src/quota/config.ts'
import { ConnectionRates, type ConnectionRatesOptions } from '../../src/quota/connection-rates.ts'
import { memoryServer, type RawClient, replyTo, smallRequest } from '../net/harness.ts'

/** Opens twelve connections at the same time, and sends a request on each of them. */
async function twelveClients(options: Partial<ConnectionRatesOptions>) {
  const made = await memoryServer({ dispatch: (request) => replyTo(request) })
  const defaults = { clock: made.time, config: defaultsOf(quotaConfig), image: () => EMPTY_IMAGE }
  made.server.limitAcceptRates(
    new ConnectionRates({ ...defaults, limitOf: () => undefined, protectedListener: undefined, ...options }),
  )
  const clients: RawClient[] = []
  while (clients.length < 12) clients.push(await made.connect())
  for (const client of clients) client.send(smallRequest(API_KEY.METADATA, 1))
  await made.settle()
  return { ...made, clients, served: () => clients.filter(({ answers }) => answers.length > 0).length }
}

t.test('connections above the rate limit of the broker or listener wait, and are served in order', async (t) => {
  const config = { ...defaultsOf(quotaConfig), 'max.connection.creation.rate': 1 }
  for (const options of [{ config }, { limitOf: () => 1 }]) {
    const { time, served } = await twelveClients(options)
    for (const count of [10, 11, 12]) {
      t.equal(served(), count)
      await time.run(1000)
    }
  }
  t.equal((await twelveClients({ config, protectedListener: 'PLAINTEXT' })).served(), 12, 'but not those of brokers')
})

t.test(
  'connections above the rate quota of their IP address are closed after the throttle time, and their requests are never read',
  async (t) => {
    const quotas = PersistentMap.from([[quotaKey(new Map([['ip', null]])), new Map([['connection_creation_rate', 1]])]])
    const image = { ...EMPTY_IMAGE, security: { ...EMPTY_IMAGE.security, quotas } }
    const { time, clients, served, warnings } = await twelveClients({ image: () => image })
    t.notOk(clients.some(({ closed }) => closed))
    await time.run(1000)
    t.same([served(), clients.filter(({ closed }) => closed).length], [10, 2])
    t.match(warnings, Array(2).fill(/rejected: too many new connections \(connection_creation_rate\)/))
  },
)

t.test(
  'if two quotas name the same IP address in different ways, the lower quota applies, and the higher quota applies once the lower quota is removed',
  async (t) => {
    const limits = new AddressLimits()
    const quota = (address: string, rate: number) =>
      [new Map([['connection_creation_rate', rate]]), quotaKey(new Map([['ip', address]]))] as const
    limits.add(...quota('localhost', 1))
    limits.add(...quota('127.0.0.1', 2))
    t.equal(limits.of('127.0.0.1'), 1)
    limits.remove(...quota('localhost', 1))
    t.equal(limits.of('127.0.0.1'), 2)
    limits.remove(...quota('127.0.0.1', 2))
    t.ok(limits.isEmpty)
  },
)
