import { resolve } from 'node:path'
import type { LogLevel } from '../base/logger.ts'
import { createSystem } from '../base/system/create-system.ts'
import { createLogger } from '../base/system/logger.ts'
import { makeTemporaryDirectory, removeTemporaryDirectory } from '../base/system/temporary-directory.ts'
import type { RunningNode, TestControls } from '../instruments/controls.ts'
import { resolveConfig } from '../node/config/config.ts'
import { awaitDataDirs } from '../node/storage/data-dirs.ts'
import { Cluster } from './cluster.ts'
import { refuseFakedTicks } from './faked-ticks.ts'
import {
  asVersionSetting,
  checkLogLevel,
  checkOptions,
  configTexts,
  consoleSetting,
  controlsSettings,
  controlsUrlOf,
  registryOf,
  securityOf,
  topicsToCreate,
  warnOnce,
} from './library-options.ts'
import type {
  ClientCertificates,
  Config,
  SaslOptions,
  SchemaRegistryOptions,
  TlsOptions,
  Topics,
} from './option-types.ts'

export interface ClusterOptions {
  /** Number of nodes, each a broker and a controller. Default 3. */
  brokers?: number
  /** Port of node 1; the other nodes use the following ports. Default 0: the operating system chooses each. */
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
  /**
   * Port on loopback where other processes control the cluster over HTTP, also while nodes are down; 0: a free port.
   * Nodes 2 to N answer the same requests on the following ports. Default: none.
   */
  controls?: number
  /** Starts a schema registry too. The result has `schemaRegistryUrl`. Default: none. */
  schemaRegistry?: boolean | SchemaRegistryOptions
  /** Serves the web console on loopback: on a free port, or on this port. The result has `consoleUrl`. Default: none. */
  console?: boolean | number
  /** Makes clients log in. Default: they do not. */
  sasl?: SaslOptions
  /** Makes a CA and certificates, and serves clients with TLS. The result has `tls` for them. Default: no TLS. */
  tls?: boolean | TlsOptions
  /** Default error. The log goes to standard error. */
  logLevel?: LogLevel
}

const OPTIONS = [
  'brokers',
  'port',
  'dataDir',
  'config',
  'racks',
  'topics',
  'asVersion',
  'controls',
  'schemaRegistry',
  'console',
  'sasl',
  'tls',
  'logLevel',
]

export interface RunningCluster extends TestControls, AsyncDisposable {
  /** `host:port` of all nodes, separated by commas, for the bootstrap setting of clients. */
  readonly bootstrapServers: string
  readonly clusterId: string
  /** Address for `controls`, such as `http://127.0.0.1:9404`; undefined without them. */
  readonly controlsUrl: string | undefined
  /** Such as `http://127.0.0.1:8081`, of node 1; undefined without a schema registry. */
  readonly schemaRegistryUrl: string | undefined
  /** Such as `http://127.0.0.1:9080`; undefined without a console. */
  readonly consoleUrl: string | undefined
  /** Undefined without the option `tls`. */
  readonly tls: ClientCertificates | undefined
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
  refuseFakedTicks()
  const { brokers = 3, port = 0, config = {}, racks, topics = {}, logLevel = 'error' } = options
  checkLogLevel(logLevel)
  const registry = await registryOf(options.schemaRegistry, config)
  const flags = {
    ...TEST_TIMES,
    ...configTexts('config', config),
    ...asVersionSetting(options.asVersion),
    ...controlsSettings(options.controls),
    ...registry?.flags,
    ...consoleSetting(options.console, config),
  }
  const security = await securityOf({ ...options, isCluster: true }, { flags })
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
    options: { flags, ...security?.start },
    schemas: registry?.schemas,
    controlsLogger: warningLogger,
    ...(racks === undefined ? {} : { racks }),
  }
  const removeData = async () => {
    if (temporary) await removeTemporaryDirectory(dataDir)
  }
  const logger = createLogger({ level: logLevel })
  let cluster: Cluster
  try {
    cluster = new Cluster(createSystem(), setup, logger, (error) => {
      throw error
    })
    await awaitDataDirs(cluster.dataDirs, logger)
    await cluster.start(creating)
  } catch (error) {
    await removeData()
    throw error
  }
  const nodes = cluster.nodes.map((node) => node.forTests())
  let stopped: Promise<void> | undefined
  const stop = () => {
    stopped ??= cluster.stop().then(removeData)
    return stopped
  }
  return {
    bootstrapServers: nodes.map(({ bootstrapServers }) => bootstrapServers).join(','),
    tls: security?.tls,
    controlsUrl: controlsUrlOf(cluster.nodes[0]!.broker!.adminAddress),
    schemaRegistryUrl: nodes[0]!.schemaRegistryUrl,
    consoleUrl: cluster.consoleUrl,
    clusterId: cluster.clusterId,
    node(id) {
      const node = nodes[id - 1]
      if (node === undefined) throw new RangeError(`there is no node ${id}; ids are 1 to ${brokers}`)
      return node
    },
    ...cluster.controls!,
    stop,
    [Symbol.asyncDispose]: stop,
  }
}
