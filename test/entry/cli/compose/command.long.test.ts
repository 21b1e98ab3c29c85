import { chmodSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { parse } from 'yaml'
import { runCommand } from '../command.ts'

const sample = (name: string) =>
  readFileSync(`test/entry/cli/compose/files/${name}.yml`, 'utf8').replaceAll('\r\n', '\n')

/**
 * Runs `odradek compose` on a Compose file with this content. Returns the command's result, and the content of the file
 * afterwards.
 */
async function compose(t: Test, content: string | Buffer, ...flags: string[]) {
  const path = join(t.testdir({ 'compose.yml': content }), 'compose.yml')
  const result = await runCommand(['compose', path, ...flags])
  return { ...result, stderr: result.stderr.replaceAll(path, 'FILE'), file: readFileSync(path) }
}

const servicesOf = async (t: Test, services: object) => {
  const { stdout, stderr } = await compose(t, JSON.stringify({ services }))
  return { services: parse(stdout, { merge: true }).services, stderr }
}

const broker = (environment: object = {}) => ({ image: 'wurstmeister/kafka', environment })

t.test(
  'odradek compose converts a stack of Kafka, ZooKeeper, a schema registry and a UI to a KRaft quorum, and keeps the YAML comments and anchors',
  async (t) => {
    const { code, stdout, stderr, file } = await compose(t, sample('stack'))
    t.same([code, stdout, String(file)], [0, sample('stack.odradek'), sample('stack')])
    t.match(stderr, /^changed {2}kafka1, kafka2: they form one KRaft cluster/m)
    t.match(stderr, /^left {5}connect: Odradek does not include Kafka Connect/m)
  },
)

t.test(
  'converting a Compose file from Kafka to Odradek preserves the YAML style of its `environment`, `links` and `ports` sections',
  async (t) => {
    t.equal((await compose(t, sample('list'))).stdout, sample('list.odradek'))
  },
)

t.test('a Bitnami broker with a volume keeps the user that owns its data', async (t) => {
  const plain = { image: 'docker.io/bitnami/kafka:3.7' }
  const stored = { ...plain, volumes: ['data:/bitnami'] }
  const { services } = await servicesOf(t, { plain, stored, root: { ...stored, user: 'root' } })
  t.same([services.plain.user, services.stored.user, services.root.user], [undefined, '1001:root', 'root'])
})

t.test('odradek compose does not change a file that it has already converted', async (t) => {
  const { stdout, stderr } = await compose(t, sample('stack.odradek'))
  t.same([stdout, stderr.split('\n')[0]], [sample('stack.odradek'), 'The file already uses Odradek.'])
})

t.test(
  'odradek compose --write preserves the CRLF line endings, byte-order mark and UTF-16 encoding of a file',
  async (t) => {
    const encodings = [
      (text: string) => Buffer.from(text.replaceAll('\n', '\r\n')),
      (text: string) => Buffer.from(`\ufeff${text}`),
      (text: string) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'),
      (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
    ]
    for (const encode of encodings) {
      const { stdout, file } = await compose(t, encode(sample('stack')), '--write')
      t.same([stdout, file], ['', encode(sample('stack.odradek'))])
    }
  },
)

t.test(
  'a file that is not valid YAML or has no Kafka broker is refused with a line number, and is left unchanged',
  async (t) => {
    const laughs = Array.from({ length: 30 }, (_, level) => `l${level + 1}: &l${level + 1} [*l${level}, *l${level}]`)
    const cases = [
      ['services:\n  kafka:\n    image: a\n   ports: []\n', /FILE, line 4: this is not valid YAML/],
      ['services:\n  kafka: *missing\n', /FILE, line 2: .*no anchor &missing/],
      ['name: shop\nservices:\n  db:\n    image: postgres\n', /FILE, line 2: no service is a broker/],
      ['', /FILE, line 1: no service is a broker/],
      [`l0: &l0 x\n${laughs.join('\n')}`, /FILE, line \d+: the file is too large/],
      [`a: ${'['.repeat(20_000)}`, /FILE, line 1: /],
      ['a: &a [*a]', /FILE, line 1: .*too deeply nested/],
    ] as const
    for (const [text, stderr] of cases) {
      const { file, ...result } = await compose(t, text, '--write')
      t.match({ ...result, isUnchanged: String(file) === text }, { code: 1, stderr, isUnchanged: true })
    }
  },
)

t.test(
  'brokers that use different ZooKeeper services remain separate clusters, and each cluster gets its own schema registry',
  async (t) => {
    const { services } = await servicesOf(t, {
      a: broker({ KAFKA_ZOOKEEPER_CONNECT: 'zk-a:2181' }),
      b: broker({ KAFKA_ZOOKEEPER_CONNECT: 'zk-b:2181' }),
      schemas: { image: 'confluentinc/cp-schema-registry', environment: { SERVERS: 'PLAINTEXT://b:9092' } },
    })
    t.strictSame(services, {
      a: { image: 'odradek' },
      b: { image: 'odradek', command: 'start --schema-registry 8081', networks: { default: { aliases: ['schemas'] } } },
    })
  },
)

t.test('brokers that have no configured id get the ids 1, 2 and so on when a Compose file is converted', async (t) => {
  const environment = { KAFKA_ZOOKEEPER_CONNECT: 'zk', KAFKA_BROKER_ID: -1 }
  const { services } = await servicesOf(t, { a: broker(environment), b: broker(environment) })
  t.has(services.b.environment, { KAFKA_NODE_ID: 2, KAFKA_CONTROLLER_QUORUM_VOTERS: '1@a:9093,2@b:9093' })
  t.notOk('KAFKA_BROKER_ID' in services.b.environment)
})

t.test(
  'odradek compose keeps ZooKeeper if a non-Kafka service needs it, and keeps a schema registry that uses TLS',
  async (t) => {
    const { services, stderr } = await servicesOf(t, {
      zk: { image: 'zookeeper' },
      kafka: broker({ KAFKA_ZOOKEEPER_CONNECT: 'zk:2181' }),
      solr: { image: 'solr', environment: { ZK_HOST: 'zk:2181' } },
      schemas: {
        image: 'confluentinc/cp-schema-registry',
        environment: { SCHEMA_REGISTRY_LISTENERS: 'https://:8081' },
      },
    })
    t.same(Object.keys(services), ['zk', 'kafka', 'solr', 'schemas'])
    t.match(stderr, /left +schemas: it has TLS.*\nleft +zk: solr refers to ZooKeeper/)
  },
)

t.test('odradek compose removes a Kafka UI service unless the UI requires a login or is read-only', async (t) => {
  const ui = (environment: object) => ({ image: 'provectuslabs/kafka-ui', environment })
  const { services, stderr } = await servicesOf(t, {
    kafka: broker(),
    login: ui({ AUTH_TYPE: 'LOGIN_FORM' }),
    viewer: ui({ KAFKA_CLUSTERS_0_READONLY: true }),
    open: ui({ AUTH_TYPE: 'DISABLED' }),
  })
  t.same(Object.keys(services), ['kafka', 'login', 'viewer'])
  t.match(stderr, /left +login: it has a login/)
})

t.test(
  'if the brokers in a Compose file require SASL, the conversion to Odradek does not replace the schema registry service with the built-in registry',
  async (t) => {
    const environment = { KAFKA_ZOOKEEPER_CONNECT: 'zk', KAFKA_LISTENERS: 'SASL_SSL://:9092' }
    const { services, stderr } = await servicesOf(t, {
      a: broker(environment),
      b: broker(environment),
      schemas: { image: 'confluentinc/cp-schema-registry' },
    })
    t.same(Object.keys(services), ['a', 'b', 'schemas'])
    t.equal(services.a.environment.KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, 'SASL_SSL:SASL_SSL,CONTROLLER:SASL_PLAINTEXT')
    t.match(stderr, /left +a, b: the new listener CONTROLLER has no TLS.*\nleft +schemas: the brokers require/)
  },
)

t.test(
  'a broker started by a shell script cannot take the --schema-registry flag, so `odradek compose` sets the equivalent environment variable',
  async (t) => {
    const { services } = await servicesOf(t, {
      kafka: { ...broker(), command: ['bash', '-c', '/etc/confluent/docker/run'] },
      schemas: { image: 'bitnami/schema-registry:7' },
    })
    t.same(services.kafka.environment, { KAFKA_ODRADEK_SCHEMA_REGISTRY_LISTENER: 8081 })
  },
)

t.test(
  'converting a Compose file to Odradek replaces --zookeeper with --bootstrap-server in a service that runs kafka-topics.sh',
  async (t) => {
    const { services, stderr } = await servicesOf(t, {
      kafka: broker({ KAFKA_ADVERTISED_LISTENERS: 'HOST://localhost:9092, INSIDE://kafka:29092' }),
      setup: { image: 'wurstmeister/kafka', command: ['sh', '-c', 'kafka-topics.sh --zookeeper zk:2181/kafka --list'] },
    })
    t.same(services.setup.command, ['sh', '-c', 'kafka-topics.sh --bootstrap-server kafka:29092 --list'])
    t.notMatch(stderr, /uses ZooKeeper/)
  },
)

t.test(
  "converting a Compose file from Redpanda to Odradek turns the broker's flags into environment variables, and leaves a service that runs rpk unchanged",
  async (t) => {
    const image = 'redpandadata/redpanda:v24.2.7'
    const rpk = { image, entrypoint: 'rpk topic create orders' }
    const { services } = await servicesOf(t, {
      kafka: {
        image,
        command: ['redpanda', 'start', '--kafka-addr=in://0.0.0.0:1', '--advertise-kafka-addr in://kafka:1'],
        healthcheck: { test: 'rpk cluster health' },
      },
      rpk,
    })
    const environment = {
      KAFKA_LISTENERS: 'in://0.0.0.0:1',
      KAFKA_ADVERTISED_LISTENERS: 'in://kafka:1',
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'IN:PLAINTEXT',
    }
    t.strictSame(services, { kafka: { image: 'odradek', command: 'start --schema-registry 8081', environment }, rpk })
  },
)

t.test('odradek compose --write preserves permissions that the umask would remove', async (t) => {
  const path = join(t.testdir({ 'compose.yml': sample('list') }), 'compose.yml')
  chmodSync(path, 0o666)
  const { mode } = statSync(path)
  await runCommand(['compose', path, '--write'])
  t.same([readFileSync(path, 'utf8'), statSync(path).mode], [sample('list.odradek'), mode])
})

t.test('if the result would not start, the exit code is 1 and --write leaves the file unchanged', async (t) => {
  const text = JSON.stringify({ services: { kafka: broker({ KAFKA_NUM_PARTITIONS: 'many' }) } })
  const { code, stderr, file } = await compose(t, text, '--write')
  t.same([code, String(file)], [1, text])
  t.match(stderr, /^blocked +kafka: .*num\.partitions.*\n.*FILE is unchanged/m)
})
