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
import { type ConfigFact, kafkaConfigs } from '../fixtures/kafka/facts.ts'

function compare(t: Tap, table: ConfigTable, fact: ConfigFact): void {
  const key = table[fact.name] as ConfigKey | undefined
  if (key === undefined) return void t.fail(`${fact.name} is missing`)
  t.equal(key.type, fact.type, `${fact.name}: type`)
  t.equal(key.format(key.default), fact.default, `${fact.name}: default`)
  t.equal(key.min, fact.min, `${fact.name}: min`)
  t.equal(key.max, fact.max, `${fact.name}: max`)
  if (fact.values && key.values) t.same([...key.values].sort(), fact.values, fact.name)
  if (fact.update) t.equal(key.update, fact.update, `${fact.name}: update`)
  t.equal(key.internal, fact.internal ?? false, `${fact.name}: internal`)
}

type Tap = Pick<typeof t, 'equal' | 'same' | 'fail'>

t.test('topic configs for logs have the types, defaults and bounds of Apache Kafka', async (t) => {
  for (const fact of kafkaConfigs('topic')) {
    compare(t, topicConfig, fact)
    const synonyms = topicConfig[fact.name as keyof typeof topicConfig]?.synonyms.map(synonymOf) ?? []
    t.same(synonyms, fact.synonyms, `${fact.name}: synonyms`)
  }
})

t.test('broker configs for logs have the types, defaults and bounds of Apache Kafka', async (t) => {
  for (const fact of kafkaConfigs('broker')) {
    const isLogs = /^(log\.|compression\.|message\.max|producer\.id\.|num\.recovery)/.test(fact.name)
    if (isLogs) compare(t, logConfig, fact)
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

t.test('the limit of a log directory is at least 1 MiB, or -1', async (t) => {
  const errorsOf = (value: string) => parseConfig(logConfig, { 'odradek.log.dir.retention.bytes': value }).errors.length
  t.same(['-1', '0', '1048575', '1048576'].map(errorsOf), [0, 1, 1, 0])
})
