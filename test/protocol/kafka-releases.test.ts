import t from 'tap'
import { API_KEY, API_TABLE } from '../../protocol/api/index.ts'
import { apisOf, featuresOf, formerDefaultsOf, KAFKA_RELEASES } from '../../protocol/kafka-releases.ts'
import { SUPPORTED_FEATURES } from '../../src/metadata/features.ts'
import { acceptedKeys } from '../../src/node/config/accepted-keys.ts'
import { brokerConfig } from '../../src/node/config/config.ts'
import { kafkaFacts } from '../fixtures/kafka/facts.ts'

t.test(
  'the newest release in KAFKA_RELEASES lists all APIs that Odradek serves on broker listeners, and has the same maximum feature levels as Odradek',
  async (t) => {
    const newest = apisOf(KAFKA_RELEASES.at(-1)!)
    const names = new Map(Object.entries(API_KEY).map(([name, key]) => [key, name as keyof typeof API_KEY]))
    for (const { key, name, listeners, request } of API_TABLE) {
      const range = newest.get(names.get(key)!)
      t.equal(range !== undefined, (listeners as readonly string[]).includes('broker'), name)
      if (range) t.ok(range[1] >= request.newest || key === API_KEY.INIT_PRODUCER_ID, `${name} v${request.newest}`)
    }
    const levels = [...featuresOf(KAFKA_RELEASES.at(-1)!)].map(([name, { highest }]) => [name, highest])
    t.strictSame(
      Object.fromEntries(levels),
      Object.fromEntries([...SUPPORTED_FEATURES].map(([name, { max }]) => [name, max])),
    )
  },
)

t.test(
  'formerDefaultsOf(release) returns only config keys that the broker accepts and whose default changed after that Kafka release',
  async (t) => {
    const keys = { ...brokerConfig, ...acceptedKeys() }
    for (const [release, next] of KAFKA_RELEASES.slice(1).map(
      (next, index) => [KAFKA_RELEASES[index]!, next] as const,
    )) {
      const later = formerDefaultsOf(next)
      for (const [name, value] of Object.entries(formerDefaultsOf(release))) {
        const after = Object.hasOwn(later, name) ? later[name] : keys[name as keyof typeof keys]?.default
        t.ok(Object.hasOwn(keys, name), name)
        t.ok(Object.hasOwn(later, name) || after !== value, `${name} in ${release}`)
      }
    }
    t.strictSame(formerDefaultsOf(KAFKA_RELEASES.at(-1)!), {})
  },
)

interface ApiFact {
  key: number
  listeners?: string[]
  [release: string]: unknown
}

t.test('apisOf returns the API versions of Apache Kafka for each release from 4.0 on', async (t) => {
  const keys = new Set<number>(Object.values(API_KEY))
  const facts = kafkaFacts<ApiFact>('api-versions').filter(
    ({ key, listeners }) => keys.has(key) && listeners?.includes('broker'),
  )
  for (const release of KAFKA_RELEASES.filter((release) => release >= '4.0')) {
    const wanted = facts.flatMap((fact) => {
      const range = fact[release] as { min: number; max: number; unstable?: number } | null | undefined
      const newest = range?.unstable === undefined ? range?.max : range.unstable - 1
      return !range || newest! < range.min ? [] : [[fact.key, [range.min, newest]]]
    })
    const found = [...apisOf(release)].map(([name, range]) => [API_KEY[name], range])
    t.strictSame(Object.fromEntries(found), Object.fromEntries(wanted), release)
  }
})

t.test('featuresOf returns the highest metadata.version that Apache Kafka supports in each release', async (t) => {
  interface Version {
    level: number
    release: string
  }
  const levels = kafkaFacts<Version>('metadata-versions')
  for (const release of KAFKA_RELEASES.filter((release) => release >= '3.3')) {
    const known = levels.filter((version) => version.release === release).map(({ level }) => level)
    t.equal(featuresOf(release).get('metadata.version')?.highest, Math.max(...known), release)
  }
})
