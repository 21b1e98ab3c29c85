import t from 'tap'
import { API_KEY, type ApiKey, apiByKey } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { kafkaFacts } from '../fixtures/kafka/facts.ts'
import { GuardedNode } from './authorization.ts'
import { extremeRequest, KNOWN } from './extreme-requests.ts'
import { SOFTWARE } from './harness.ts'
import { servedApis } from './served-apis.ts'

const LISTENERS = ['broker', 'controller'] as const

t.test(
  'ApiVersions lists the API versions that Apache Kafka 4.4 supports, and also the old API versions that Kafka 4.0 removed',
  async (t) => {
    const node = await GuardedNode.start(t)
    const levels = kafkaFacts<{ name: string; min: number; max: number; default: number }>('features')
    for (const listener of LISTENERS) {
      const answer = await node.ask(API_KEY.API_VERSIONS, 5, SOFTWARE, listener)
      const expected = servedApis(listener).map(({ key, name, min, max }) => `${key} ${name} ${min}-${max}`)
      const listed = answer.apiKeys.map(
        ({ apiKey, minVersion, maxVersion }) => `${apiKey} ${apiByKey(apiKey)!.name} ${minVersion}-${maxVersion}`,
      )
      t.strictSame(listed, expected, `APIs of the ${listener}`)

      const finalized = new Map(answer.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]))
      const features = answer.supportedFeatures.map(({ name, minVersion, maxVersion }) => [
        name,
        [minVersion, maxVersion, finalized.get(name)],
      ])
      const wanted = levels.map(({ name, min, max, default: level }) => [name, [min, max, level]])
      t.strictSame(Object.fromEntries(features), Object.fromEntries(wanted), `features of the ${listener}`)
    }
  },
)

/** Returns the error codes in a response, including those in nested structures. */
const errorCodesIn = (value: unknown): unknown[] =>
  value === null || typeof value !== 'object' || Buffer.isBuffer(value)
    ? []
    : Object.entries(value).flatMap(([key, part]) => (/errorCode$/i.test(key) ? [part] : errorCodesIn(part)))

t.test(
  'the broker answers a request in every API version that it advertises, and never with UNKNOWN_SERVER_ERROR',
  async (t) => {
    const node = await GuardedNode.start(t, {
      'allow.everyone.if.no.acl.found': 'true',
      'group.initial.rebalance.delay.ms': '0',
      'transaction.state.log.num.partitions': '1',
    })
    await node.createTopic(KNOWN)
    const subscription = { resourceType: 16, resourceName: 'all', configs: [{ name: 'metrics', value: '*' }] }
    await node.ask(API_KEY.ALTER_CONFIGS, 2, { resources: [subscription], validateOnly: false })
    for (const listener of LISTENERS) {
      const { apiKeys } = await node.ask(API_KEY.API_VERSIONS, 5, SOFTWARE, listener)
      for (const { apiKey, minVersion, maxVersion } of apiKeys) {
        const { name, request } = apiByKey(apiKey)!
        for (let version = minVersion; version <= maxVersion; version++) {
          const body = extremeRequest(request, version, {})
          const codes = errorCodesIn(await node.ask(apiKey as ApiKey, version, body as never, listener))
          t.notOk(codes.includes(ErrorCode.UNKNOWN_SERVER_ERROR), `${name} v${version} on the ${listener}`)
        }
      }
    }
  },
)
