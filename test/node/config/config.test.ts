import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t from 'tap'
import { removeTemporaryDirectory } from '../../../src/base/system/temporary-directory.ts'
import { ConfigError, readPropertiesFile, resolveConfig } from '../../../src/node/config/config.ts'
import { readNodeConfig, readReferredFile } from '../../../src/node/config/config-files.ts'
import { keyOfVariable, mergeSources, parseTopicSpec } from '../../../src/node/config/config-sources.ts'
import { setUp } from '../../../src/node/config/options.ts'

t.test(
  'the sources of a config value are, from highest to lowest precedence, a flag, the environment, the properties file and the default',
  async (t) => {
    const flags = { 'num.partitions': '1' }
    const environment = { KAFKA_NUM_PARTITIONS: '2', KAFKA_LOG_RETENTION_HOURS: '2' }
    const file = { 'num.partitions': '3', 'log.retention.hours': '3', 'fetch.max.bytes': '3000' }
    const { values, given } = resolveConfig({ flags, environment, file })
    t.equal(values['num.partitions'], 1, 'flag')
    t.equal(values['log.retention.hours'], 2, 'environment')
    t.equal(values['fetch.max.bytes'], 3000, 'file')
    t.equal(values['log.segment.bytes'], 1073741824, 'default')
    t.strictSame([...given.keys()].sort(), ['broker.id', 'fetch.max.bytes', 'log.retention.hours', 'num.partitions'])
  },
)

t.test(
  'when command-line flags, environment variables and a config file are merged, each setting records which of the three supplied its value',
  async (t) => {
    const merged = mergeSources({
      flags: { a: '1' },
      environment: { KAFKA_A: '2', KAFKA_B: '2' },
      file: { b: '3', c: '3' },
    })
    t.strictSame(Object.fromEntries(merged), {
      a: { value: '1', source: 'flag' },
      b: { value: '2', source: 'environment' },
      c: { value: '3', source: 'file' },
    })
  },
)

t.test('environment variables map to keys as in the apache/kafka and bitnami images', async (t) => {
  const keys: [string, string | undefined][] = [
    ['KAFKA_LOG_DIRS', 'log.dirs'],
    ['KAFKA_CFG_LOG_DIRS', 'log.dirs'],
    ['KAFKA_ADVERTISED_LISTENERS', 'advertised.listeners'],
    ['KAFKA_A__B', 'a_b'],
    ['KAFKA_A___B', 'a-b'],
    ['KAFKA_A_B__C___D', 'a.b_c-d'],
    ['KAFKA_CREATE_TOPICS', undefined],
    ['KAFKA_HEAP_OPTS', undefined],
    ['KAFKA_', undefined],
    ['PATH', undefined],
  ]
  for (const [name, key] of keys) t.equal(keyOfVariable(name), key, name)
})

t.test('broker.id is read as node.id', async (t) => {
  t.equal(resolveConfig({ file: { 'broker.id': '7' } }).values['node.id'], 7)
  t.equal(resolveConfig({ file: { 'broker.id': '7', 'node.id': '8' } }).values['node.id'], 8, 'node.id wins')
})

t.test('a misspelt key causes a warning that suggests the most similar key', async (t) => {
  const meant = {
    'num.partition': 'num.partitions',
    'sasl.enabled.mechanism': 'sasl.enabled.mechanisms',
    'socket.request.max.byte': 'socket.request.max.bytes',
    'ssl.keystore.locaton': 'ssl.keystore.location',
    'transaction.state.log.min.irs': 'transaction.state.log.min.isr',
    'retention.ms': 'log.retention.ms',
    'listener.name.external.ssl.keystore.locaton': 'listener.name.external.ssl.keystore.location',
    'listener.name.external.plain.sasl.jaas.confg': 'listener.name.external.plain.sasl.jaas.config',
  }
  for (const [typed, key] of Object.entries(meant)) {
    const warning = `unknown configuration key ${typed}: did you mean ${key}?`
    const { warnings, given } = resolveConfig({ file: { [typed]: '3' } })
    t.strictSame(warnings, [warning], 'in a file')
    t.notOk(given.has(typed))
    t.strictSame(resolveConfig({ flags: { [typed]: '3' } }).warnings, [warning], 'on the command line')
  }
  const environment = { KAFKA_NUM_PARTITION: '3', KAFKA_CFG_NUM_PARTITIONEN: '3', KAFKA_CFG_WINDOW: '3' }
  t.strictSame(resolveConfig({ environment }).warnings, [
    'unknown configuration key num.partition (KAFKA_NUM_PARTITION): did you mean num.partitions?',
    'unknown configuration key num.partitionen (KAFKA_CFG_NUM_PARTITIONEN): did you mean num.partitions?',
    'unknown configuration key window (KAFKA_CFG_WINDOW)',
  ])
})

t.test(
  'no warning is given for the config keys of plug-ins or for the environment variables of other programs',
  async (t) => {
    const quiet = (file: Record<string, string>, environment = {}) =>
      t.strictSame(resolveConfig({ file, environment }).warnings, [], Object.keys({ ...file, ...environment }).join())
    quiet({ 'listener.name.external.scram-sha-512.sasl.jaas.config': 'x' })
    quiet({ 'listener.name.external.acme.tenant': 'x' })
    // There is no warning for the environment variables of clients, or for the variables that Kubernetes sets for a
    // service named kafka.
    quiet({}, { KAFKA_BOOTSTRAP_SERVERS: 'a:1', KAFKA_PORT_9092_TCP_ADDR: '10.0.0.1', KAFKA_SERVICE_HOST: '10.0.0.1' })
  },
)

t.test(
  'a single warning lists all settings that the broker ignores, except those that are set to their default value',
  async (t) => {
    const warningsOf = (file: Record<string, string>) => resolveConfig({ file }).warnings
    const set = {
      'num.io.threads': '16',
      'metrics.num.samples': '3',
      'zookeeper.connect': 'z',
    }
    t.strictSame(warningsOf({ ...set, 'num.partitions': '3', 'background.threads': '10' }), [
      'these settings have no effect here: num.io.threads, metrics.num.samples, zookeeper.connect',
    ])
    t.strictSame(warningsOf({ 'metric.reporters': 'com.acme.Reporter', 'acme.url': 'http://a' }), [
      'these settings have no effect here: metric.reporters, acme.url',
    ])
    t.strictSame(warningsOf({ 'metrics.num.samples': '2', 'num.io.threads': '8' }), [])
  },
)

t.test('an invalid value is an error that names the key', async (t) => {
  for (const [key, value] of [
    ['num.partitions', 'three'],
    ['num.partitions', '0'],
    ['log.segment.bytes', '14'],
    ['auto.create.topics.enable', 'perhaps'],
    ['log.cleanup.policy', 'shred'],
    ['controller.quorum.election.timeout.ms', '0'],
    ['controller.quorum.fetch.timeout.ms', '-1'],
    ['log.retention.ms', '0'],
    ['log.roll.ms', '0'],
    ['num.io.threads', 'many'],
    ['num.io.threads', '0'],
    ['ssl.client.auth', 'perhaps'],
  ] as const) {
    const attempt = () => resolveConfig({ flags: { [key]: value } })
    t.throws(attempt, ConfigError)
    t.throws(attempt, { message: new RegExp(`${key.replaceAll('.', '\\.')}.*`) })
  }
})

t.test('invalid combinations of config values are refused', async (t) => {
  const refused = (file: Record<string, string>, message: RegExp) =>
    t.throws(() => resolveConfig({ file }), { name: 'ConfigError', message })
  refused({ 'group.consumer.session.timeout.ms': '100000' }, /^group\.consumer\.session.*from 45000 to 60000$/)
  refused({ 'group.share.min.heartbeat.interval.ms': '20000' }, /is more than group\.share\.max\.heartbeat/)
  refused({ 'max.connections.per.ip': '0' }, /max\.connections\.per\.ip\.overrides/)
})

t.test("Apache Kafka's own server.properties causes no warning", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-config-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const path = join(dir, 'server.properties')
  writeFileSync(
    path,
    [
      '# The role of this server.',
      'process.roles=broker,controller',
      'node.id=1',
      'controller.quorum.bootstrap.servers=localhost:9093',
      'listeners=PLAINTEXT://:9092,CONTROLLER://:9093',
      'inter.broker.listener.name=PLAINTEXT',
      'advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093',
      'controller.listener.names=CONTROLLER',
      'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL',
      'num.network.threads=3',
      'num.io.threads=8',
      'socket.send.buffer.bytes=102400',
      'socket.receive.buffer.bytes=102400',
      'socket.request.max.bytes=104857600',
      'log.dirs=/tmp/kraft-combined-logs',
      'num.partitions=1',
      'num.recovery.threads.per.data.dir=2',
      'offsets.topic.replication.factor=1',
      'share.coordinator.state.topic.replication.factor=1',
      'share.coordinator.state.topic.min.isr=1',
      'transaction.state.log.replication.factor=1',
      'transaction.state.log.min.isr=1',
      'log.retention.hours=168',
      'log.segment.bytes=1073741824',
      'log.retention.check.interval.ms=300000',
    ].join('\n'),
  )
  const { values, warnings } = resolveConfig({ file: readPropertiesFile(path) })
  t.strictSame(warnings, [])
  t.strictSame(values['log.dirs'], ['/tmp/kraft-combined-logs'])
  t.strictSame(values.listeners, ['PLAINTEXT://:9092', 'CONTROLLER://:9093'])
})

t.test('a properties file is read correctly in each supported text encoding', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-config-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const text = 'broker.rack=Überlingen\r\nnum.partitions = 3\r\n'
  const mark = '\ufeff'
  const files = {
    'UTF-8': Buffer.from(text),
    'Latin-1, as Java reads it': Buffer.from(text, 'latin1'),
    'UTF-8 with a byte-order mark': Buffer.from(mark + text),
    'UTF-16': Buffer.from(mark + text, 'utf16le'),
    'UTF-16, big endian': Buffer.from(mark + text, 'utf16le').swap16(),
    'line ends of old Macs, and none at the end': Buffer.from(text.replaceAll('\n', '').trimEnd()),
    'escapes of Java': Buffer.from(text.replace('Ü', '\\u00dc')),
  }
  for (const [name, bytes] of Object.entries(files)) {
    const path = join(dir, 'server.properties')
    writeFileSync(path, bytes)
    t.strictSame(readPropertiesFile(path), { 'broker.rack': 'Überlingen', 'num.partitions': '3' }, name)
  }
  const path = join(dir, 'unmarked.properties')
  writeFileSync(path, Buffer.from(text, 'utf16le'))
  t.throws(() => readPropertiesFile(path), { name: 'ConfigError', message: /unmarked\.properties.*not text in UTF-8/ })
})

t.test('a setting in UTF-8 is not read as Latin-1 because of another line', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-config-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const path = join(dir, 'server.properties')
  const save = (latin1: string, utf8: string) =>
    writeFileSync(path, Buffer.concat([Buffer.from(latin1, 'latin1'), Buffer.from(utf8)]))
  save('# für Köln\r\n\r\n', 'ssl.key.password=Müller\r\n')
  for (const read of [readPropertiesFile, readNodeConfig, readReferredFile])
    t.throws(() => read(path), /line 3 looks like UTF-8, but line 1 does not; save the file as UTF-8$/)
  save('broker.rack=Köln\n', '  # für Köln\n')
  t.strictSame(readPropertiesFile(path), { 'broker.rack': 'Köln' }, 'a comment in UTF-8 changes no setting')
  save('', 'broker.rack=Ã¼\n')
  t.strictSame(readPropertiesFile(path), { 'broker.rack': 'Ã¼' }, 'valid UTF-8 is never in doubt')
})

t.test('the error for a missing properties file names the path of the file', async (t) => {
  t.throws(() => readPropertiesFile('/nowhere/server.properties'), {
    name: 'ConfigError',
    message: /\/nowhere\/server\.properties does not exist/,
  })
})

t.test(
  'a topic specification is parsed as name:partitions:replication factor, where both numbers are optional',
  async (t) => {
    t.match(parseTopicSpec('orders'), { name: 'orders', partitions: 1, replicationFactor: -1 })
    t.match(parseTopicSpec('orders:3'), { name: 'orders', partitions: 3, replicationFactor: -1 })
    t.match(parseTopicSpec(' orders:3:2 '), { name: 'orders', partitions: 3, replicationFactor: 2 })
    for (const spec of ['', ':3', 'orders:many', 'orders:3:many', 'orders:1.5'])
      t.throws(() => parseTopicSpec(spec), { name: 'ConfigError', message: /^Topic ".*".*write name:partitions/ })
  },
)

t.test('the startup configuration of a node', async (t) => {
  t.test('takes port, host and data directory from flags in preference to the file and the environment', async (t) => {
    const dataDir = join(tmpdir(), 'odradek-never-made')
    const { config, dataDirs, temporary } = setUp({
      port: 1234,
      dataDir,
      environment: { KAFKA_LOG_DIRS: '/other', KAFKA_LISTENERS: 'PLAINTEXT://:1' },
      file: { 'log.dirs': '/another' },
    })
    t.strictSame(config.values.listeners, ['PLAINTEXT://localhost:1234'])
    t.strictSame(dataDirs, [dataDir])
    t.equal(temporary, false)
  })

  t.test('writes an IPv6 host in brackets in the listeners setting, as in PLAINTEXT://[::1]:0', async (t) => {
    const { config } = setUp({ host: '::1', port: 0, dataDir: '/x' })
    t.strictSame(config.values.listeners, ['PLAINTEXT://[::1]:0'])
  })

  t.test('has a temporary data directory if none is given', async (t) => {
    const { dataDirs, temporary } = setUp({ port: 0 })
    t.teardown(() => removeTemporaryDirectory(dataDirs[0]!))
    t.equal(temporary, true)
    t.equal(dataDirs.length, 1)
  })

  t.test('takes topics and cluster id from the environment', async (t) => {
    const environment = { KAFKA_CREATE_TOPICS: 'a:2:1,b', CLUSTER_ID: '4L6g3nShT-eMCtK--X86sw' }
    const { topics, clusterId } = setUp({ port: 0, dataDir: '/x', environment })
    t.match(topics, [
      { name: 'a', partitions: 2 },
      { name: 'b', partitions: 1 },
    ])
    t.equal(clusterId, '4L6g3nShT-eMCtK--X86sw')
  })

  t.test('derives the same cluster id on all nodes from the addresses of the quorum', async (t) => {
    const idOf = (flags: Record<string, string>) => setUp({ port: 0, dataDir: '/x', flags }).freshClusterId
    const voters = idOf({ 'controller.quorum.voters': '1@a:1,2@b:1' })
    t.match(voters, /^[\w][\w-]{21}$/)
    t.equal(idOf({ 'controller.quorum.voters': '2@b:1,1@a:1', 'node.id': '2' }), voters, 'in any order')
    t.not(idOf({ 'controller.quorum.voters': '1@a:1,2@c:1' }), voters)
    t.match(idOf({ 'controller.quorum.bootstrap.servers': 'a:1,b:1' }), /^[\w][\w-]{21}$/)
    t.equal(idOf({}), undefined, 'a sole node takes a random one')
  })

  t.test('takes the log level from the environment', async (t) => {
    const environment = { KAFKA_LOG4J_ROOT_LOGLEVEL: 'DEBUG' }
    t.equal(setUp({ port: 0, dataDir: '/x', environment }).logLevel, 'debug')
    t.equal(setUp({ port: 0, dataDir: '/x', environment, logLevel: 'error' }).logLevel, 'error')
    t.equal(setUp({ port: 0, dataDir: '/x' }).logLevel, 'info')
  })
})

t.test(
  'a setting that the broker ignores causes a warning, and a setting that the broker uses causes none',
  async (t) => {
    const warningsOf = (key: string, value: string) => resolveConfig({ file: { [key]: value } }).warnings
    for (const key of ['listener.name.plaintext.max.connections', 'compression.lz4.level', 'remote.log.reader.threads'])
      t.strictSame(warningsOf(key, '2'), [`these settings have no effect here: ${key}`])
    t.strictSame(warningsOf('max.connections.per.ip.overrides', '127.0.0.1:5,::1:5,db:5'), [
      'max.connections.per.ip.overrides: the host name db has no effect here; give its IP address',
    ])
    t.strictSame(warningsOf('log.preallocate', 'true'), [])
    t.strictSame(warningsOf('listener.name.plaintext.max.connection.creation.rate', '5'), [])
  },
)

t.test('a .env file is read as Compose reads it, and no line of it is dropped', async (t) => {
  const dir = t.testdir()
  const read = (...lines: string[]) => {
    writeFileSync(join(dir, '.env'), lines.join('\n'))
    return readNodeConfig(join(dir, '.env')).environment
  }
  const braced = (text: string) => `\${${text}}`
  t.same(read('KAFKA_NUM_PARTITIONS: 3'), { KAFKA_NUM_PARTITIONS: '3' })
  t.same(read('KAFKA_A=a:b', 'KAFKA_B: "x://y:1" # c', 'KAFKA_SCRAM-SHA-256_C:c=d', 'PASSED_ON'), {
    KAFKA_A: 'a:b',
    KAFKA_B: 'x://y:1',
    'KAFKA_SCRAM-SHA-256_C': 'c=d',
  })
  for (const [value, expected] of [
    [`$OWN:${braced('OWN')}`, 'h:h'],
    [`"${braced('PATH')}"`, process.env.PATH],
    [braced(`UNSET:-${braced('OWN')}`) + braced('EMPTY:-a') + braced('EMPTY-b') + braced('OWN:+c'), 'hac'],
    ['"a\\n\\$OWN $$OWN\\\\n"', 'a\n$OWN $OWN\\n'],
    ["'pa$$word $OWN'", 'pa$$word $OWN'],
    [braced('file:/a:b'), braced('file:/a:b')],
  ])
    t.equal(read('OWN=h', 'EMPTY=', `KAFKA_A=${value}`).KAFKA_A, expected, `${value}`)
  t.throws(() => read('KAFKA_A=pa$sword'), { message: /KAFKA_A refers to a variable that is not set.*single quotes/ })
  for (const line of ['KAFKA_B 3', 'KAFKA_B="open', '- KAFKA_B=3'])
    t.throws(() => read("KAFKA_A='two", "lines'", line), { message: /line 3 is not of the form NAME=value/ })
})

t.test(
  'a .env file can serve as the config file, and may contain comments, export prefixes, quoted values and multi-line values',
  async (t) => {
    const text = [
      '# the broker',
      'KAFKA_NUM_PARTITIONS=3 # for tests',
      'export KAFKA_CFG_BROKER_RACK="a \\"b\\" # c"',
      "KAFKA_SASL_JAAS_CONFIG='first",
      "  com.example.Module second'",
      'KAFKA_SSL_KEY_PASSWORD=a#b\\c',
      'CLUSTER_ID=',
    ].join('\r\n')
    const dir = t.testdir({
      '.env': Buffer.from(`\uFEFF${text}`, 'utf16le'),
      'mixed.properties': 'KAFKA_NUM_PARTITIONS=3\nnode.id=2',
    })
    const sources = readNodeConfig(join(dir, '.env'))
    t.strictSame(sources.environment, {
      KAFKA_NUM_PARTITIONS: '3',
      KAFKA_CFG_BROKER_RACK: 'a "b" # c',
      KAFKA_SASL_JAAS_CONFIG: 'first\n  com.example.Module second',
      KAFKA_SSL_KEY_PASSWORD: 'a#b\\c',
      CLUSTER_ID: '',
    })
    t.match(resolveConfig(sources), { values: { 'num.partitions': 3 }, warnings: { length: 0 } })
    t.strictSame(resolveConfig(readNodeConfig(join(dir, 'mixed.properties'))).warnings, [
      'unknown configuration key KAFKA_NUM_PARTITIONS: did you mean num.partitions?',
    ])
  },
)

t.test(
  'with odradek.controls.enable and an authorizer but no odradek.controls.token, a warning says that the test controls ignore ACLs',
  async (t) => {
    const controls = { 'odradek.admin.listener': '0', 'odradek.controls.enable': 'true' }
    const file = { ...controls, 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
    t.match(resolveConfig({ file }).warnings, [/^the test controls ignore ACLs.*set odradek\.controls\.token$/])
    t.strictSame(resolveConfig({ file: { ...file, 'odradek.controls.token': 'a' } }).warnings, [])
    t.strictSame(resolveConfig({ file: controls }).warnings, [])
  },
)
