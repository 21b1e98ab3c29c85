import type { Logger, LogLevel } from '../../base/logger.ts'
import { loopbackHost } from '../../base/loopback.ts'
import { formatHostPort, formatShifted, parseListeners } from '../../net/listener.ts'
import { type ClusterLayout, isOwnController, nodeIdsOf } from '../../node/config/cluster-layout.ts'
import { type BrokerConfig, ConfigError, resolveConfig } from '../../node/config/config.ts'
import { factorsFor } from '../../node/config/internal-replicas.ts'
import { type NodeSetup, type StartOptions, setUp, storageArguments } from '../../node/config/options.ts'
import { PROFILE_KEY } from '../../node/config/profiles.ts'
import { movedAdminListeners } from '../../node/metrics/admin-server.ts'
import { nodeDirectory } from '../../node/storage/data-dirs.ts'
import type { StartSchema } from '../../registry/schema-files.ts'
import type { NodeRole } from '../../tools/controls/controls.ts'
import type { InitialData } from '../../tools/initial-data/initial-data.ts'
import type { Ports } from './cluster-member.ts'
import { withLoopbackAddress } from './loopback-address.ts'

export const CLIENT_LISTENER = 'PLAINTEXT'
export const CONTROLLER_LISTENER = 'CONTROLLER'
/**
 * The name of an optional listener for traffic between nodes. To enable the listener, set inter.broker.listener.name to
 * this value.
 */
export const NODE_LISTENER = 'NODES'
/** The default replication factor. In a cluster with fewer brokers than this, the default is the number of brokers. */
const DEFAULT_REPLICATION_FACTOR = 3
/** Voters in the user's configuration would be other processes, and the nodes of this cluster form their own quorum. */
export const NO_VOTERS = { 'controller.quorum.voters': '', 'controller.quorum.bootstrap.servers': '' }

export interface ClusterSetup extends ClusterLayout {
  /** Directory with one subdirectory for each node. */
  readonly dataDir: string
  readonly clusterId?: string | undefined
  /**
   * The client port of node 1. Node 2 uses `port + 1`, and so on. If `port` is 0, the operating system chooses a port
   * for each node.
   */
  readonly port: number
  readonly host?: string
  /** Whether the nodes advertise the loopback address in place of `localhost`. */
  readonly advertisesAddress?: boolean
  /** The `broker.rack` setting of each node, in the order of the node ids. */
  readonly racks?: readonly string[]
  /** The schemas to register when the cluster starts. */
  readonly schemas?: readonly StartSchema[] | undefined
  readonly backup?: InitialData['backup']
  readonly formats?: InitialData['formats']
  /** Settings for all nodes. */
  readonly options: Pick<
    StartOptions,
    'flags' | 'environment' | 'file' | 'validateToken' | 'scramUsers' | 'isProfileImplied'
  >
  readonly logLevel: LogLevel
  /** The most bytes of recent batches that each node keeps in memory. It replaces the budget `tails`. */
  readonly maxTailBytes?: number | undefined
  /**
   * Enables the API through which tests control the cluster, regardless of `odradek.controls.enable`. The API's
   * warnings go to this logger.
   */
  readonly controlsLogger?: Logger | undefined
  readonly waitTimeoutMs?: number | undefined
}

export const rolesOf = ({ controllers }: ClusterLayout, id: number): NodeRole[] =>
  controllers === 0 ? ['broker', 'controller'] : isOwnController(id) ? ['controller'] : ['broker']

interface Member {
  readonly id: number
  readonly ports: Ports
  /** The value of controller.quorum.voters. Only a node that is no controller needs it before it has bound its ports. */
  readonly voters: readonly string[]
}

/** Returns the setup of a node. `common` holds the settings shared by all nodes, with the ports of node 1. */
export function nodeSetup(setup: ClusterSetup, common: BrokerConfig, member: Member): NodeSetup {
  const { brokers, controllers, options, logLevel } = setup
  const { id, ports, voters } = member
  const roles = rolesOf(setup, id)
  const own = { ...options.flags, ...NO_VOTERS }
  const ofController = `${CONTROLLER_LISTENER}://${formatHostPort({ host: loopbackHost(), port: ports.controller })}`
  const listeners = [
    ...(roles.includes('broker') ? brokerListeners(setup, common, ports) : []),
    ...(roles.includes('controller') ? [ofController] : []),
  ]
  const flags = {
    ...own,
    'node.id': String(id),
    'process.roles': roles.join(),
    'controller.listener.names': CONTROLLER_LISTENER,
    listeners: listeners.join(),
    ...movedAdminListeners(common, (first) => formatShifted(first, nodeIdsOf(setup).indexOf(id))),
    ...(roles.includes('broker') ? brokerFlags(setup, common, member) : { 'advertised.listeners': ofController }),
    ...(!roles.includes('controller') && {
      'controller.quorum.voters': voters.join(),
      // Voters would change the default to production.
      [PROFILE_KEY]: resolveConfig({ ...options, flags: own }).values[PROFILE_KEY]!,
    }),
  }
  // The replication factors set here are only defaults. A flag, an environment variable or the user's configuration file
  // overrides them.
  const file = {
    'default.replication.factor': String(Math.min(brokers, DEFAULT_REPLICATION_FACTOR)),
    ...(brokers < DEFAULT_REPLICATION_FACTOR && common[PROFILE_KEY] === 'production' && factorsFor(brokers)),
    ...options.file,
  }
  const made = setUp({ ...options, file, flags, dataDir: nodeDirectory(setup.dataDir, id), logLevel })
  return {
    ...(setup.advertisesAddress ? withLoopbackAddress(made) : made),
    topics: [],
    clusterId: setup.clusterId,
    storageArguments: storageArguments([setup.dataDir]),
    maxTailBytes: setup.maxTailBytes,
    nodesInProcess: brokers + controllers,
    brokersInProcess: brokers,
  }
}

function brokerListeners({ host = 'localhost' }: ClusterSetup, common: BrokerConfig, ports: Ports): string[] {
  const clients = `${CLIENT_LISTENER}://${formatHostPort({ host, port: ports.client })}`
  if (common['inter.broker.listener.name'] !== NODE_LISTENER) return [clients]
  return [clients, `${NODE_LISTENER}://${formatHostPort({ host: loopbackHost(), port: 0 })}`]
}

function brokerFlags({ racks }: ClusterSetup, common: BrokerConfig, { id, ports }: Member) {
  const rack = racks?.[id - 1]
  return {
    ...advertisedListener(common, id),
    ...(ports.registry === undefined ? {} : { 'odradek.schema.registry.listener': ports.registry }),
    ...(rack === undefined ? {} : { 'broker.rack': rack }),
  }
}

/**
 * Returns the advertised listener setting for node `id`. Node 1 uses the configured port, node 2 uses that port plus 1,
 * and so on. Throws a ConfigError if the setting cannot be used.
 */
function advertisedListener(common: BrokerConfig, id: number) {
  if (common['advertised.listeners'] === null) return undefined
  const { listeners } = parseListeners({ ...common, listeners: common['advertised.listeners'] })
  const first = listeners.find(({ name }) => name === CLIENT_LISTENER)
  if (first === undefined)
    throw new ConfigError(`advertised.listeners has no ${CLIENT_LISTENER}, the listener of a cluster in one process.`)
  return { 'advertised.listeners': `${CLIENT_LISTENER}://${formatShifted(first, id - 1)}` }
}
