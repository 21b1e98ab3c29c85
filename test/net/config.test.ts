import t from 'tap'
import { netConfig } from '../../src/net/config.ts'
import { kafkaFacts } from '../fixtures/kafka/facts.ts'

/**
 * The keys whose default differs from Apache Kafka's. For `listeners`, this broker's default is to listen only on
 * loopback addresses.
 */
const DIFFERENT_DEFAULT = ['listeners']
/**
 * The config keys whose definitions changed in Apache Kafka 4.0 or 4.2. They are listed because this test compares
 * against definitions that were recorded from an older release.
 */
const DIFFERENT_SINCE: Record<string, { type?: string; update?: string }> = {
  listeners: { type: 'list' },
  'advertised.listeners': { type: 'list', update: 'read-only' },
}

interface Fact {
  name: string
  type: string
  default: string | null
  update: string
  validator?: { kind: string; min?: number; max?: number }
}

t.test('the network config keys have the same types and defaults as in Apache Kafka', async (t) => {
  const facts = new Map(kafkaFacts<Fact>('broker-configs').map((fact) => [fact.name, fact]))
  for (const [name, key] of Object.entries(netConfig)) {
    if (name.startsWith('odradek.')) continue
    const fact = facts.get(name)
    if (!t.ok(fact, `${name} exists in Apache Kafka`) || fact === undefined) continue
    t.equal(key.type, DIFFERENT_SINCE[name]?.type ?? fact.type, `${name}: type`)
    t.equal(key.update, DIFFERENT_SINCE[name]?.update ?? fact.update, `${name}: update`)
    if (!DIFFERENT_DEFAULT.includes(name)) t.equal(key.format(key.default as never), fact.default, `${name}: default`)
    if (fact.validator?.kind === 'range') t.equal(key.min, fact.validator.min, `${name}: min`)
  }
})
