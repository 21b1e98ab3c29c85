import { hostname } from 'node:os'
import { basename } from 'node:path'
import { LEAST_MEMORY_BYTES, MEMORY_KEY } from '../../base/budgets/node-memory.ts'
import type { HostPort } from '../../base/network.ts'
import { memoryBytes } from '../../base/system/memory.ts'
import { formatShifted } from '../../net/listener.ts'
import { movedAdminListeners } from '../metrics/admin-server.ts'
import { isFormatted, metadataDirOf, nodeDirectory, nodesIn } from '../storage/data-dirs.ts'
import { type BrokerConfig, ConfigError } from './config.ts'
import { factorsFor } from './internal-replicas.ts'
import { isBroker, nodeListeners } from './listeners.ts'
import { type NodeSetup, type StartOptions, setUp } from './options.ts'
import { topologyOf } from './topology.ts'

/**
 * Nodes on the same machine get ids such as 1, 1001, 2001 and ports such as 9092, 9192, 9292. The gaps leave room for
 * the ids of other machines and the ports of other listeners.
 */
const ID_STEP = 1000
const PORT_STEP = 100

export interface MachineNodes {
  /**
   * The node that the user has configured. This node runs in the main process, and `start --processes` uses its
   * configuration as the basis for the other nodes on this machine.
   */
  readonly first: NodeSetup
  /** The start options of the other nodes on this machine. They are brokers without the controller role. */
  readonly others: readonly StartOptions[]
  /**
   * The names of leftover node directories. Each node has its own data directory, so some are left unused when the user
   * restarts with a lower `--processes` count.
   */
  readonly unused: readonly string[]
}

/**
 * Derives the configurations of all nodes that `start --processes` runs on this machine from the configuration of the
 * first node (ADR 12). Throws a ConfigError if that configuration is invalid or cannot be used for several nodes.
 */
export function machineNodes(options: StartOptions, count: number): MachineNodes {
  const configured = setUp(options)
  check(configured)
  const { values } = configured.config
  const { environment = {}, scramUsers, warnings = [] } = options
  // The first node must not take itself for the whole cluster while the others still start.
  const file = { ...(topologyOf(values) !== 'has-others' && count > 1 && factorsFor(count)), ...options.file }
  const { logLevel, logFormat, temporary, topics } = configured
  const bytesOfEach = Math.max(LEAST_MEMORY_BYTES, Math.floor(memoryBytes(values[MEMORY_KEY]) / count))
  const nodes = Array.from({ length: count }, (_, place): StartOptions => {
    const nodeId = values['node.id'] + place * ID_STEP
    const flags = {
      ...options.flags,
      'broker.rack': values['broker.rack'] ?? hostname(),
      [MEMORY_KEY]: String(bytesOfEach),
      ...directories(configured, nodeId),
      ...(place === 0 ? {} : { ...furtherBroker(values, place), 'broker.id': String(nodeId) }),
    }
    return { nodeId, flags, environment, file, scramUsers, logLevel, logFormat }
  })
  const setups = nodes.map((node) => setUp({ ...node, warnings }))
  for (const { config } of setups) nodeListeners(config.values)
  const used = setups.map(({ dataDirs }) => basename(dataDirs[0]!))
  const unused = nodesIn(configured.dataDirs[0]!).filter((name) => !used.includes(name))
  return { first: { ...setups[0]!, temporary, topics }, others: nodes.slice(1), unused }
}

function check(setup: NodeSetup): void {
  const { values } = setup.config
  if (!isBroker(values)) throw new ConfigError('--processes runs brokers, but process.roles lacks broker.')
  if (values['controller.quorum.voters'].length + values['controller.quorum.bootstrap.servers'].length === 0)
    throw new ConfigError(
      '--processes needs controller.quorum.voters or controller.quorum.bootstrap.servers; ' +
        'for a cluster without a configuration, use --brokers.',
    )
  if (values['node.id'] >= ID_STEP)
    throw new ConfigError(`--processes needs a node.id below ${ID_STEP}: higher ids are those of the further nodes.`)
  const used = [...setup.dataDirs, metadataDirOf(setup)].find((dir) => isFormatted(dir) && nodesIn(dir).length === 0)
  if (used !== undefined)
    throw new ConfigError(
      `${used} holds the data of one node, but with --processes each has a directory below it: ` +
        `move its content to ${nodeDirectory(used, values['node.id'])}.`,
    )
}

function directories({ dataDirs, config: { values } }: NodeSetup, nodeId: number): Record<string, string> {
  const below = (dirs: readonly string[]) => dirs.map((dir) => (dir === '*' ? dir : nodeDirectory(dir, nodeId))).join()
  const { 'metadata.log.dir': metadata, 'cordoned.log.dirs': cordoned } = values
  return {
    'log.dirs': below(dataDirs),
    ...(metadata === null ? {} : { 'metadata.log.dir': below([metadata]) }),
    ...(cordoned.length === 0 ? {} : { 'cordoned.log.dirs': below(cordoned) }),
  }
}

function furtherBroker(values: BrokerConfig, place: number): Record<string, string> {
  const moved = (address: HostPort) => formatShifted(address, place * PORT_STEP)
  const { clients } = nodeListeners(values)
  const advertised = clients.flatMap(({ name, advertised }) => (advertised ? `${name}://${moved(advertised)}` : []))
  return {
    'process.roles': 'broker',
    listeners: clients.map((listener) => `${listener.name}://${moved(listener)}`).join(),
    ...(values['advertised.listeners'] === null ? {} : { 'advertised.listeners': advertised.join() }),
    ...movedAdminListeners(values, moved),
  }
}
