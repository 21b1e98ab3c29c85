// Other Kafka Docker images have some environment variables that do not map directly to a config key. This file handles
// those variables.
import { isLoopback } from '../../../base/loopback.ts'
import { ConfigError, keyOfVariable } from '../../../node/config/config-sources.ts'
import { factorsFor } from '../../../node/config/internal-replicas.ts'

export type Environment = Readonly<Record<string, string | undefined>>
/**
 * A function that returns the unparsed value of a configuration key, wherever it was set, or undefined if it is not
 * set.
 */
export type Setting = (key: string) => string | undefined

const LISTS = new Set(['listeners', 'advertised.listeners', 'controller.quorum.voters'])
const ZOOKEEPER_AUTHORIZER = /^kafka\.security\.(authorizer\.|auth\.Simple)AclAuthorizer$/
/** The wurstmeister/kafka Docker image treats these environment variables as shell commands to run. */
export const COMMAND_VARIABLES = ['HOSTNAME_COMMAND', 'PORT_COMMAND', 'BROKER_ID_COMMAND', 'RACK_COMMAND']

export const entriesOf = (list: string): string[] =>
  list
    .split(',')
    .map((entry) => entry.trim())
    .filter((entry) => entry !== '')

/**
 * Returns the environment variables, with their values converted to forms that the broker accepts. Bitnami's KAFKA_CFG_
 * variables are put last, so that they override other variables for the same key.
 */
export function cleanVariables(environment: Environment): Environment {
  const rank = (name: string) => Number(name.startsWith('KAFKA_CFG_'))
  const variables = Object.entries(environment).sort(([one], [other]) => rank(one) - rank(other))
  return Object.fromEntries(variables.map(([name, value]) => [name, value && cleanValue(keyOfVariable(name), value)]))
}

function cleanValue(key: string | undefined, value: string): string | undefined {
  // Empty list entries are dropped, because Testcontainers for .NET ends its lists with a comma.
  if (LISTS.has(key ?? '')) return entriesOf(value).join()
  // In a Kafka cluster with ZooKeeper, broker.id=-1 means that the id is generated through ZooKeeper. Odradek does not
  // use ZooKeeper, so the setting is dropped.
  if (key === 'broker.id' && value === '-1') return undefined
  if (key === 'authorizer.class.name' && ZOOKEEPER_AUTHORIZER.test(value))
    return 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
  return value
}

/** Returns whether Kubernetes has set the variable to announce a Service, as it does for each Service of a namespace. */
const isServiceLink = (name: string, environment: Environment): boolean =>
  `${name.replace(/_(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT(_\d.*)?)$/, '')}_SERVICE_HOST` in environment

/** Returns the address of a ZooKeeper in another container, if nothing else says who the broker's cluster is. */
function ignoredZooKeeper(setting: Setting): string | undefined {
  const zooKeeper = setting('zookeeper.connect')
  const hasQuorum = setting('controller.quorum.voters') || setting('controller.quorum.bootstrap.servers')
  return zooKeeper && !isLoopback(zooKeeper.split(/[:/]/)[0]!) && !hasQuorum ? zooKeeper : undefined
}

const FACTOR_KEYS = ['default.replication.factor', ...Object.keys(factorsFor(1))]

/** Each of the brokers that share a ZooKeeper would be a cluster of its own, and have only a part of the records. */
export function refuseSharedZooKeeper(setting: Setting): void {
  const zooKeeper = ignoredZooKeeper(setting)
  if (zooKeeper === undefined) return
  const key = [...FACTOR_KEYS, 'broker.id', 'node.id'].find((name) => Number(setting(name)) > 1)
  if (key !== undefined)
    throw new ConfigError(
      `${key}=${setting(key)} suggests that other brokers share the ZooKeeper at ${zooKeeper}. Odradek does not use it, so each ` +
        'would form a cluster of its own: run `odradek compose FILE` on the compose file to join them. ' +
        'If this is the only broker, remove zookeeper.connect.',
    )
}

/**
 * Returns a warning for each environment variable that asks for a feature that Odradek's Docker image does not have.
 */
export function variableWarnings(environment: Environment, setting: Setting): string[] {
  const warnings: string[] = []
  const zooKeeper = ignoredZooKeeper(setting)
  if (zooKeeper !== undefined)
    warnings.push(
      `Odradek does not use the ZooKeeper at ${zooKeeper}, so this broker forms a cluster of its own. ` +
        'To join several brokers, run `odradek compose FILE` on the compose file: it sets KAFKA_NODE_ID, ' +
        'KAFKA_PROCESS_ROLES, KAFKA_CONTROLLER_QUORUM_VOTERS and KAFKA_CONTROLLER_LISTENER_NAMES',
    )
  const ofRegistry = Object.keys(environment).filter(
    (name) => name.startsWith('SCHEMA_REGISTRY_') && !isServiceLink(name, environment),
  )
  if (ofRegistry.length > 0)
    warnings.push(
      `these variables have no effect here: ${ofRegistry.join(', ')}; ` +
        'the flag --schema-registry or KAFKA_ODRADEK_SCHEMA_REGISTRY_LISTENER=8081 starts the schema registry',
    )
  for (const name of COMMAND_VARIABLES.filter((command) => environment[command]))
    warnings.push(
      `${name} has no effect, since this image does not run variables as commands: write the result instead`,
    )
  return warnings
}

/**
 * For each configuration key that a message mentions, adds the name of the corresponding environment variable to the
 * message.
 */
export function withVariableNames(message: string, isKey: (word: string) => boolean): string {
  const keys = new Set((message.match(/[a-z]+(\.[a-z0-9]+)*/g) ?? []).filter(isKey))
  const names = [...keys].map((key) => `${key} is KAFKA_${key.toUpperCase().replaceAll('.', '_')}`)
  return names.length === 0 ? message : `${message}\nAs a variable, ${names.join(', ')}.`
}
