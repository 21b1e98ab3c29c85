import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ConsumerTraffic } from '../../../src/api/activity/consumer-traffic.ts'
import type { Exchange, Link } from '../../../src/api/witness/facts.ts'
import type { RequestHeader } from '../../../src/base/request.ts'

for (const [library, steps, fetches] of [
  ['kafkajs', 'metadata fetch', false],
  ['kafkajs', 'metadata fetch fetch', true],
  ['kafkajs', 'fetch fetch metadata fetch', false],
  ['librdkafka', 'fetch metadata', true],
] as const)
  t.test(
    `after "${steps}", a consumer on ${library} ${fetches ? 'counts' : 'does not count'} as fetching`,
    async (t) => {
      const link = { clientId: 'billing', connection: { library } } as Link
      const traffic = new ConsumerTraffic(() => [{ link, key: 'orders-0', offset: 0 }])
      for (const step of steps.split(' ')) {
        if (step === 'metadata')
          traffic.answered(link, { incoming: { header: { apiKey: API_KEY.METADATA } } } as Exchange)
        else traffic.requested(link, { apiKey: API_KEY.FETCH } as RequestHeader)
      }
      t.equal(traffic.fetchedAfter(0).length, Number(fetches))
      t.same(traffic.fetchedAfter(traffic.moment), [], 'a later moment')
    },
  )
