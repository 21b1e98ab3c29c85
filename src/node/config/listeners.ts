import { type ListenerSpec, parseListeners } from '../../net/listener.ts'
import { type BrokerConfig, ConfigError } from './config.ts'

/** A node's listeners, grouped by purpose. */
export interface NodeListeners {
  /** Listeners for clients and other brokers. */
  readonly clients: readonly ListenerSpec[]
  /** Listeners for requests to this controller from brokers and other controllers. */
  readonly controllers: readonly ListenerSpec[]
  /** Name of the listener for connections between brokers. */
  readonly interBroker: string
  /**
   * The name of the listener on which this node connects to the controllers. The name is undefined in a single-node
   * cluster that has no controller listener.
   */
  readonly controller: string | undefined
}

export const isBroker = (config: BrokerConfig): boolean => config['process.roles'].includes('broker')
export const isController = (config: BrokerConfig): boolean => config['process.roles'].includes('controller')

/**
 * Returns the node ids in controller.quorum.voters. The list is empty if the voters are stored in the metadata log
 * instead (KIP-853).
 */
export const staticVoterIds = (config: BrokerConfig): number[] =>
  config['controller.quorum.voters'].map((voter) => Number.parseInt(voter, 10))

const controllerNamesOf = (config: BrokerConfig): string[] =>
  (config['controller.listener.names'] ?? '')
    .split(',')
    .map((name) => name.trim().toUpperCase())
    .filter((name) => name !== '')

/** Returns the valid listeners for requests to this controller. `nodeListeners` reports the invalid ones. */
export function controllerListeners(config: BrokerConfig): ListenerSpec[] {
  const names = controllerNamesOf(config)
  return parseListeners(config, names).listeners.filter(({ name }) => names.includes(name))
}

/**
 * Parses the `listeners` setting and checks the listeners against `process.roles`, as Apache Kafka does. Throws a
 * ConfigError if they are invalid or do not fit the node's roles.
 */
export function nodeListeners(config: BrokerConfig): NodeListeners {
  const controllerNames = controllerNamesOf(config)
  const { listeners, errors } = parseListeners(config, controllerNames)
  if (
    isController(config) &&
    controllerNames.length === 0 &&
    errors.some((one) => one.includes('has no security protocol'))
  )
    errors.push('controller.listener.names is not set: if one of the listeners is for controllers, give its name there')
  if (errors.length > 0) throw new ConfigError(`${errors.join('.\n')}.`)
  const clients = listeners.filter(({ name }) => !controllerNames.includes(name))
  const controllers = listeners.filter(({ name }) => controllerNames.includes(name))
  const problem = problemOf(config, clients, controllers, controllerNames)
  if (problem) throw new ConfigError(problem)
  return {
    clients: isBroker(config) ? clients : [],
    controllers,
    interBroker: isBroker(config) ? interBrokerName(config, clients) : '',
    controller: controllerNames[0],
  }
}

function problemOf(
  config: BrokerConfig,
  clients: readonly ListenerSpec[],
  controllers: readonly ListenerSpec[],
  controllerNames: readonly string[],
): string | undefined {
  const malformed = config['controller.quorum.voters'].find((voter) => !/^\d+@/.test(voter))
  if (malformed !== undefined) return `controller.quorum.voters: expected id@host:port, got ${malformed}.`
  const voters = staticVoterIds(config)
  const nodeId = config['node.id']
  if (isBroker(config) && clients.length === 0)
    return 'listeners has no listener for clients: add one, such as PLAINTEXT://:9092.'
  if (!isBroker(config) && clients.length > 0)
    return `listeners: ${clients[0]!.name} is for clients, but process.roles lacks broker.${controllerNames.length === 0 ? ' If it is for controllers, name it in controller.listener.names.' : ''}`
  if (!isController(config)) return problemWithoutController(config, controllers, controllerNames)
  if (voters.length > 0 && !voters.includes(nodeId))
    return `controller.quorum.voters lacks node ${nodeId}, whose process.roles include controller.`
  const alone = voters.length <= 1 && config['controller.quorum.bootstrap.servers'].length === 0
  if (controllers.length === 0 && (!alone || !isBroker(config)))
    return 'listeners has none of controller.listener.names, so other nodes cannot reach this controller: add one.'
  return undefined
}

/**
 * Validates the configuration of a broker-only node. Returns an error message, or undefined if the configuration is
 * valid.
 */
function problemWithoutController(
  config: BrokerConfig,
  controllers: readonly ListenerSpec[],
  controllerNames: readonly string[],
): string | undefined {
  const voters = staticVoterIds(config)
  const nodeId = config['node.id']
  if (controllers.length > 0)
    return `listeners: ${controllers[0]!.name} is in controller.listener.names, but process.roles lacks controller.`
  if (voters.includes(nodeId))
    return `controller.quorum.voters names node ${nodeId}, but its process.roles lacks controller.`
  if (voters.length === 0 && config['controller.quorum.bootstrap.servers'].length === 0)
    return 'A broker without the controller role needs controller.quorum.bootstrap.servers or controller.quorum.voters.'
  if (controllerNames.length === 0)
    return 'controller.listener.names is not set: give the name of the listener that controllers use.'
  return undefined
}

/**
 * Returns the name of the inter-broker listener. This is inter.broker.listener.name if it is set. Otherwise it is the
 * first listener whose security protocol equals security.inter.broker.protocol (KIP-103), or the first listener if none
 * matches.
 */
function interBrokerName(config: BrokerConfig, clients: readonly ListenerSpec[]): string {
  const wanted = config['inter.broker.listener.name']?.toUpperCase()
  const found =
    wanted === undefined
      ? clients.find(({ securityProtocol }) => securityProtocol === config['security.inter.broker.protocol'])
      : clients.find(({ name }) => name === wanted)
  if (found) return found.name
  if (wanted !== undefined) throw new ConfigError(`inter.broker.listener.name=${wanted} is not in listeners.`)
  return clients[0]!.name
}
