import t from 'tap'
import { IN_PROCESS } from '../../src/api/handler.ts'
import { defaultsOf } from '../../src/base/config.ts'
import { quotaEntityOf, quotaKey } from '../../src/metadata/client-quotas.ts'
import { EMPTY_IMAGE } from '../../src/metadata/image.ts'
import { ClientQuotas } from '../../src/quota/client-quotas.ts'
import { quotaConfig } from '../../src/quota/config.ts'
import { limitsOf, namesOfMeter } from '../../src/quota/limits.ts'
import { MAX_METERS } from '../../src/quota/meters.ts'
import { userPrincipal } from '../../src/security/principal.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'

type Quota = readonly [entity: Record<string, string | null>, values: Record<string, number>]

const quotasOf = (list: readonly Quota[]) =>
  new Map(
    list.map(([entity, values]) => {
      const parts = Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }))
      return [quotaKey(quotaEntityOf(parts)), new Map(Object.entries(values))]
    }),
  )

/** Sets up a node's quota enforcement, with `values` as the quotas of every client id. */
function node(values: Record<string, number>) {
  const time = new ManualTime()
  const security = { ...EMPTY_IMAGE.security, quotas: quotasOf([[{ 'client-id': null }, values]]) }
  const image = () => ({ ...EMPTY_IMAGE, security })
  const quotas = new ClientQuotas({ clock: time, config: defaultsOf(quotaConfig), image })
  const connection = { ...IN_PROCESS, principal: userPrincipal('alice') }
  return { time, quotas, request: (clientId = 'app') => quotas.usageOf(connection, clientId)! }
}

t.test(
  "the most specific matching quota entity (user, client id or both) determines a client's rate limit and the set of clients that share the limit",
  async (t) => {
    const entities: Quota[0][] = [
      { user: 'alice', 'client-id': 'app' },
      { user: 'alice', 'client-id': null },
      { user: 'alice' },
      { user: null, 'client-id': 'app' },
      { user: null, 'client-id': null },
      { user: null },
      { 'client-id': 'app' },
      { 'client-id': null },
    ]
    const all = entities.map((entity, rank): Quota => [entity, { producer_byte_rate: rank + 1 }])
    for (const [rank, entity] of entities.entries()) {
      const { perSecond, meter } = limitsOf(quotasOf(all.slice(rank)), 'alice', 'app')!.producer_byte_rate!
      t.equal(perSecond, rank + 1)
      t.same(namesOfMeter(meter), {
        user: 'user' in entity ? 'alice' : '',
        clientId: 'client-id' in entity ? 'app' : '',
      })
    }
    t.equal(limitsOf(quotasOf(all.slice(6)), 'alice', ''), undefined, 'an empty client id has no quota of client ids')
    const mixed = quotasOf([[{ user: 'alice' }, { consumer_byte_rate: 5 }], all[7]!])
    t.match(limitsOf(mixed, 'alice', 'app'), {
      consumer_byte_rate: { perSecond: 5 },
      producer_byte_rate: { perSecond: 8 },
    })
  },
)

t.test('a producer that obeys its throttle times gets the rate of its quota', async (t) => {
  const { time, request } = node({ producer_byte_rate: 30_000 })
  const first = request()
  first.produced(400_000)
  t.equal(first.throttleMs, 3333, '400 kB take 13.3 s, of which 10 s count as past')
  let bytes = 0
  const startMs = time.monotonicMs()
  for (; time.monotonicMs() - startMs < 600_000; bytes += 5000) {
    const usage = request()
    usage.produced(5000)
    time.advance(usage.throttleMs + 1)
  }
  t.ok(Math.abs(bytes / 600 / 30_000 - 1) < 0.1, `${bytes / 600} bytes per second`)
})

t.test(
  'records that would exceed the quota of a consumer are left out of the response and do not count against the quota',
  async (t) => {
    const { time, request } = node({ consumer_byte_rate: 1000 })
    t.equal(request().maxFetchBytes, 10_000)
    t.ok(request().admitFetch([Buffer.alloc(8000)]))
    const refused = request()
    t.notOk(refused.admitFetch([Buffer.alloc(8000)]))
    t.equal(refused.throttleMs, 6000)
    t.ok(request().admitFetch([Buffer.alloc(2000)]))
    time.advance(11_000)
    const large = request()
    t.ok(large.admitFetch([Buffer.alloc(50_000)]), 'a batch above the quota of all windows is delivered')
    t.equal(large.throttleMs, 50_000)
  },
)

t.test(
  'the request quota counts the time for which a request is processed but not the time for which it waits, and throttles a client for at most one quota window',
  async (t) => {
    const { time, request } = node({ request_percentage: 1 })
    const throttleMsAfter = (workMs: number, waitMs: number) => {
      const usage = request()
      time.advance(workMs)
      usage.waits()
      time.advance(waitMs)
      usage.answered()
      return usage.throttleMs
    }
    t.equal(throttleMsAfter(105, 5000), 500)
    t.equal(throttleMsAfter(900, 0), 1000)
  },
)

t.test(
  'the creation of one topic is allowed to exceed the controller mutation quota, but further topics are then refused until the quota has refilled',
  async (t) => {
    const { time, request } = node({ controller_mutation_rate: 1 })
    const usage = request()
    t.ok(usage.admitMutation(25, true))
    t.notOk(usage.admitMutation(1, true))
    t.equal(usage.throttleMs, 14_000)
    time.advance(14_000)
    t.ok(request().admitMutation(1, true))
    const old = request()
    t.ok(old.admitMutation(2, false), 'old versions are only throttled')
    t.equal(old.throttleMs, 3000)
  },
)

t.test('quota tracking uses bounded memory, whatever the number and length of client ids', async (t) => {
  const { time, quotas, request } = node({ producer_byte_rate: 1000 })
  for (let i = 0; i < MAX_METERS + 50; i++) request(`app-${i}`).produced(1)
  request('x'.repeat(32_000)).produced(1)
  const meters = quotas.meters.produce.list(time.monotonicMs())
  t.equal(meters.length, MAX_METERS)
  t.ok(meters.every(([key]) => key.length < 100))
  time.advance(3_600_000)
  t.same(quotas.meters.produce.list(time.monotonicMs()), [])
})
