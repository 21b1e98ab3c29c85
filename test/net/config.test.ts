import t from 'tap'
import { netConfig } from '../../src/net/config.ts'
import { kafkaConfigs } from '../fixtures/kafka/facts.ts'

/**
 * The keys whose default differs from Apache Kafka's. For `listeners`, this broker's default is to listen only on
 * loopback addresses.
 */
const DIFFERENT_DEFAULT = ['listeners']

t.test('the network config keys have the same types and defaults as in Apache Kafka', async (t) => {
  const facts = new Map(kafkaConfigs('broker').map((fact) => [fact.name, fact]))
  for (const [name, key] of Object.entries(netConfig)) {
    if (name.startsWith('odradek.')) continue
    const fact = facts.get(name)
    if (!t.ok(fact, `${name} exists in Apache Kafka`) || fact === undefined) continue
    t.equal(key.type, fact.type, `${name}: type`)
    t.equal(key.update, fact.update, `${name}: update`)
    if (!DIFFERENT_DEFAULT.includes(name)) t.equal(key.format(key.default as never), fact.default, `${name}: default`)
    if (fact.min !== undefined) t.equal(key.min, fact.min, `${name}: min`)
  }
})
