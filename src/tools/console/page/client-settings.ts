import type { About } from '../answers.ts'

type Cluster = Pick<About, 'bootstrapServers' | 'usesTls' | 'saslMechanism' | 'user'>
type Settings = (readonly [key: string, value: string])[]

const quoted = (text: string): string => JSON.stringify(text)
const userOf = ({ user }: Cluster): string => user ?? 'USER'

/**
 * Returns the connection settings that Java clients and librdkafka have in common. If the cluster uses SASL, the
 * client-specific settings in `login` are appended.
 */
function settingsOf({ bootstrapServers, usesTls, saslMechanism }: Cluster, login: Settings): Settings {
  const protocol = `${saslMechanism ? 'SASL_' : ''}${usesTls ? 'SSL' : 'PLAINTEXT'}`
  const settings: Settings = [['bootstrap.servers', bootstrapServers]]
  if (protocol !== 'PLAINTEXT') settings.push(['security.protocol', protocol])
  return saslMechanism ? [...settings, ['sasl.mechanism', saslMechanism], ...login] : settings
}

function java(cluster: Cluster): Settings {
  const module = cluster.saslMechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule'
  const login = `org.apache.kafka.common.security.${module} required username=${quoted(userOf(cluster))} password="PASSWORD";`
  return settingsOf(cluster, hasPassword(cluster) ? [['sasl.jaas.config', login]] : [])
}

const hasPassword = ({ saslMechanism }: Cluster): boolean => /^(PLAIN|SCRAM-)/.test(saslMechanism ?? '')

const librdkafka = (cluster: Cluster): Settings =>
  settingsOf(
    cluster,
    hasPassword(cluster)
      ? [
          ['sasl.username', userOf(cluster)],
          ['sasl.password', 'PASSWORD'],
        ]
      : [],
  )

const entries = (cluster: Cluster): string[] =>
  librdkafka(cluster).map(([key, value]) => `  ${quoted(key)}: ${quoted(value)},`)

const shellWord = (text: string): string => (/^[\w.,:=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`)

/**
 * Maps each kind of client to a function that returns the lines of that client's connection settings. A setting that
 * does not apply to the cluster may be returned as an empty line, which the caller must drop.
 */
export const CLIENT_SETTINGS: Readonly<Record<string, (cluster: Cluster) => string[]>> = {
  'Java (properties)': (cluster) => java(cluster).map((pair) => pair.join('=')),
  'Spring Boot': (cluster) =>
    java(cluster).map(
      ([key, value]) =>
        `spring.kafka.${key === 'bootstrap.servers' ? 'bootstrap-servers' : `properties.${key}`}=${value}`,
    ),
  'Node.js (kafkajs)': (cluster) => [
    'const kafka = new Kafka({',
    `  brokers: [${cluster.bootstrapServers.split(',').map(quoted).join(', ')}],`,
    cluster.usesTls ? '  ssl: true,' : '',
    hasPassword(cluster)
      ? `  sasl: { mechanism: ${quoted(cluster.saslMechanism!.toLowerCase())}, username: ${quoted(userOf(cluster))}, password: "PASSWORD" },`
      : '',
    '})',
  ],
  'Python (confluent-kafka)': (cluster) => ['producer = Producer({', ...entries(cluster), '})'],
  'Go (confluent-kafka-go)': (cluster) => [
    'producer, err := kafka.NewProducer(&kafka.ConfigMap{',
    ...entries(cluster),
    '})',
  ],
  kcat: (cluster) => {
    const options = librdkafka(cluster)
      .slice(1)
      .map((pair) => `-X ${shellWord(pair.join('='))}`)
    return [['kcat -L -b', shellWord(cluster.bootstrapServers), ...options].join(' ')]
  },
}
