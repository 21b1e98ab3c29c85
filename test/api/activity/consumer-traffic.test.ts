import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ConsumerTraffic } from '../../../src/api/activity/consumer-traffic.ts'
import type { Cursor, Exchange, Link } from '../../../src/api/witness/facts.ts'
import type { RequestHeader } from '../../../src/base/request.ts'

for (const [library, steps, fetches] of [
  ['kafkajs', 'metadata fetch', false],
  ['kafkajs', 'metadata fetch fetch', true],
  ['kafkajs', 'fetch fetch metadata fetch', false],
  ['kafkajs', 'fetch fetch error', false],
  ['librdkafka', 'fetch metadata', true],
] as const)
  t.test(
    `after "${steps}", a consumer on ${library} ${fetches ? 'counts' : 'does not count'} as fetching`,
    async (t) => {
      const traffic = new ConsumerTraffic()
      const link = { clientId: 'billing', connection: { library } } as Link
      const cursor = { topic: 'orders', index: 0, isAsked: true } as Cursor
      for (const step of steps.split(' ')) {
        if (step === 'metadata')
          traffic.answered(link, { incoming: { header: { apiKey: API_KEY.METADATA } } } as Exchange)
        else if (step === 'error') traffic.fetchFailed(link, cursor)
        else {
          traffic.requested(link, { apiKey: API_KEY.FETCH } as RequestHeader)
          traffic.fetching(link, cursor)
        }
      }
      t.equal(traffic.hasFetchAfter(0, link.connection, 'orders-0'), fetches)
      t.notOk(traffic.hasFetchAfter(0, link.connection, 'orders-1'), 'another partition')
      t.notOk(traffic.hasFetchAfter(traffic.moment, link.connection, 'orders-0'), 'a later moment')
    },
  )
