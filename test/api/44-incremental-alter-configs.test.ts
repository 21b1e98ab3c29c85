import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { temporaryDir } from '../temporary-dir.ts'
import { GuardedNode } from './authorization.ts'
import { batchOf, TestBroker, versionsOf } from './harness.ts'

const TOPIC = 2
const BROKER = 4
const BROKER_LOGGER = 8
const CLIENT_METRICS = 16
const GROUP = 32
const [SET, DELETE, APPEND] = [0, 1, 2]
const { NONE, INVALID_REQUEST, INVALID_CONFIG, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode

type Operation = [name: string, configOperation: number, value: string | null]

function clientOf(broker: TestBroker) {
  const resource = (resourceType: number, resourceName: string, ...operations: Operation[]) => ({
    resourceType,
    resourceName,
    configs: operations.map(([name, configOperation, value]) => ({ name, configOperation, value })),
  })
  const send = async (resources: ReturnType<typeof resource>[], { version = 1, validateOnly = false } = {}) =>
    (await broker.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, version, { resources, validateOnly })).responses
  const alter = async (type: number, name: string, ...operations: Operation[]) =>
    (await send([resource(type, name, ...operations)]))[0]!
  const describe = async (resourceType: number, resourceName: string, key: string) => {
    const resources = [{ resourceType, resourceName, configurationKeys: [key] }]
    const { results } = await broker.send(API_KEY.DESCRIBE_CONFIGS, 4, { resources })
    const { value, configSource } = results[0]!.configs[0]!
    return [value, configSource]
  }
  return { resource, send, alter, describe }
}

t.test('IncrementalAlterConfigs', async (t) => {
  const broker = await TestBroker.start(t, {
    config: { 'log.segment.bytes': '2097152' },
    topics: { t: {}, u: {} },
  })
  const { resource, send, alter, describe } = clientOf(broker)

  t.test('the rate of new connections can be changed for one listener', async (t) => {
    const key = 'listener.name.plaintext.max.connection.creation.rate'
    t.match(await alter(BROKER, '1', [key, SET, 'many']), { errorCode: INVALID_REQUEST })
    t.match(await alter(BROKER, '1', [key, SET, '500']), { errorCode: NONE })
    t.strictSame(await describe(BROKER, '1', key), ['500', 2])
    await alter(BROKER, '1', [key, DELETE, null])
  })

  t.test('every version supports the SET, DELETE and APPEND operations', async (t) => {
    for (const version of versionsOf(API_KEY.INCREMENTAL_ALTER_CONFIGS)) {
      const answer = await send([resource(TOPIC, 't', ['retention.ms', SET, `${version + 1000}`])], { version })
      t.strictSame(answer, [{ errorCode: NONE, errorMessage: null, resourceType: TOPIC, resourceName: 't' }])
      t.strictSame(await describe(TOPIC, 't', 'retention.ms'), [`${version + 1000}`, 1])
    }
    await alter(TOPIC, 't', ['retention.ms', DELETE, null])
    t.strictSame(await describe(TOPIC, 't', 'retention.ms'), ['604800000', 5])
    t.match(await alter(TOPIC, 't', ['cleanup.policy', APPEND, 'compact']), { errorCode: NONE })
    t.strictSame(await describe(TOPIC, 't', 'cleanup.policy'), ['delete,compact', 1], 'appended to the default')
    await alter(TOPIC, 't', ['cleanup.policy', DELETE, null])
  })

  t.test(
    'the change of each resource succeeds or fails independently, and the results are in the order of the request',
    async (t) => {
      const mixed = [
        resource(TOPIC, 'nope', ['retention.ms', SET, '1']),
        resource(BROKER, '99', ['log.retention.ms', SET, '1']),
        resource(TOPIC, 'u', ['retention.ms', SET, '12345']),
      ]
      const expected = [
        { errorCode: UNKNOWN_TOPIC_OR_PARTITION, resourceName: 'nope' },
        { errorCode: INVALID_REQUEST, resourceName: '99' },
        { errorCode: NONE, resourceName: 'u' },
      ]
      t.match(await send(mixed, { validateOnly: true }), expected)
      t.strictSame(await describe(TOPIC, 'u', 'retention.ms'), ['604800000', 5])
      t.match(await send(mixed), expected)
      t.strictSame(await describe(TOPIC, 'u', 'retention.ms'), ['12345', 1])
    },
  )

  t.test(
    'duplicate resources or keys, null values, invalid broker ids and unknown resource types are refused',
    async (t) => {
      const twice = resource(TOPIC, 't', ['retention.ms', SET, '1'])
      t.match(await send([twice, resource(TOPIC, 'u'), twice]), [
        { errorCode: INVALID_REQUEST, resourceName: 't' },
        { errorCode: NONE, resourceName: 'u' },
        { errorCode: INVALID_REQUEST, resourceName: 't' },
      ])
      t.match(await alter(TOPIC, 't', ['retention.ms', SET, null]), { errorCode: INVALID_REQUEST })
      const again = await alter(TOPIC, 't', ['retention.ms', SET, '1'], ['retention.ms', DELETE, null])
      t.match(again, { errorCode: INVALID_REQUEST })
      t.match(await alter(BROKER, 'one', ['log.retention.ms', SET, '1']), { errorCode: INVALID_REQUEST })
      t.match(await alter(99, 'x'), { errorCode: INVALID_REQUEST })
      t.match(await alter(TOPIC, 't', ['retention.ms', SET, 'soon']), { errorCode: INVALID_CONFIG })
      t.strictSame(await describe(TOPIC, 't', 'retention.ms'), ['604800000', 5])
    },
  )

  t.test(
    'changing a broker config fails if the config cannot be changed at runtime, or if the new value is not allowed',
    async (t) => {
      const refused = async (name: string, key: string, value: string) =>
        t.match(await alter(BROKER, name, [key, SET, value]), { errorCode: INVALID_REQUEST }, `${key}=${value}`)
      await refused('1', 'node.id', '2')
      await refused('', 'process.roles', 'broker')
      await refused('', 'cordoned.log.dirs', '/nowhere')
      await refused('', 'log.retention.ms', 'soon')
      await refused('', 'num.network.threads', '7')
      await refused('', 'num.network.threads', '0')
      await refused('1', 'listener.name.sasl.plain.sasl.jaas.config', 'M required user_a="hush";')
      await refused('', 'listener.name.sasl.connections.max.reauth.ms', '1000')
      await refused('1', 'num.io.threads', '17')
      await refused('1', 'num.io.threads', '3')
      await refused('1', 'num.io.threads', 'many')
      await refused('1', 'transaction.max.timeout.ms', '1000')
      await refused('1', 'ssl.keystore.password', 'hush')
      await refused('1', 'sasl.enabled.mechanisms', 'PLAIN')
      await refused('1', 'group.consumer.assignment.interval.ms', '100000')
      await refused('1', 'log.local.retention.ms', '604800001')
      t.match(await alter(BROKER, '1', ['num.io.threads', SET, '16']), { errorCode: NONE })
      t.strictSame(await describe(BROKER, '1', 'num.io.threads'), ['16', 2])
      t.match(
        await alter(BROKER, '1', ['num.io.threads', SET, '32']),
        { errorCode: NONE },
        'at most twice the current value',
      )
      t.match(await alter(BROKER, '1', ['num.io.threads', DELETE, null]), { errorCode: NONE })
      t.match(
        await alter(BROKER, '', ['num.network.threads', SET, '6']),
        { errorCode: NONE },
        'at most twice the current value, for all brokers',
      )
      t.match(await alter(BROKER, '', ['num.network.threads', DELETE, null]), { errorCode: NONE })
      t.match(
        await alter(BROKER, '1', ['node.id', DELETE, null]),
        { errorCode: NONE },
        'it was not set, so nothing changes',
      )
    },
  )

  // Scenario F39 in test/scenarios/README.md: precedence of configs.
  t.test(
    'a topic config overrides a broker config, which overrides the cluster-wide default, which overrides the properties file',
    async (t) => {
      const steps: [type: number, name: string, key: string, value: string, source: number][] = [
        [BROKER, '', 'log.segment.bytes', '3145728', 3],
        [BROKER, '1', 'log.segment.bytes', '4194304', 2],
        [TOPIC, 't', 'segment.bytes', '5242880', 1],
      ]
      const seen = [await describe(TOPIC, 't', 'segment.bytes')]
      t.strictSame(seen, [['2097152', 4]])
      for (const [type, name, key, value, source] of steps) {
        t.match(await alter(type, name, [key, SET, value]), { errorCode: NONE })
        seen.push(await describe(TOPIC, 't', 'segment.bytes'))
        t.strictSame(seen.at(-1), [value, source])
      }
      for (const [type, name, key] of steps.reverse()) {
        t.strictSame(await describe(TOPIC, 't', 'segment.bytes'), seen.pop())
        await alter(type, name, [key, DELETE, null])
      }
      t.strictSame(await describe(TOPIC, 't', 'segment.bytes'), seen.pop())
    },
  )

  t.test(
    'a change of a topic config, or of its cluster-wide default, applies to the next produced batch',
    async (t) => {
      const big = batchOf(['x'.repeat(2000)])
      t.equal((await broker.produce('t', 0, big)).errorCode, NONE)
      await alter(BROKER, '', ['message.max.bytes', SET, '1000'])
      t.equal((await broker.produce('t', 0, big)).errorCode, ErrorCode.MESSAGE_TOO_LARGE)
      await alter(TOPIC, 't', ['max.message.bytes', SET, '3000'])
      t.equal((await broker.produce('t', 0, big)).errorCode, NONE)
      t.equal((await broker.produce('u', 0, big)).errorCode, ErrorCode.MESSAGE_TOO_LARGE)
      await alter(BROKER, '', ['message.max.bytes', DELETE, null])
      t.equal((await broker.produce('u', 0, big)).errorCode, NONE)
    },
  )

  t.test('a changed connection limit applies to the next connection (KIP-226)', async (t) => {
    const other = await broker.connect()
    await alter(BROKER, '', ['max.connections.per.ip', SET, '1'])
    const refused = await broker.connect()
    await refused.closed
    t.equal((await other.send(API_KEY.API_VERSIONS, 0, {})).errorCode, NONE, 'open connections stay')
    await alter(BROKER, '', ['max.connections.per.ip', DELETE, null])
    t.ok(await broker.isResponding())
  })

  t.test('log levels are changed on the broker that receives the request (KIP-412)', async (t) => {
    const errorOf = async (name: string, ...operations: Operation[]) =>
      (await alter(BROKER_LOGGER, name, ...operations)).errorCode
    t.strictSame(await describe(BROKER_LOGGER, '1', 'odradek.replica'), ['ERROR', 6])
    t.equal(await errorOf('1', ['root', SET, 'FATAL'], ['odradek.replica', SET, 'WARN']), NONE)
    t.strictSame(await describe(BROKER_LOGGER, '1', 'odradek.replica'), ['WARN', 6])
    t.strictSame(await describe(BROKER_LOGGER, '1', 'odradek.log'), ['FATAL', 6], 'inherited from root')
    t.equal(await errorOf('1', ['odradek.replica', DELETE, null]), NONE)
    t.strictSame(await describe(BROKER_LOGGER, '1', 'odradek.replica'), ['FATAL', 6])
    t.equal(await errorOf('1', ['root', SET, 'ERROR'], ['nosuch', SET, 'INFO']), INVALID_CONFIG)
    t.strictSame(await describe(BROKER_LOGGER, '1', 'root'), ['FATAL', 6], 'all or none')
    t.equal(await errorOf('1', ['root', SET, 'debug']), INVALID_CONFIG, 'levels are case-sensitive')
    t.equal(await errorOf('1', ['root', DELETE, null]), INVALID_REQUEST)
    t.equal(await errorOf('1', ['root', APPEND, 'INFO']), INVALID_REQUEST)
    t.equal(await errorOf('2', ['root', SET, 'INFO']), INVALID_REQUEST)
    t.equal(await errorOf('', ['root', SET, 'INFO']), INVALID_REQUEST)
    await alter(BROKER_LOGGER, '1', ['root', SET, 'ERROR'])
  })

  t.test(
    'a group config is refused if its key is unknown, or if its value is invalid or outside the range that the broker allows',
    async (t) => {
      const errorOf = async (key: string, value: string, operation = SET) =>
        (await alter(GROUP, 'g', [key, operation, value])).errorCode
      t.strictSame(await describe(GROUP, 'g', 'consumer.session.timeout.ms'), ['45000', 5])
      t.equal(await errorOf('consumer.session.timeout.ms', '50000'), NONE)
      t.strictSame(await describe(GROUP, 'g', 'consumer.session.timeout.ms'), ['50000', 8])
      for (const [key, value] of [
        ['consumer.session.timeout.ms', '1'],
        ['consumer.session.timeout.ms', '60001'],
        ['consumer.heartbeat.interval.ms', 'often'],
        ['share.auto.offset.reset', 'by_duration:1h'],
        ['share.delivery.count.limit', '11'],
        ['streams.num.standby.replicas', '3'],
        ['streams.assignor.name', 'fair'],
        ['errors.deadletterqueue.topic.name', '__dlq'],
        ['no.such.key', '1'],
      ] as const)
        t.equal(await errorOf(key, value), INVALID_CONFIG, `${key}=${value}`)
      t.equal(await errorOf('share.auto.offset.reset', 'by_duration:PT1H30M'), NONE)
      t.match(await alter(GROUP, '', ['consumer.session.timeout.ms', SET, '50000']), { errorCode: INVALID_REQUEST })
    },
  )

  t.test(
    'invalid subscriptions to client metrics are refused, and ListConfigResources lists a valid subscription (KIP-714)',
    async (t) => {
      const subscribe = (...values: [string, string][]) =>
        alter(CLIENT_METRICS, 'lag', ...values.map(([key, value]): Operation => [key, SET, value]))
      t.strictSame(await describe(CLIENT_METRICS, 'lag', 'interval.ms'), ['300000', 5])
      t.match(await subscribe(['interval.ms', '1000'], ['match', 'client_id=a.*,client_source_port=1']), {
        errorCode: NONE,
      })
      t.strictSame(await describe(CLIENT_METRICS, 'lag', 'interval.ms'), ['1000', 7])
      t.match(await subscribe(['interval.ms', '99']), { errorCode: INVALID_REQUEST })
      t.match(await subscribe(['no.such.key', '99']), { errorCode: INVALID_REQUEST })
      t.match(await subscribe(['match', 'client=a']), { errorCode: INVALID_CONFIG })
      t.match(await subscribe(['match', 'client_id=[']), { errorCode: INVALID_CONFIG })
      const { configResources } = await broker.send(API_KEY.LIST_CONFIG_RESOURCES, 1, {
        resourceTypes: [CLIENT_METRICS, GROUP],
      })
      t.strictSame(configResources, [
        { resourceName: 'lag', resourceType: CLIENT_METRICS },
        { resourceName: 'g', resourceType: GROUP },
      ])
    },
  )

  t.test('setting remote.storage.enable=true fails with the same error message as in Apache Kafka', async (t) => {
    const message =
      'Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.'
    const refused = { errorCode: INVALID_CONFIG, errorMessage: message }
    t.match(await alter(TOPIC, 't', ['remote.storage.enable', SET, 'true']), refused)
    t.match(await alter(TOPIC, 't', ['remote.storage.enable', SET, 'false']), { errorCode: NONE })
    const topic = { name: 'tiered', numPartitions: 1, replicationFactor: 1, assignments: [] }
    const configs = [{ name: 'remote.storage.enable', value: 'true' }]
    const created = await broker.send(API_KEY.CREATE_TOPICS, 5, { topics: [{ ...topic, configs }], timeoutMs: 1000 })
    t.match(created.topics[0], refused)
  })

  t.test('an unknown broker config is stored, but DescribeConfigs does not reveal its value', async (t) => {
    await alter(BROKER, '', ['plugin.secret', SET, 'abc'])
    t.strictSame(await describe(BROKER, '', 'plugin.secret'), [null, 3])
    t.strictSame(await describe(BROKER, '1', 'plugin.secret'), [null, 3])
    await alter(BROKER, '1', ['plugin.secret', SET, 'def'])
    t.strictSame(await describe(BROKER, '1', 'plugin.secret'), [null, 2])
    t.match(await alter(TOPIC, 't', ['plugin.secret', SET, 'abc']), { errorCode: INVALID_CONFIG })
  })

  t.test('an unknown topic config is refused even if its name is too long to quote in the error', async (t) => {
    t.match(await alter(TOPIC, 't', ['x'.repeat(32767), SET, '1']), { errorCode: INVALID_CONFIG })
  })
})

/** Created outside the test, so that the directory is not deleted before the test's brokers have stopped. */
const dataDir = join(temporaryDir(), 'configs')

// Scenario F39 in test/scenarios/README.md: precedence of configs.
t.test('dynamic configs survive a restart', async (t) => {
  const first = await TestBroker.start(t, { dataDir, topics: { t: {} } })
  const { alter } = clientOf(first)
  await alter(BROKER, '', ['log.retention.ms', SET, '111'])
  await alter(BROKER, '1', ['log.retention.ms', SET, '222'])
  await alter(BROKER, '', ['log.segment.bytes', SET, '1048576'])
  await alter(TOPIC, 't', ['segment.bytes', SET, '2097152'])
  await first.stop()
  const { describe } = clientOf(await TestBroker.start(t, { dataDir }))
  t.strictSame(await describe(TOPIC, 't', 'retention.ms'), ['222', 2])
  t.strictSame(await describe(BROKER, '1', 'log.segment.bytes'), ['1048576', 3])
  t.strictSame(await describe(TOPIC, 't', 'segment.bytes'), ['2097152', 1])
})

t.test('a controller that is asked directly lifts cordons but adds none, and changes its log levels', async (t) => {
  const node = await GuardedNode.start(t)
  await node.allowAllBut()
  const alter = async (
    on: 'broker' | 'controller',
    resourceType: number,
    [name, configOperation, value]: Operation,
  ) => {
    const resources = [{ resourceType, resourceName: '1', configs: [{ name, configOperation, value }] }]
    const { responses } = await node.ask(API_KEY.INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false }, on)
    return responses[0]!.errorCode
  }
  const key = 'cordoned.log.dirs'
  t.equal(await alter('controller', BROKER, [key, SET, '*']), INVALID_CONFIG)
  t.equal(await alter('broker', BROKER, [key, SET, '*']), NONE)
  t.equal(await alter('controller', BROKER, [key, SET, '*']), NONE)
  t.equal(await alter('controller', BROKER, [key, APPEND, '/other']), INVALID_CONFIG)
  t.equal(await alter('controller', BROKER, [key, SET, '']), NONE)

  t.equal(await alter('controller', BROKER_LOGGER, ['root', SET, 'FATAL']), NONE)
  const resources = [{ resourceType: BROKER_LOGGER, resourceName: '1', configurationKeys: ['root'] }]
  const { results } = await node.ask(API_KEY.DESCRIBE_CONFIGS, 4, { resources }, 'controller')
  t.match(results[0]!.configs, [{ name: 'root', value: 'FATAL' }])
})
