import { resolve } from 'node:path'
import { LOG_LEVELS, type LogLevel } from '../../base/logger.ts'
import { shellWord } from '../../base/shell-word.ts'
import { makeTemporaryDirectory } from '../../base/system/temporary-directory.ts'
import type { ConnectedClients } from '../../clients/connected-clients.ts'
import type { VersionRange } from '../../metadata/image.ts'
import { securityProtocolOf } from '../../net/listener.ts'
import type { StartSchema } from '../../registry/schema-files.ts'
import type { TokenValidator } from '../../security/oauth/token-validator.ts'
import type { openTiering } from '../broker/open-tiering.ts'
import type { ClientHold } from '../client-hold.ts'
import type { NodeHooks } from '../hooks.ts'
import type { NodeComponents } from '../node-components.ts'
import { clusterIdByConfig } from './cluster-id.ts'
import { ConfigError, type ResolvedConfig, resolveConfig } from './config.ts'
import { parseTopicSpec, type TopicToCreate } from './config-sources.ts'

/** The inputs for starting a node, which come from the command line, the environment and the properties file. */
export interface StartOptions {
  /** Port of the client listener; 0 for a free port that the operating system chooses. */
  port?: number
  /** The address to which the client listener binds. */
  host?: string
  /**
   * The directory for the node's data. If neither this option nor log.dirs is set, the node uses a temporary directory,
   * which is removed when the node stops.
   */
  dataDir?: string
  nodeId?: number
  topics?: readonly TopicToCreate[]
  schemas?: readonly StartSchema[] | undefined
  flags?: Readonly<Record<string, string>>
  environment?: Readonly<Record<string, string | undefined>>
  file?: Readonly<Record<string, string>>
  /** True if the Docker image has put its default profile into `file`. */
  isProfileImplied?: boolean | undefined
  /** The path from which `file` was read. */
  configFile?: string
  /** A test's own validator for the tokens of OAUTHBEARER. It replaces the configured validator. */
  validateToken?: TokenValidator | undefined
  /**
   * The passwords of additional SCRAM users, keyed by user name. These users are not stored in the cluster metadata.
   */
  scramUsers?: Readonly<Record<string, string>> | undefined
  /**
   * Warnings that the caller has already collected. The node logs them before its own warnings about the configuration.
   */
  warnings?: readonly string[]
  logLevel?: LogLevel
  logFormat?: 'text' | 'json'
}

export interface NodeSetup {
  readonly config: ResolvedConfig & Pick<StartOptions, 'validateToken' | 'scramUsers'>
  readonly topics: readonly TopicToCreate[]
  /** The schemas that the schema registry registers when the node starts. */
  readonly schemas?: readonly StartSchema[] | undefined
  /** True if the `beforeServing` hook loads a dump or restores from tiered storage. */
  readonly loadsBackup?: boolean
  readonly clusterId: string | undefined
  /**
   * The cluster id to give a brand-new node when the user has not specified `clusterId`. If neither field is set, the
   * id is random.
   */
  readonly freshClusterId?: string | undefined
  readonly dataDirs: readonly string[]
  /** The arguments with which `odradek storage` finds this node's data, for the commands that messages advise. */
  readonly storageArguments?: string | undefined
  /** Whether the data directory is temporary. A temporary directory is removed when the node stops. */
  readonly temporary: boolean
  readonly logLevel: LogLevel
  readonly logFormat: 'text' | 'json'
  /**
   * The feature levels that the node supports. By default they are the levels of this release, but tests can override
   * them.
   */
  readonly features?: ReadonlyMap<string, VersionRange>
  /**
   * The hooks through which a test injects faults and sets the clock. Undefined unless fault injection and clock
   * control were enabled when the node was started.
   */
  readonly hooks?: NodeHooks
  /**
   * The size limit, in bytes, of the node's in-memory cache of recently written batches. It replaces the budget `tails`.
   */
  readonly maxTailBytes?: number | undefined
  /** The number of nodes that share this process's memory, and of the brokers among them. The default is 1. */
  readonly nodesInProcess?: number
  readonly brokersInProcess?: number
  /** True if the node may count on all cores: it is not part of a test, and was started without other nodes. */
  readonly hasAllCores?: boolean
  /** True for the voter that begins the first election when all nodes of a cluster start together. */
  readonly standsAtOnce?: boolean
  /** Shared by the nodes of one process, so that each sees all connections of a client. */
  readonly clients?: ConnectedClients
  /** If set, the started node serves only other nodes until this hold is released. */
  readonly clientHold?: ClientHold | undefined
  /** A hook that runs during startup, after the broker has created its initial topics and before it serves clients. */
  beforeServing?(node: NodeComponents): Promise<void>
  /** Replaces the import of tiered storage, whose duration no seed of the simulator determines. */
  readonly openTiering?: typeof openTiering
}

export const DEFAULT_PORT = 9092
/** The name of the listener that the options --port and --host define. */
const FLAG_LISTENER = 'PLAINTEXT'

/**
 * Combines the command line, the environment and the properties file into the setup of one node. Throws a ConfigError
 * if a setting is invalid.
 */
export function setUp(options: StartOptions): NodeSetup {
  const environment = options.environment ?? {}
  const flags: Record<string, string> = { ...options.flags }
  if (options.nodeId !== undefined) flags['node.id'] = String(options.nodeId)
  if (options.dataDir !== undefined) flags['log.dirs'] = resolve(options.dataDir)
  if (options.port !== undefined || options.host !== undefined) {
    checkReplacedListeners('--port and --host', resolveConfig({ flags, environment, file: options.file ?? {} }))
    flags.listeners = listenerFlag(options)
  }

  const sources = { flags, environment, file: options.file ?? {}, isProfileImplied: options.isProfileImplied }
  const asked = resolveConfig(sources)
  const temporary = !asked.given.has('log.dirs') && !asked.given.has('log.dir')
  if (temporary) flags['log.dirs'] = makeTemporaryDirectory()
  const config = temporary ? resolveConfig({ ...sources, flags }) : asked
  const dataDirs = (config.values['log.dirs'] ?? [config.values['log.dir']]).map((dir) => resolve(String(dir)))
  return {
    config: {
      ...config,
      warnings: [...(options.warnings ?? []), ...config.warnings],
      validateToken: options.validateToken,
      scramUsers: options.scramUsers,
    },
    ...processSetup(options),
    freshClusterId: clusterIdByConfig(config.values),
    dataDirs,
    storageArguments: storageArguments(dataDirs, options.configFile),
    temporary,
  }
}

export const storageArguments = (dataDirs: readonly string[], configFile?: string): string =>
  `${configFile === undefined ? '' : `--config ${shellWord(resolve(configFile))} `}--data-dir ${shellWord(dataDirs.join())}`

/**
 * Returns the settings that have no key in the properties file. These settings come from command-line options, or from
 * the environment variables that Kafka's Docker images define.
 */
function processSetup({ topics = [], schemas, environment = {}, logLevel, logFormat = 'text' }: StartOptions) {
  return {
    topics: [...topics, ...topicsOfEnvironment(environment)],
    schemas,
    clusterId: environment.CLUSTER_ID ?? environment.KAFKA_CLUSTER_ID ?? environment.KAFKA_KRAFT_CLUSTER_ID,
    logLevel: logLevel ?? levelOfEnvironment(environment) ?? 'info',
    logFormat,
  }
}

/**
 * Returns the settings that all nodes share when a whole cluster runs in one process. Throws ConfigError if the options
 * are invalid.
 */
export function setUpCluster(options: StartOptions) {
  const { dataDir, flags = {}, environment = {}, file = {} } = options
  const config = resolveConfig({ flags, environment, file })
  checkReplacedListeners('--brokers', config)
  const { given, values, warnings } = config
  const configured =
    given.has('log.dirs') || given.has('log.dir') ? (values['log.dirs']?.[0] ?? values['log.dir']) : undefined
  const wanted = dataDir ?? configured
  const temporary = wanted === undefined
  return {
    ...processSetup(options),
    dataDir: temporary ? makeTemporaryDirectory() : resolve(String(wanted)),
    temporary,
    warnings: [...(options.warnings ?? []), ...warnings],
  }
}

/**
 * Converts --port and --host into a value for the `listeners` setting. With the host `localhost`, the broker listens on
 * both 127.0.0.1 and ::1.
 */
function listenerFlag({ host = 'localhost', port = DEFAULT_PORT }: StartOptions): string {
  return `${FLAG_LISTENER}://${host.includes(':') ? `[${host}]` : host}:${port}`
}

/**
 * Prevents a command-line option from silently turning off security. Throws a ConfigError if the option would replace a
 * TLS or SASL listener with a PLAINTEXT one.
 */
function checkReplacedListeners(option: string, { values }: ResolvedConfig): void {
  const map = values['listener.security.protocol.map']
  const protocols = values.listeners.map((listener) => securityProtocolOf(map, listener.split(':')[0]!))
  if (securityProtocolOf(map, FLAG_LISTENER) === 'PLAINTEXT' && protocols.some((protocol) => protocol !== 'PLAINTEXT'))
    throw new ConfigError(
      `${option} would replace listeners=${values.listeners.join()} by a PLAINTEXT listener without authentication: ` +
        `leave out ${option}, or map ${FLAG_LISTENER} to another protocol in listener.security.protocol.map.`,
    )
}

function topicsOfEnvironment(environment: Readonly<Record<string, string | undefined>>): TopicToCreate[] {
  const specs = environment.KAFKA_CREATE_TOPICS ?? ''
  return specs
    .split(',')
    .filter((spec) => spec.trim() !== '')
    .map(parseTopicSpec)
}

/**
 * Reads the log level from KAFKA_LOG4J_ROOT_LOGLEVEL, the environment variable that the apache/kafka Docker image uses.
 */
function levelOfEnvironment(environment: Readonly<Record<string, string | undefined>>): LogLevel | undefined {
  const level = environment.KAFKA_LOG4J_ROOT_LOGLEVEL?.toLowerCase()
  return LOG_LEVELS.find((known) => known === level)
}
