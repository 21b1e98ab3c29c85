// The files in compat/packages/containers/compose are also started as containers, by the suite of that folder.
import { readFileSync } from 'node:fs'
import t from 'tap'
import { parse } from 'yaml'
import { YamlFile } from '../../../../src/entry/cli/compose/yaml-file.ts'
import { Conversion } from '../../../../src/entry/docker/compose/convert.ts'
import { checkGeneratedFiles } from './generated-files.ts'

function convertText(text: string) {
  const file = new YamlFile('file', text)
  const content = file.read()
  const conversion = new Conversion(content, 'odradek')
  const { refusal, report } = conversion
  if (refusal === undefined) conversion.run()
  return { services: parse(file.print(content), { merge: true }).services, said: refusal ?? report.lines.join('\n') }
}

const convert = (services: object) => convertText(JSON.stringify({ services }))
const convertFile = (name: string) =>
  convertText(readFileSync(`compat/packages/containers/compose/${name}.yml`, 'utf8'))

const zk = { image: 'zookeeper' }
const registry = { image: 'confluentinc/cp-schema-registry' }
const broker = (environment: object = {}, rest: object = {}) => ({
  image: 'wurstmeister/kafka',
  environment: { KAFKA_ZOOKEEPER_CONNECT: 'zk:2181', ...environment },
  ...rest,
})
const after = (name: string, condition: string) => ({ depends_on: { [name]: { condition: `service_${condition}` } } })

t.test('a broker in two networks stays in both when it replaces Control Center', async (t) => {
  const { services } = convertFile('networks')
  t.strictSame(services.kafka.networks, { back: { aliases: ['ui'] }, default: {} })
  t.same([services.ui, services.kafka.command], [undefined, 'start --console 9021'])
})

t.test('variables that are copied from an anchor keep their quotes and their empty values', async (t) => {
  const { services } = convertText(`services:
  first: &first
    image: apache/kafka
    environment: { EMPTY: '', INHERITED: , VERSION: '1.10', FLAG: 'true', NUMBER: 7, KAFKA_ZOOKEEPER_CONNECT: zk }
  second: *first`)
  t.hasStrict(services.second.environment, { EMPTY: '', INHERITED: null, VERSION: '1.10', FLAG: 'true', NUMBER: 7 })
})

t.test('ZooKeeper stays for each service that may need it, and the report names that service', async (t) => {
  const { services, said } = convertFile('clickhouse')
  t.same(services.clickhouse.depends_on, ['kafka', 'zookeeper'])
  t.match(said, /^left +zookeeper: clickhouse may have/m)
  const app = { image: 'shop', depends_on: ['zk', 'kafka'] }
  const needing = [
    { ...app, image: 'apache/pinot' },
    { image: 'shop/clickhouse', build: '.' },
    { ...app, env_file: '.env' },
    { ...app, volumes: [{ type: 'bind', source: '.', target: '/app' }] },
    { ...app, depends_on: ['zk'] },
    { ...app, network_mode: 'service:zk' },
    { ...app, links: ['zk:keeper'], environment: { LOCKS: 'keeper' } },
    { image: 'solr', volumes: ['./solr.xml:/solr.xml'] },
    { image: 'apache/kafka', command: 'nc -z zk 2181' },
    { image: 'hlebalbau/kafka-manager', environment: { ZK_HOSTS: 'zk', KAFKA_MANAGER_AUTH_ENABLED: true } },
  ]
  for (const app of needing)
    t.match(convert({ zk, kafka: broker(), app }), { services: { zk }, said: /^left +zk: app /m })
  t.match(convert({ zk, kafka: { image: 'apache/kafka' } }).said, 'zk: it does not belong to a broker')
  t.match(convert({ zk, kafka: broker(), app }).said, 'zk: removed, also from the dependencies of app.')
})

t.test('with an authorizer the nodes log in to the controllers, and no client becomes a super user', async (t) => {
  const { services, said } = convertFile('authorizer')
  t.has(services['kafka-2'].environment, {
    KAFKA_SUPER_USERS: 'User:odradek-node',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  })
  t.match(said, 'as the new super user odradek-node')
  const own = broker({
    KAFKA_AUTHORIZER_CLASS_NAME: 'kafka.security.authorizer.AclAuthorizer',
    KAFKA_SUPER_USERS: 'User:a',
  })
  const closed = convert({ a: own, b: own })
  t.equal(closed.services.a.environment.KAFKA_SUPER_USERS, 'User:a;User:odradek-node')
  t.match(closed.said, /^left +a, b: they replicate as User:ANONYMOUS/m)
  t.notMatch(said, 'they replicate')
})

t.test('brokers form one cluster if they name any server of an ensemble, and the same path', async (t) => {
  const [a, b, c] = ['keeper:2181', 'zk2', 'zk2/other'].map((servers) => broker({ KAFKA_ZOOKEEPER_CONNECT: servers }))
  const zk1 = { ...zk, container_name: 'keeper', environment: { ZOO_SERVERS: 'server.2=zk2:2888:3888' } }
  t.match(convert({ zk1, zk2: zk, a, b, c }).said, /a, b: they form one.*c: it runs without/s)
})

t.test("the brokers take over the registry's compatibility level", async (t) => {
  const schemas = { ...registry, environment: { SCHEMA_REGISTRY_AVRO_COMPATIBILITY_LEVEL: 'none' } }
  t.same(convert({ a: broker(), schemas }).services.a.environment, {
    KAFKA_ODRADEK_SCHEMA_REGISTRY_COMPATIBILITY: 'NONE',
  })
})

t.test('no controller waits for the health of another broker', async (t) => {
  const { services, said } = convertFile('conditions')
  t.has(services['kafka-3'], after('kafka-1', 'started'))
  t.match(said, 'kafka-3: its condition for kafka-1 is service_started')
})

t.test('a broker that may start late or never is no controller', async (t) => {
  const { services, said } = convertFile('profiles')
  const plain = { KAFKA_PROCESS_ROLES: 'broker', KAFKA_CONTROLLER_QUORUM_VOTERS: '1@kafka-1:9093' }
  t.has(services['kafka-2'].environment, plain)
  t.match(said, 'kafka-2: it is no controller, since it runs only with a profile')
  const setup = { image: 'shop', ...after('kafka-1', 'healthy') }
  for (const late of [after('setup', 'completed_successfully'), { deploy: { replicas: 0 } }])
    t.has(convert({ 'kafka-1': broker(), b: broker({}, late), setup }).services, { b: { environment: plain }, setup })
})

t.test("brokers in the host's network get a controller port each", async (t) => {
  const on = (port: number) =>
    broker({ KAFKA_PORT: port, KAFKA_ZOOKEEPER_CONNECT: 'localhost:2181' }, { network_mode: 'host' })
  const { services } = convert({ a: on(9092), b: on(9093) })
  t.equal(services.a.environment.KAFKA_CONTROLLER_QUORUM_VOTERS, '1@localhost:9094,2@localhost:9095')
})

t.test('the published ports take the place of HOSTNAME_COMMAND and PORT_COMMAND', async (t) => {
  t.has(convertFile('hostname-command').services['kafka-2'], {
    ports: ['127.0.0.1:39093:29092'],
    environment: { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka-2:9092,PUBLISHED://localhost:39093' },
  })
  const single = (environment: object, port: unknown) =>
    convert({ a: broker({ HOSTNAME_COMMAND: 'hostname', ...environment }, { ports: [port] }) })
  const results = {
    KAFKA_LISTENERS: 'PLAINTEXT://:9092,OUT://:9094',
    KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://a:9092,OUT://_{HOSTNAME_COMMAND}:_{PORT_COMMAND}',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:PLAINTEXT,OUT:PLAINTEXT',
  }
  t.match(single(results, { target: 9094, published: 7 }).said, 'advertises PLAINTEXT://a:9092,OUT://localhost:7,')
  t.match(single(results, '9094').said, /^blocked +a: .*PORT_COMMAND/m)
  t.match(single({}, '9092').said, /^left +a: a client on the host needs a fixed port/m)
  t.match(single({}, '10.0.0.1:$PORT:9092/tcp').said, 'PUBLISHED://10.0.0.1:$PORT,')
  t.match(single({ KAFKA_ADVERTISED_HOST_NAME: 'pc' }, '9093:9092').said, 'advertises PLAINTEXT://pc:9093')
})

t.test('a Redpanda broker that is its own seed is converted, and no node of a Redpanda cluster is', async (t) => {
  t.has(convertFile('redpanda').services.kafka, {
    command: 'start --schema-registry 8081',
    ports: ['127.0.0.1:39092:39092', '127.0.0.1:38081:8081'],
  })
  const node = (flags: string) => ({ image: 'redpandadata/redpanda', command: `redpanda start ${flags}` })
  t.match(convert({ a: node(''), b: node('--seeds a:33145') }).said, /^only a single Redpanda broker.*--seeds/)
})

t.test("the variables of Debezium's image become settings", async (t) => {
  const { environment } = convertFile('debezium').services.kafka
  t.same(environment.slice(-4), [
    'KAFKA_NODE_ID=2',
    'KAFKA_PROCESS_ROLES=broker,controller',
    'KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER',
    'KAFKA_LOG_DIRS=/kafka/data/2',
  ])
  const node = (id: number) => ({ image: 'debezium/kafka', environment: { BROKER_ID: id, ZOOKEEPER_CONNECT: 'zk' } })
  const watcher = { image: 'debezium/kafka', command: 'watch-topic orders' }
  t.has(convert({ zk, a: node(4), b: node(5), watcher }).services, {
    a: { environment: { KAFKA_CONTROLLER_QUORUM_VOTERS: '4@a:9093,5@b:9093' } },
    watcher,
  })
})

t.test('a registry or a UI stays if the brokers cannot stand in for it', async (t) => {
  const cases = [
    { a: broker({}, { profiles: ['kafka'] }), part: registry },
    { a: broker({}, { network_mode: 'host' }), part: registry },
    { a: broker(), part: { ...registry, env_file: '.env' } },
    { a: broker(), part: { image: 'kafbat/kafka-ui', volumes: ['./ui.yml:/ui.yml'] } },
    { a: broker(), part: { image: 'kafbat/kafka-ui', environment: ['AUTH_TYPE'] } },
    { a: broker(), part: { image: 'kafbat/kafka-ui', environment: ['kafka.clusters.0.readOnly=true'] } },
    { a: broker({ KAFKA_PORT: 8081 }), part: registry },
    { a: broker(), part: registry, app: { image: 'shop', volumes_from: ['part:ro'] } },
    { a: broker(), part: { image: 'tchiotludo/akhq', environment: { AKHQ_CONFIGURATION: 'akhq:\n  security:\n' } } },
  ]
  for (const services of cases)
    t.match(convert(services), { services: { part: services.part }, said: /^left +part: /m })
})

t.test('a script that is mounted in / and called by a relative path is still found', async (t) => {
  const setup = (target: string) => ({
    image: 'apache/kafka',
    command: 'sh ./topics.sh',
    volumes: [`./x.sh:${target}`],
  })
  const { services } = convert({ a: broker(), root: setup('/topics.sh:ro'), other: setup('/scripts/topics.sh') })
  t.same([services.root.working_dir, services.other.working_dir], ['/', undefined])
})

t.test('a result that would not work is reported as blocked, with the cause', async (t) => {
  const users = { image: 'apache/kafka', command: 'kafka-configs --zookeeper zk:2181 --alter' }
  const cases = [
    [{ a: broker({}, { profiles: ['a'] }), b: broker({}, { profiles: ['b'] }) }, 'all their profiles'],
    [{ a: broker({}, { networks: ['back'] }), b: broker() }, 'a common network'],
    [{ a: broker({}, { deploy: { replicas: 3 } }) }, 'one service for each'],
    [{ a: broker({}, { env_file: '.env' }), b: broker() }, 'may have its listeners'],
    [{ zk, a: { image: 'apache/kafka', env_file: '.env' }, b: broker() }, 'their ZooKeeper servers'],
    [{ a: broker({ KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: 'SCRAM-SHA-256' }), b: broker() }, 'SCRAM user'],
    [{ a: broker({ KAFKA_ADVERTISED_LISTENERS: 'SASL_PLAINTEXT://a:9092' }), users }, 'no PLAINTEXT listener'],
    [{ a: broker(), b: { extends: { service: 'a' } } }, 'instead of extends'],
    [{ a: broker({}, after('users', 'completed_successfully')), users }, 'before the brokers start'],
    [{ a: broker({ KAFKA_AUTHORIZER_CLASS_NAME: 'shop.Authorizer' }) }, 'authorizer.class.name'],
  ] as const
  for (const [services, cause] of cases) t.match(convert(services).said, new RegExp(`^blocked .*${cause}`, 'm'))
  for (const name of ['apache', 'bitnami', 'confluent', 'sasl-ssl', 'wurstmeister', 'debezium', 'redpanda', 'profiles'])
    t.notMatch(convertFile(name).said, /^blocked/m, name)
})

t.test(
  'a generated file with networks, profiles, anchors and conditions starts, or the report says why not',
  async (t) => {
    t.ok((await checkGeneratedFiles(30)) > 10, 'more than a third of the files are converted')
  },
)
