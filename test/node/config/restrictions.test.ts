import t from 'tap'
import { resolveConfig } from '../../../src/node/config/config.ts'

type Settings = Record<string, string>

const TLS = { listeners: 'SSL://localhost:0' }
const TOKENS = { 'listener.name.x.sasl.enabled.mechanisms': 'PLAIN,OAUTHBEARER' }
const BROKER = { 'process.roles': 'broker' }
const AUTHORIZER = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
const KAFKA = 'org.apache.kafka.common.security'

t.test('a setting that restricts access stops the start of a node on which it would restrict', async (t) => {
  const cases: [key: string, value: string, restricted: Settings, unaffected: Settings][] = [
    ['create.topic.policy.class.name', 'a.Policy', {}, BROKER],
    ['alter.config.policy.class.name', 'a.Policy', {}, BROKER],
    ['sasl.oauthbearer.jwt.validator.class', 'a.Validator', TOKENS, {}],
    ['listener.name.x.oauthbearer.sasl.oauthbearer.jwt.validator.class', 'a.Validator', TOKENS, {}],
    ['ssl.engine.factory.class', 'a.Engines', TLS, {}],
    ['listener.name.ssl.ssl.engine.factory.class', 'a.Engines', TLS, {}],
    ['ssl.trustmanager.algorithm', 'Spiffe', TLS, {}],
    ['listener.name.ssl.principal.builder.class', 'a.Names', AUTHORIZER, {}],
    ['max.connections.per.ip.overrides', 'intruder:0', {}, { 'max.connections.per.ip': '0' }],
  ]
  for (const [key, value, restricted, unaffected] of cases) {
    t.throws(() => resolveConfig({ file: { [key]: value, ...restricted } }), { message: `${key} cannot be honoured` })
    t.match(resolveConfig({ file: { [key]: value, ...unaffected } }).warnings.join(), /no effect here/, key)
  }
})

t.test("Apache Kafka's own classes, empty values, and plug-ins that keep nobody out do not stop it", async (t) => {
  const file = {
    ...TLS,
    ...TOKENS,
    ...AUTHORIZER,
    'create.topic.policy.class.name': '',
    'sasl.oauthbearer.jwt.validator.class': `${KAFKA}.oauthbearer.BrokerJwtValidator`,
    'ssl.engine.factory.class': `${KAFKA}.ssl.DefaultSslEngineFactory`,
    'ssl.trustmanager.algorithm': 'SunX509',
    'metric.reporters': 'a.Reporter',
    'max.connections.per.ip.overrides': '10.0.0.1:0,friend:9',
  }
  t.doesNotThrow(() => resolveConfig({ file }))
})

t.test("Java's options for revocation stop a node with TLS, and no other", async (t) => {
  const option = '-Dcom.sun.net.ssl.checkRevocation'
  for (const variable of ['KAFKA_OPTS', 'JAVA_TOOL_OPTIONS']) {
    const environment = { [variable]: `-Xmx1g ${option}=true` }
    t.throws(() => resolveConfig({ file: TLS, environment }), {
      message: `${option} in ${variable} cannot be honoured`,
    })
    t.same(resolveConfig({ environment }).warnings, [])
  }
  t.doesNotThrow(() => resolveConfig({ file: TLS, environment: { KAFKA_OPTS: `${option}=false` } }))
})

t.test('a contradiction is not settled by PLAINTEXT on a secured node', async (t) => {
  const warningsOf = (file: Settings) => resolveConfig({ file: { 'controller.listener.names': 'C', ...file } }).warnings
  const listeners = 'SASL_SSL://:9092,C://:9093'
  const secured = { listeners, 'security.inter.broker.protocol': 'SASL_SSL' }
  t.throws(() => warningsOf(secured), { message: /lacks C, which would be open to all/ })
  t.same(warningsOf({ ...secured, 'listener.security.protocol.map': 'SASL_SSL:SASL_SSL,C:PLAINTEXT' }), [])
  t.match(warningsOf({ ...secured, listeners: 'SASL_SSL://:9092,C://[::1]:9093' }), [/so PLAINTEXT is used/])
  const plain = { listeners: 'PLAINTEXT://:9092,C://:9093' }
  t.same(warningsOf(plain), [])
  for (const more of [{}, { 'inter.broker.listener.name': 'PLAINTEXT' }])
    t.throws(() => warningsOf({ ...plain, ...more, 'security.inter.broker.protocol': 'SSL' }), {
      message: /would replicate over PLAINTEXT without it/,
    })
})
