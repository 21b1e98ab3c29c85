import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { CONFIG_TYPE, type ConfigType } from '../../src/base/config.ts'
import { publicConfigs } from '../fixtures/kafka/facts.ts'
import { temporaryDir } from '../temporary-dir.ts'
import { TestBroker, versionsOf } from './harness.ts'

const TOPIC = 2
const BROKER = 4

t.test('DescribeConfigs', async (t) => {
  const broker = await TestBroker.start(t, {
    // The broker would warn that num.io.threads has no effect.
    logLevel: 'error',
    config: {
      'log.retention.hours': '24',
      'log.segment.bytes': '2097152',
      'num.io.threads': '12',
      'ssl.key.password': 'hush',
    },
    topics: { t: { config: { 'max.message.bytes': '5000', 'segment.bytes': '1048576' } } },
  })
  const nodeId = String(broker.broker.nodeId)
  const ask = async (
    version: number,
    resourceType: number,
    resourceName: string,
    configurationKeys: string[] | null = null,
    options: { includeSynonyms?: boolean; includeDocumentation?: boolean } = {},
  ) => {
    const resources = [{ resourceType, resourceName, configurationKeys }]
    return (await broker.send(API_KEY.DESCRIBE_CONFIGS, version, { resources, ...options })).results[0]!
  }
  const named = (result: Awaited<ReturnType<typeof ask>>, name: string) =>
    result.configs.find((config) => config.name === name)

  t.test('every version describes topics and brokers', async (t) => {
    for (const version of versionsOf(API_KEY.DESCRIBE_CONFIGS)) {
      const topic = await ask(version, TOPIC, 't')
      t.match(topic, { errorCode: 0, resourceType: TOPIC, resourceName: 't' }, `v${version}`)
      t.match(named(topic, 'max.message.bytes'), { value: '5000', readOnly: false, isSensitive: false })
      const own = await ask(version, BROKER, nodeId)
      t.match(named(own, 'log.retention.hours'), { value: '24' })
      if (version >= 1) {
        t.equal(named(topic, 'max.message.bytes')?.configSource, 1)
        t.equal(named(own, 'log.retention.hours')?.configSource, 4)
      }
      if (version >= 3) t.ok(named(own, 'log.retention.hours')!.configType > 0)
    }
  })

  t.test(
    'the config keys, their types, and their read-only and sensitive flags match those of Apache Kafka 4.4',
    async (t) => {
      const known = new Map((await ask(4, BROKER, nodeId)).configs.map((config) => [config.name, config]))
      for (const { name, type, update } of publicConfigs('broker')) {
        const expected = {
          readOnly: update === 'read-only',
          isSensitive: type === 'password',
          configType: CONFIG_TYPE[type as ConfigType],
        }
        t.match(known.get(name) ?? {}, expected, name)
      }
      t.match(known.get('broker.id'), { value: nodeId, readOnly: true, configSource: 4 })
      t.match(known.get('num.io.threads'), { value: '12', configSource: 4 }, 'value of the file')
      t.match(known.get('background.threads'), { value: '10', configSource: 5 }, 'default')
      t.match(known.get('ssl.key.password'), { value: null, configSource: 4 }, 'passwords are hidden')
      t.notOk(known.has('super.users'), 'listed only if it is set')
      const ofTopic = (await ask(4, TOPIC, 't')).configs.map(({ name }) => name)
      t.strictSame(
        ofTopic.sort(),
        publicConfigs('topic').map(({ name }) => name),
      )
    },
  )

  t.test(
    'the response has only the requested keys, or all keys if the request has a null or empty key list',
    async (t) => {
      t.strictSame(
        (await ask(1, TOPIC, 't', ['retention.ms', 'no.such.key'])).configs.map(({ name }) => name),
        ['retention.ms'],
      )
      t.ok((await ask(1, TOPIC, 't', [])).configs.length > 20)
      t.ok((await ask(1, BROKER, nodeId)).configs.length > 50)
    },
  )

  t.test('synonyms list the sources of a value in order of precedence', async (t) => {
    const topic = await ask(1, TOPIC, 't', null, { includeSynonyms: true })
    t.match(named(topic, 'segment.bytes'), {
      value: '1048576',
      configSource: 1,
      synonyms: [
        { name: 'segment.bytes', value: '1048576', source: 1 },
        { name: 'log.segment.bytes', value: '2097152', source: 4 },
        { name: 'log.segment.bytes', value: '1073741824', source: 5 },
      ],
    })
    // Kafka decides the source of retention.ms by looking only at log.retention.ms, which is not set here. So the
    // source is DEFAULT_CONFIG (5), even though the value comes from this broker's log.retention.hours=24.
    t.match(named(topic, 'retention.ms'), { value: '86400000', configSource: 5 })
    t.match(named(topic, 'flush.messages'), { value: '9223372036854775807', configSource: 5 })
    t.strictSame(named(await ask(1, TOPIC, 't'), 'segment.bytes')?.synonyms, [], 'only when asked for')
  })

  t.test('the synonyms of a broker key include the keys that it overrides', async (t) => {
    const other = await TestBroker.start(t, { config: { 'log.roll.ms': '60000', 'log.roll.hours': '2' } })
    const resources = [{ resourceType: BROKER, resourceName: String(other.broker.nodeId), configurationKeys: null }]
    const { results } = await other.send(API_KEY.DESCRIBE_CONFIGS, 1, { resources, includeSynonyms: true })
    const inHours = [
      { name: 'log.roll.hours', value: '2', source: 4 },
      { name: 'log.roll.hours', value: '168', source: 5 },
    ]
    t.same(named(results[0]!, 'log.roll.ms')?.synonyms, [
      { name: 'log.roll.ms', value: '60000', source: 4 },
      ...inHours,
    ])
    t.same(named(results[0]!, 'log.roll.hours')?.synonyms, inHours)
  })

  t.test('v3 returns the type of each config, and its documentation if that is requested', async (t) => {
    const of = async (includeDocumentation: boolean) =>
      named(await ask(3, TOPIC, 't', null, { includeDocumentation }), 'retention.ms')
    t.ok((await of(true))?.documentation)
    t.equal((await of(false))?.documentation, null)
    t.equal((await of(false))?.configType, 5, 'long')
  })

  t.test('configs that need a restart are read-only', async (t) => {
    const own = await ask(1, BROKER, nodeId)
    t.equal(named(own, 'node.id')?.readOnly, true)
  })

  t.test('describing an unknown topic, broker or resource type fails', async (t) => {
    t.match(await ask(1, TOPIC, 'missing'), { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, configs: [] })
    t.equal((await ask(1, TOPIC, 'a b')).errorCode, ErrorCode.INVALID_TOPIC_EXCEPTION)
    t.equal((await ask(1, BROKER, '4711')).errorCode, ErrorCode.INVALID_REQUEST)
    t.equal((await ask(1, BROKER, 'x')).errorCode, ErrorCode.INVALID_REQUEST)
    t.equal((await ask(1, 99, 'x')).errorCode, ErrorCode.INVALID_REQUEST)
    t.equal((await ask(1, BROKER, '')).errorCode, 0)
  })
})

t.test('DescribeConfigs shows the keys of a listener, and hides what may be a secret', async (t) => {
  const file = join(temporaryDir(), 'secrets')
  writeFileSync(file, 'place=hush')
  const prefix = 'listener.name.other.'
  const config = {
    'config.providers': 'file',
    'config.providers.file.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
    'ssl.keystore.type': 'PKCS12',
    [`${prefix}ssl.keystore.type`]: 'PEM',
    [`${prefix}ssl.keystore.location`]: `\${file:${file}:place}`,
    [`${prefix}plain.sasl.jaas.config`]: 'hush',
    [`${prefix}plug.in.token`]: 'hush',
  }
  const broker = await TestBroker.start(t, { logLevel: 'error', config })
  const resources = [{ resourceType: BROKER, resourceName: '1', configurationKeys: null }]
  const { results } = await broker.send(API_KEY.DESCRIBE_CONFIGS, 4, { resources, includeSynonyms: true })
  const shown = results[0]!.configs.filter(({ name }) => name.startsWith(prefix))
  t.equal(shown.filter(({ isSensitive }) => isSensitive).length, 3)
  t.notMatch(JSON.stringify(results), /hush/)
  t.match(
    shown.find(({ isSensitive }) => !isSensitive),
    {
      value: 'PEM',
      readOnly: true,
      synonyms: [
        { name: `${prefix}ssl.keystore.type`, value: 'PEM', source: 4 },
        { name: 'ssl.keystore.type', value: 'PKCS12', source: 4 },
        { name: 'ssl.keystore.type', value: 'JKS', source: 5 },
      ],
    },
  )
})

t.test("a topic's own synonym has the parsed value, as in Apache Kafka", async (t) => {
  const broker = await TestBroker.start(t)
  await broker.createTopic('t', 1, { preallocate: 'False' })
  const resources = [{ resourceType: TOPIC, resourceName: 't', configurationKeys: ['preallocate'] }]
  const { results } = await broker.send(API_KEY.DESCRIBE_CONFIGS, 4, { resources, includeSynonyms: true })
  t.match(results[0]!.configs[0]!.synonyms[0], { name: 'preallocate', value: /^false$/, source: 1 })
})
