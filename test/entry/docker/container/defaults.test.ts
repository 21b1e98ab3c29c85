import t from 'tap'
import { withContainerDefaults } from '../../../../src/entry/docker/container/defaults.ts'
import { withVariableNames } from '../../../../src/entry/docker/container/variables.ts'
import { resolveConfig } from '../../../../src/node/config/config.ts'
import type { StartOptions } from '../../../../src/node/config/options.ts'
import { parseJaas } from '../../../../src/security/jaas.ts'

const VOLUME = '/var/lib/odradek'
const KRAFT_META = 'version=1\nnode.id=1\ncluster.id=c\n'

interface Situation {
  files?: Record<string, string>
  mounts?: string[]
  isWritable?: boolean
  isHidden?: boolean
  storedVoters?: number[]
  isStartedByScript?: boolean
  options?: StartOptions
}

/**
 * Returns the options and the configuration with which the broker would start in a container that has these environment
 * variables.
 */
function started(environment: Record<string, string>, situation: Situation = {}) {
  const { files = {}, mounts = [], isWritable = true, isStartedByScript = false, options } = situation
  const completed = withContainerDefaults<StartOptions>({ ...options, environment }, false, {
    volume: VOLUME,
    isStartedByScript,
    files: {
      exists: (path) => path in files,
      isMountPoint: (path) => mounts.includes(path),
      user: '1000:1000',
      isWritable: () => isWritable,
      isHidden: () => situation.isHidden ?? false,
      storedVoters: () => situation.storedVoters ?? [],
      list: (dir) =>
        Object.keys(files).flatMap((path) =>
          path.startsWith(`${dir}/`) ? path.slice(dir.length + 1).split('/', 1) : [],
        ),
      read(path) {
        if (path in files) return files[path]!
        throw new Error('there is no such file')
      },
    },
  })
  const { values, given, ofListeners } = resolveConfig(completed)
  return { ...completed, values, given, ofListeners }
}

function addresses(environment: Record<string, string>) {
  const { values, extraPorts } = started(environment)
  return [values.listeners.join(), values['advertised.listeners']?.join(), extraPorts]
}

t.test('the listeners are derived from the advertised listeners', async (t) => {
  const advertised = 'PLAINTEXT://kafka:29092,HOST://[::1]:9092'
  t.same(addresses({ KAFKA_ADVERTISED_LISTENERS: advertised }), [
    'PLAINTEXT://:29092,HOST://:9092',
    advertised,
    undefined,
  ])
  t.same(addresses({ KAFKA_CFG_ADVERTISED_LISTENERS: 'SSL://kafka:9093, ' }), [
    'SSL://:9093',
    'SSL://kafka:9093',
    undefined,
  ])
  t.same(addresses({}), ['PLAINTEXT://:9092', 'PLAINTEXT://localhost:0', undefined])
})

t.test('the container listens on the advertised port as well as on 9092, unless KAFKA_LISTENERS is set', async (t) => {
  const variables = { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka:29092' }
  t.same(addresses(variables), ['PLAINTEXT://:9092', 'PLAINTEXT://kafka:29092', [29092]])
  t.same(addresses({ ...variables, KAFKA_LISTENERS: 'PLAINTEXT://:1' }), [
    'PLAINTEXT://:1',
    'PLAINTEXT://kafka:29092',
    undefined,
  ])
  t.equal(started(variables, { options: { port: 7000 } }).extraPorts, undefined)
})

t.test(
  'the broker derives its listeners from KAFKA_ADVERTISED_HOST_NAME and KAFKA_PORT, as the wurstmeister/kafka image does',
  async (t) => {
    const host = { KAFKA_ADVERTISED_HOST_NAME: 'kafka', KAFKA_BROKER_ID: '-1' }
    t.same(addresses({ ...host, KAFKA_PORT: 'tcp://10.0.0.1:9' }), [
      'PLAINTEXT://:9092',
      'PLAINTEXT://kafka:9092',
      undefined,
    ])
    t.same(addresses({ ...host, KAFKA_PORT: '9094' }), ['PLAINTEXT://:9092', 'PLAINTEXT://kafka:9094', [9094]])
    for (const [advertised, ports] of [
      ['19094', [19094, 9094]],
      ['9092', [9094]],
    ] as const)
      t.same(addresses({ ...host, KAFKA_PORT: '9094', KAFKA_ADVERTISED_PORT: advertised }), [
        'PLAINTEXT://:9092',
        `PLAINTEXT://kafka:${advertised}`,
        ports,
      ])
    t.equal(
      addresses({ ...host, KAFKA_ADVERTISED_PORT: '1', KAFKA_LISTENERS: 'PLAINTEXT://:2' })[1],
      'PLAINTEXT://kafka:1',
    )
  },
)

t.test('a variable with Bitnami’s prefix KAFKA_CFG_ overrides the KAFKA_ variable for the same setting', async (t) => {
  t.equal(started({ KAFKA_CFG_NUM_PARTITIONS: '3', KAFKA_NUM_PARTITIONS: '2' }).values['num.partitions'], 3)
})

t.test('if a volume is mounted at the data path of another Kafka image, the broker uses that volume', async (t) => {
  const dirs = (situation: Situation, variables = {}) => started(variables, situation).values['log.dirs']
  t.same(dirs({}), [VOLUME])
  t.same(dirs({ mounts: ['/var/lib/kafka/data'] }), ['/var/lib/kafka/data'])
  t.same(dirs({ mounts: ['/bitnami'] }), ['/bitnami/kafka/data'])
  t.same(dirs({ mounts: ['/bitnami'] }, { KAFKA_LOG_DIRS: '/data' }), ['/data'])
})

t.test('an empty volume that is not writable stops the start, unless the data is meant to go elsewhere', async (t) => {
  const volume = { mounts: ['/var/lib/kafka/data'], isWritable: false }
  t.throws(() => started({}, volume), { message: /chown -R 1000:1000.*set KAFKA_LOG_DIRS=\/var\/lib\/odradek/ })
  t.same(started({ KAFKA_LOG_DIRS: VOLUME }, volume).values['log.dirs'], [VOLUME])
  t.same(started({}, { ...volume, isWritable: true }).values['log.dirs'], volume.mounts, 'after chown')
})

t.test('one of several brokers that share a ZooKeeper is refused, and a lone one starts', async (t) => {
  const zooKeeper = { KAFKA_ZOOKEEPER_CONNECT: 'zk:2181' }
  for (const sign of [
    { KAFKA_BROKER_ID: '2' },
    { KAFKA_CFG_BROKER_ID: '9' },
    { KAFKA_BROKER_ID: '101' },
    { KAFKA_NODE_ID: '1001' },
    { KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '2' },
    { KAFKA_DEFAULT_REPLICATION_FACTOR: '3' },
  ]) {
    t.throws(() => started({ ...zooKeeper, ...sign }), { message: /`odradek compose FILE`.*remove zookeeper\.connect/ })
    t.same(started(sign).warnings, [])
    t.same(started({ KAFKA_ZOOKEEPER_CONNECT: 'localhost:2181', ...sign }).warnings, [])
  }
  for (const KAFKA_BROKER_ID of ['-1', '0', '1'])
    t.match(started({ ...zooKeeper, KAFKA_BROKER_ID, KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1' }).warnings, [
      /its own/,
    ])
})

t.test('the broker does not start empty beside a volume that has data but is not writable', async (t) => {
  const volume = { mounts: ['/bitnami/kafka'], isWritable: false }
  for (const name of ['meta.properties', 'node-1'])
    t.throws(() => started({}, { ...volume, files: { [`/bitnami/kafka/data/${name}`]: KRAFT_META } }), {
      message: /^\/bitnami\/kafka\/data has data.*chown -R 1000:1000.*user: 1001:root/,
    })
  t.throws(() => started({}, { ...volume, isHidden: true }), { message: /may have data/ })
})

t.test('the broker prefers a volume with data, and never passes over a volume or data unasked', async (t) => {
  const withData = (dirs: string[], environment = {}) => {
    const files = Object.fromEntries(dirs.map((dir) => [`${dir}/meta.properties`, KRAFT_META]))
    const { values, warnings = [] } = started(environment, { mounts: ['/bitnami', '/tmp/kafka-logs'], files })
    return [...values['log.dirs']!, ...warnings]
  }
  t.same(withData(['/tmp/kafka-logs']), ['/tmp/kafka-logs'])
  t.throws(() => withData([VOLUME]), {
    message: new RegExp(`^${VOLUME} has data, and the volume at /bitnami has none.*KAFKA_LOG_DIRS=/bitnami/kafka/data`),
  })
  for (const first of [VOLUME, '/bitnami/kafka/data']) {
    t.throws(() => withData([first, '/tmp/kafka-logs']), { message: /has other data.*KAFKA_LOG_DIRS/ })
    t.same(withData([first, '/tmp/kafka-logs'], { KAFKA_LOG_DIRS: first }), [first])
  }
  t.same(withData([VOLUME], { KAFKA_LOG_DIRS: VOLUME }), [VOLUME])
})

t.test('a data directory that was written by a ZooKeeper-based cluster is refused', async (t) => {
  const files = { '/var/lib/kafka/data/meta.properties': 'version=0\nbroker.id=1\n' }
  const refusal = /^\/var\/lib\/kafka\/data holds the data of a cluster with ZooKeeper.*Mount a new volume/
  t.throws(() => started({}, { files, mounts: ['/var/lib/kafka'] }), { message: refusal })
  t.throws(() => started({ KAFKA_LOG_DIRS: '/new,/var/lib/kafka/data' }, { files }), { message: refusal })
})

t.test(
  'if a volume at /kafka has data of a ZooKeeper-based cluster, the broker warns and does not use that data',
  async (t) => {
    const files = { '/kafka/kafka-logs-abc/meta.properties': 'version=0\nbroker.id=1\n' }
    const { values, warnings } = started({}, { files, mounts: ['/kafka'] })
    t.same(values['log.dirs'], ['/kafka/kafka-logs'])
    t.match(warnings, [/^\/kafka\/kafka-logs-abc holds the data of a cluster with ZooKeeper/])
  },
)

t.test(
  'when a start script such as /etc/kafka/docker/run launches the broker, CLUSTER_ID is ignored if the data directory is already formatted',
  async (t) => {
    const files = { [`${VOLUME}/meta.properties`]: KRAFT_META }
    const id = (situation: Situation) => started({ CLUSTER_ID: 'x' }, situation).environment?.CLUSTER_ID
    t.same(
      [id({ files }), id({ isStartedByScript: true }), id({ files, isStartedByScript: true })],
      ['x', 'x', undefined],
    )
  },
)

t.test(
  'the broker warns about environment variables, such as HOSTNAME_COMMAND, that work only in other Docker images',
  async (t) => {
    t.match(started({ KAFKA_CFG_ZOOKEEPER_CONNECT: 'zk:2181' }).warnings, [
      /cluster of its own.*`odradek compose FILE`/,
    ])
    t.same(started({ KAFKA_ZOOKEEPER_CONNECT: 'localhost:2181' }).warnings, [])
    t.match(started({ SCHEMA_REGISTRY_HOST_NAME: 'a', HOSTNAME_COMMAND: 'id' }).warnings, [
      /SCHEMA_REGISTRY_HOST_NAME.*--schema-registry/,
      /^HOSTNAME_COMMAND has no effect/,
    ])
  },
)

t.test('an error message that mentions a config key also names the environment variable for that key', async (t) => {
  const isKey = (word: string) => word === 'odradek.console.password'
  t.match(withVariableNames('Set odradek.console.password.', isKey), /\n.* is KAFKA_ODRADEK_CONSOLE_PASSWORD\.$/)
  t.equal(withVariableNames('No key.', isKey), 'No key.')
})

t.test(
  'key stores and their passwords are read from the file locations of Confluent’s and Bitnami’s images',
  async (t) => {
    const tls = { KAFKA_ADVERTISED_LISTENERS: 'SSL://kafka:9093' }
    const names = { KAFKA_SSL_KEYSTORE_FILENAME: 'a.jks', KAFKA_SSL_KEYSTORE_CREDENTIALS: 'password' }
    const store = ({ given }: ReturnType<typeof started>) => [
      given.get('ssl.keystore.location'),
      given.get('ssl.keystore.password'),
    ]
    const files = { '/etc/kafka/secrets/password': '$(id)\r\n', '/bitnami/kafka/config/certs/kafka.keystore.jks': '' }
    t.same(store(started({ ...tls, ...names }, { files })), ['/etc/kafka/secrets/a.jks', '$(id)'])
    t.same(store(started({ ...tls, KAFKA_CERTIFICATE_PASSWORD: 'p' }, { files })), [Object.keys(files)[1], 'p'])
    t.same(store(started(names)), [undefined, undefined], 'they are not read without a TLS listener')
    t.throws(() => started({ ...tls, ...names }), { message: /^KAFKA_SSL_KEYSTORE_CREDENTIALS: .* no such file/ })
  },
)

t.test(
  'environment variables and key store files decide whether clients need a certificate, as in Bitnami’s image',
  async (t) => {
    const tls = { KAFKA_CFG_LISTENERS: 'SSL://:9093' }
    const files = { '/bitnami/kafka/config/certs/kafka.keystore.jks': '' }
    const clientAuth = (variables: Record<string, string>, situation?: Situation) =>
      started({ ...tls, ...variables }, situation).values['ssl.client.auth']
    t.equal(clientAuth({}, { files }), 'required')
    t.equal(clientAuth({ KAFKA_TLS_CLIENT_AUTH: 'required' }), 'required')
    t.equal(clientAuth({ KAFKA_TLS_CLIENT_AUTH: 'none' }, { files }), 'none')
    t.equal(clientAuth({ KAFKA_CFG_SSL_CLIENT_AUTH: 'requested' }, { files }), 'requested')
    t.equal(clientAuth({}), 'none', 'the other images keep the default of Apache Kafka')
    const { ofListeners } = started({ ...tls, KAFKA_TLS_SSL_CLIENT_AUTH: 'required' })
    t.equal(ofListeners.get('listener.name.ssl.ssl.client.auth'), 'required')
  },
)

t.test(
  'users that are defined by the variables of Bitnami’s image can log in, whatever characters their passwords contain',
  async (t) => {
    const variables = { KAFKA_CFG_LISTENERS: 'SASL_PLAINTEXT://:9092', KAFKA_CLIENT_USERS: 'a@x,b' }
    const password = '"; user_c="\\'
    const { ofListeners, scramUsers } = started({ ...variables, KAFKA_CLIENT_PASSWORDS: `one,${password}` })
    const { options } = parseJaas(ofListeners.get('listener.name.sasl_plaintext.plain.sasl.jaas.config')!)
    t.same(Object.fromEntries(options), { 'user_a@x': 'one', user_b: password })
    t.same(scramUsers, { 'a@x': 'one', b: password })
    t.throws(() => started(variables), { message: /one password for each user/ })
  },
)

t.test('the variables with which Kubernetes announces a Service named schema-registry cause no warning', async (t) => {
  const ends = ['SERVICE_HOST', 'SERVICE_PORT', 'SERVICE_PORT_HTTP', 'PORT', 'PORT_8081_TCP', 'PORT_8081_TCP_PORT']
  const links = Object.fromEntries(
    ends.flatMap((end) => ['', 'UI_'].map((more) => [`SCHEMA_REGISTRY_${more}${end}`, '1'])),
  )
  t.same(started(links).warnings, [])
  t.match(started({ ...links, SCHEMA_REGISTRY_DEBUG: 'true' }).warnings, [/here: SCHEMA_REGISTRY_DEBUG;/])
  t.match(started({ SCHEMA_REGISTRY_PORT: '8081' }).warnings, [/here: SCHEMA_REGISTRY_PORT;/])
})

t.test('ODRADEK_USERS_DIR gives a user for each file, and only nodes may log in to a controller', async (t) => {
  const environment = {
    ODRADEK_USERS_DIR: '/users',
    KAFKA_LISTENERS: 'CLIENT://:9092,CONTROLLER://:9093',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_INTER_BROKER_LISTENER_NAME: 'CLIENT',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  }
  const files = { '/users/node': 'n\r\n', '/users/shop': 'a,"b', '/users/..data/shop': 'a,"b' }
  const { scramUsers, file } = started(environment, { files })
  t.strictSame(scramUsers, { node: 'n', shop: 'a,"b' })
  t.match(file, {
    'listener.name.client.plain.sasl.jaas.config': / user_node="n" user_shop="a,\\"b";$/,
    'listener.name.controller.plain.sasl.jaas.config': /required username="node" password="n" user_node="n";$/,
    'listener.name.controller.sasl.enabled.mechanisms': /^PLAIN$/,
  })
  t.throws(() => started(environment), /\/users\/node must hold the password .* no such file/)
  t.throws(() => started(environment, { files: { ...files, '/users/shop': '\n' } }), /user shop, but it is empty/)
  t.throws(() => started(environment, { files: { ...files, '/users/shop': 'a\nb' } }), /it has several lines/)
  t.throws(() => started({ ODRADEK_USERS_DIR: '/users' }, { files }), /no listener asks for a login/)
})

t.test('a container is in development if it is a broker and the sole voter', async (t) => {
  const profileOf = (variables: Record<string, string>, storedVoters: number[] = []) =>
    started({ KAFKA_LISTENERS: 'PLAINTEXT://:9092,CONTROLLER://kafka:9093', ...variables }, { storedVoters }).values[
      'odradek.profile'
    ]
  const sole = { KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER', KAFKA_CONTROLLER_QUORUM_VOTERS: '1@kafka:9093' }
  const servers = (list: string) => ({
    ...sole,
    KAFKA_CONTROLLER_QUORUM_VOTERS: '',
    KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: list,
  })
  t.equal(started({}).values['odradek.profile'], 'development')
  t.equal(profileOf(sole), 'development')
  t.equal(profileOf(servers('kafka:9093')), 'development')
  t.equal(profileOf(servers('kafka:9093'), [1, 2, 3]), 'production')
  t.equal(profileOf({ ...servers('kafka:9093'), KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE: 'true' }), 'production')
  t.equal(profileOf(servers('other:9093')), 'production')
  t.equal(profileOf({ ...sole, KAFKA_CONTROLLER_QUORUM_VOTERS: '1@kafka:9093,2@b:9093,3@c:9093' }), 'production')
  t.equal(profileOf({ ...sole, KAFKA_ODRADEK_PROFILE: 'production' }), 'production')
})
