import t from 'tap'
import { type ConfigKey, type ConfigTable, synonymOf } from '../../../src/base/config.ts'
import { topicConfig } from '../../../src/log/topic-config.ts'
import { groupKeys } from '../../../src/metadata/group-config.ts'
import { acceptedKeys } from '../../../src/node/config/accepted-keys.ts'
import { brokerConfig } from '../../../src/node/config/config.ts'
import { publicConfigs } from '../../fixtures/kafka/facts.ts'

/**
 * The keys whose defaults differ from Apache Kafka's. Our defaults let a single node start without a configuration
 * file, and let consumer groups form without a delay.
 */
const OWN_DEFAULTS = [
  'metadata.max.idle.interval.ms',
  'controller.listener.names',
  'group.initial.rebalance.delay.ms',
  'listeners',
  'node.id',
  'process.roles',
]

const describe = ({ type, default: value, update, format }: ConfigKey) => ({ type, default: format(value), update })

t.test(
  'every public config key of Apache Kafka 4.4 is defined here with the same type, default and update mode',
  async (t) => {
    const brokerKeys: ConfigTable = { ...brokerConfig, ...acceptedKeys() }
    for (const { name, type, default: value, update } of publicConfigs('broker')) {
      const key = brokerKeys[name]
      const expected = { type, default: OWN_DEFAULTS.includes(name) ? key?.format(key.default) : value, update }
      t.strictSame(key && describe(key), expected, name)
    }
    for (const { name, type, default: value } of publicConfigs('topic'))
      t.match(topicConfig[name as keyof typeof topicConfig] ?? {}, { type, update: 'cluster-wide' }, `${name}=${value}`)
  },
)

t.test(
  'each config key is either used by the broker, or listed among the keys that it accepts but ignores',
  async (t) => {
    for (const [name, key] of Object.entries(acceptedKeys())) {
      t.notOk(Object.hasOwn(brokerConfig, name), name)
      t.ok(key.inert || name === 'broker.id', name)
    }
  },
)

const synonymsMissingIn = (brokerKeys: ConfigTable, table: ConfigTable) =>
  Object.values(table)
    .flatMap(({ synonyms }) => synonyms.map((synonym) => synonymOf(synonym).key))
    .filter((name) => !Object.hasOwn(brokerKeys, name))

t.test('each synonym of a topic or group config is a broker key, or it would never set the default', async (t) => {
  t.same(synonymsMissingIn(brokerConfig, topicConfig), [], 'add the synonym to src/log/log-config.ts')
  t.same(synonymsMissingIn({ ...brokerConfig, ...acceptedKeys() }, groupKeys), [])
})
