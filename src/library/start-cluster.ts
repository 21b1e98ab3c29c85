import { resolve } from 'node:path'
import type { LogLevel } from '../base/logger.ts'
import { createSystem } from '../base/system/create-system.ts'
import { createLogger } from '../base/system/logger.ts'
import { makeTemporaryDirectory, removeTemporaryDirectory } from '../base/system/temporary-directory.ts'
import type { TestControls } from '../instruments/controls.ts'
import { formatHostPort } from '../net/listener.ts'
import { resolveConfig } from '../node/config/config.ts'
import { loopbackHost } from '../node/loopback.ts'
import { awaitDataDirs } from '../node/storage/data-dirs.ts'
import { Cluster, type ClusterMember } from './cluster.ts'
import {
  asVersionSetting,
  type Config,
  checkLogLevel,
  checkOptions,
  configTexts,
  type Topics,
  topicsToCreate,
  warnOnce,
} from './library-options.ts'

export interface ClusterOptions {
  /** Number of nodes, each a broker and a controller. Default 3. */
  brokers?: number
  /** Port of node 1; the other nodes use the next ones. Default 0: the operating system chooses each. */
  port?: number
  /** Directory for data that outlives `stop`. Default: a temporary directory, removed by `stop`. */
  dataDir?: string
  /** Broker configs by Kafka's keys, for all nodes. */
  config?: Config
  /** `broker.rack` of nodes 1 to N. */
  racks?: readonly string[]
  /**
   * Topics that exist when `startCluster` resolves. Default replication factor: 3, or the number of brokers if less.
   */
  topics?: Topics
  /** Release of Apache Kafka whose APIs, features and defaults clients get, such as '3.9'. Default: the newest one. */
  asVersion?: string
  /** Default error. The log goes to standard error. */
  logLevel?: LogLevel
}

const OPTIONS = ['brokers', 'port', 'dataDir', 'config', 'racks', 'topics', 'asVersion', 'logLevel']

/** A node of a cluster in this process. */
export interface RunningNode {
  readonly id: number
  readonly port: number
  /** `host:port` of this node only. */
  readonly bootstrapServers: string
  readonly isRunning: boolean
  /**
   * Stops the node as `kill -9` does: flushes nothing and hands over nothing. `start` uses its data and ports again.
   */
  kill(): Promise<void>
  /** Stops the node cleanly, after it has handed over leadership. */
  stop(): Promise<void>
  /** Starts the node again after `kill` or `stop`, and resolves when it serves clients. Rejects if it is running. */
  start(): Promise<void>
  /** Cuts the connections to all other nodes. Clients still reach the node. */
  isolate(): void
  /** Ends `isolate`. */
  heal(): void
}

export interface RunningCluster extends TestControls, AsyncDisposable {
  /** `host:port` of all nodes, separated by commas, for the bootstrap setting of clients. */
  readonly bootstrapServers: string
  readonly clusterId: string
  /** Returns the node with this id, 1 to N. @throws RangeError */
  node(id: number): RunningNode
  /** Closes every socket, timer and file, and removes a temporary data directory. Calling it again does nothing. */
  stop(): Promise<void>
}

/** Shorter than Apache Kafka's defaults, so that a test need not wait nine seconds until a killed broker is fenced. */
const TEST_TIMES = {
  'broker.session.timeout.ms': '3000',
  'broker.heartbeat.interval.ms': '500',
  'controller.quorum.election.timeout.ms': '300',
}

/**
 * Starts a cluster in this process and resolves when all nodes serve clients. A broker is fenced after three seconds
 * without a heartbeat unless `config` sets `broker.session.timeout.ms`.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<RunningCluster> {
  checkOptions('startCluster', options, OPTIONS)
  const { brokers = 3, port = 0, config = {}, racks, topics = {}, logLevel = 'error' } = options
  checkLogLevel(logLevel)
  const flags = { ...TEST_TIMES, ...configTexts('config', config), ...asVersionSetting(options.asVersion) }
  const { warnings } = resolveConfig({ flags })
  const warningLogger = createLogger({ level: options.logLevel ?? 'warn' })
  warnOnce(warnings, warningLogger)
  const creating = topicsToCreate(topics)
  const temporary = options.dataDir === undefined
  const dataDir = options.dataDir ?? makeTemporaryDirectory()
  const setup = {
    brokers,
    port,
    dataDir: resolve(dataDir),
    logLevel,
    options: { flags },
    controlsLogger: warningLogger,
    ...(racks === undefined ? {} : { racks }),
  }
  const removeData = async () => {
    if (temporary) await removeTemporaryDirectory(dataDir)
  }
  const logger = createLogger({ level: logLevel })
  const cluster = new Cluster(createSystem(), setup, logger, (error) => {
    throw error
  })
  await awaitDataDirs(cluster.dataDirs, logger)
  try {
    await cluster.start(creating)
  } catch (error) {
    await removeData()
    throw error
  }
  let stopped: Promise<void> | undefined
  const stop = () => {
    stopped ??= cluster.stop().then(removeData)
    return stopped
  }
  return {
    get bootstrapServers() {
      return cluster.nodes.map(bootstrapOf).join(',')
    },
    clusterId: cluster.clusterId,
    node(id) {
      const node = cluster.nodes[id - 1]
      if (node === undefined) throw new RangeError(`there is no node ${id}; ids are 1 to ${brokers}`)
      return runningNode(node)
    },
    ...cluster.controls!,
    stop,
    [Symbol.asyncDispose]: stop,
  }
}

const bootstrapOf = ({ port }: ClusterMember): string => formatHostPort({ host: loopbackHost(), port })

function runningNode(node: ClusterMember): RunningNode {
  return {
    id: node.id,
    get port() {
      return node.port
    },
    get bootstrapServers() {
      return bootstrapOf(node)
    },
    get isRunning() {
      return node.isRunning
    },
    kill: async () => node.kill(),
    stop: () => node.stop(),
    start: async () => {
      if (node.isRunning) throw new Error(`node ${node.id} runs already`)
      await node.start()
    },
    isolate: () => node.isolate(),
    heal: () => node.heal(),
  }
}
