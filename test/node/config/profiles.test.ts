import t from 'tap'
import { brokerConfig, resolveConfig } from '../../../src/node/config/config.ts'
import { DEVELOPMENT_DEFAULTS } from '../../../src/node/config/profiles.ts'

const valuesOf = (flags: Record<string, string>) => resolveConfig({ flags }).values
const VOTERS = { 'controller.quorum.voters': '1@localhost:9093' }
const INTERVAL = 'group.consumer.heartbeat.interval.ms'

t.test('a node is in development unless it has a quorum configuration or names a profile', async (t) => {
  const profileOf = (flags: Record<string, string>) => valuesOf(flags)['odradek.profile']
  t.equal(profileOf({}), 'development')
  t.equal(profileOf({ 'controller.quorum.voters': '' }), 'development')
  t.equal(profileOf(VOTERS), 'production')
  t.equal(profileOf({ 'controller.quorum.bootstrap.servers': 'localhost:9093' }), 'production')
  t.equal(profileOf({ ...VOTERS, 'odradek.profile': 'development' }), 'development')
  t.equal(resolveConfig({ environment: { KAFKA_ODRADEK_PROFILE: 'production' } }).values[INTERVAL], 5000)
  t.throws(() => profileOf({ 'odradek.profile': 'prod' }), /odradek\.profile.*one of development, production/)
})

t.test('production has the defaults of the config tables, and development those of its own', async (t) => {
  const [production, development] = [valuesOf({ 'odradek.profile': 'production' }), valuesOf({})]
  for (const [name, value] of DEVELOPMENT_DEFAULTS.flatMap(Object.entries)) {
    const key = name as keyof typeof brokerConfig
    t.strictSame([production[key], development[key]], [brokerConfig[key].default, value], name)
  }
})

t.test('a key that is set wins, and the keys that must fit it keep the defaults of production', async (t) => {
  t.equal(valuesOf({ [INTERVAL]: '6000' })[INTERVAL], 6000)
  t.equal(valuesOf({ 'group.consumer.min.heartbeat.interval.ms': '1000' })[INTERVAL], 5000)
})

t.test('in development, records that are set aside do not expire', async (t) => {
  const values = valuesOf({})
  t.ok(values['odradek.set.aside.retention.ms'] > Date.now())
  t.ok(values['odradek.set.aside.retention.bytes'] > 2 ** 50)
})
