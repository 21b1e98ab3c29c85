import t from 'tap'
import {
  type ConfigKey,
  type ConfigTable,
  defaultsFromSynonyms,
  defaultsOf,
  parseConfig,
  synonymOf,
} from '../../src/base/config.ts'
import { logConfig } from '../../src/log/log-config.ts'
import { segmentBytes, topicConfig } from '../../src/log/topic-config.ts'
import { kafkaFacts } from '../fixtures/kafka/facts.ts'

interface Fact {
  name: string
  type: string
  default: string | null
  validator?: { kind: string; min?: number; max?: number; alsoAllowed?: number[]; values?: string[] }
  update?: string
  brokerSynonyms?: { name: string; multiply?: number }[]
  internal?: boolean
}

/** Matches the keys that Apache Kafka 4.0 has removed. */
const REMOVED = /^(log\.)?message\.(format\.version|downconversion\.enable|timestamp\.difference\.max\.ms)$/
/**
 * The fixture holds Apache Kafka's config definitions from shortly before 4.0. These are the changes that Kafka has
 * made since then.
 */
const LATER: Record<string, Partial<{ default: string; min: number; type: string }>> = {
  'message.timestamp.after.max.ms': { default: '3600000' },
  'log.message.timestamp.after.max.ms': { default: '3600000' },
  'segment.bytes': { min: 1048576 },
  'log.segment.bytes': { min: 1048576 },
  'num.recovery.threads.per.data.dir': { default: '2' },
  'log.dir': { type: 'list' },
  'log.dirs': { type: 'list' },
}

function compare(t: Tap, table: ConfigTable, fact: Fact): void {
  const key = table[fact.name] as ConfigKey | undefined
  if (key === undefined) return void t.fail(`${fact.name} is missing`)
  const { default: defaultValue = fact.default, min = fact.validator?.min, type = fact.type } = LATER[fact.name] ?? {}
  t.equal(key.type, type, `${fact.name}: type`)
  t.equal(key.format(key.default), defaultValue, `${fact.name}: default`)
  t.equal(key.min, min, `${fact.name}: min`)
  t.equal(key.max, fact.validator?.max, `${fact.name}: max`)
  if (fact.validator?.values && key.values) t.same([...key.values].sort(), [...fact.validator.values].sort(), fact.name)
  if (fact.update) t.equal(key.update, fact.update, `${fact.name}: update`)
  t.equal(key.internal, fact.internal ?? false, `${fact.name}: internal`)
}

type Tap = Pick<typeof t, 'equal' | 'same' | 'fail'>

t.test('topic configs for logs have the types, defaults and bounds of Apache Kafka', async (t) => {
  for (const fact of kafkaFacts<Fact>('topic-configs')) {
    if (REMOVED.test(fact.name)) continue
    compare(t, topicConfig, fact)
    const synonyms = topicConfig[fact.name as keyof typeof topicConfig]?.synonyms.map(synonymOf) ?? []
    t.same(
      synonyms,
      fact.brokerSynonyms?.map(({ name, multiply = 1 }) => ({ key: name, multiply })),
      `${fact.name}: synonyms`,
    )
  }
})

t.test('broker configs for logs have the types, defaults and bounds of Apache Kafka', async (t) => {
  for (const fact of kafkaFacts<Fact>('broker-configs')) {
    const isLogs = /^(log\.|compression\.|message\.max|producer\.id\.|num\.recovery)/.test(fact.name)
    if (isLogs && !REMOVED.test(fact.name)) compare(t, logConfig, fact)
  }
})

t.test(
  'if several broker configs set the default for a topic config, the one with the highest precedence wins',
  async (t) => {
    const broker = {
      ...defaultsOf(logConfig),
      'log.retention.hours': 2,
      'log.retention.minutes': 30,
      'log.roll.hours': 1,
    }
    t.match(defaultsFromSynonyms(topicConfig, broker), { 'retention.ms': 1_800_000, 'segment.ms': 3_600_000 })
    t.match(defaultsFromSynonyms(topicConfig, { ...broker, 'log.retention.ms': -1 }), { 'retention.ms': -1 })
  },
)

t.test('internal.segment.bytes allows smaller segments in tests', async (t) => {
  const { values, errors } = parseConfig(topicConfig, { 'segment.bytes': '1000' })
  t.equal(errors.length, 1)
  t.equal(segmentBytes({ ...values, 'internal.segment.bytes': 14 }), 14)
})

t.test('a throttled replicas config accepts * or a list of partition:broker pairs', async (t) => {
  const key = 'leader.replication.throttled.replicas'
  t.same(parseConfig(topicConfig, { [key]: '0:1,1:2' }).errors, [])
  t.same(parseConfig(topicConfig, { [key]: '*' }).errors, [])
  t.equal(parseConfig(topicConfig, { [key]: '0:x' }).errors.length, 1)
})
