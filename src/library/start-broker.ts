import type { LogLevel } from '../base/logger.ts'
import { loopbackHost } from '../base/loopback.ts'
import { createSystem } from '../base/system/create-system.ts'
import { createLogger } from '../base/system/logger.ts'
import { removeTemporaryDirectory } from '../base/system/temporary-directory.ts'
import { maybeOpenConsole, type OpenConsole } from '../console/open.ts'
import type { TestControls } from '../instruments/controls.ts'
import { instrumentedNode } from '../instruments/instrumented-node.ts'
import { formatHostPort } from '../net/listener.ts'
import { setUp } from '../node/config/options.ts'
import { awaitDataDirs } from '../node/storage/data-dirs.ts'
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

export interface BrokerOptions {
  /** Default 0: the operating system chooses. */
  port?: number
  /** Address to listen on. Default: 127.0.0.1 and ::1. */
  host?: string
  /** Directory for data that outlives `stop`. Default: a temporary directory, removed by `stop`. */
  dataDir?: string
  /** Broker configs by Kafka's keys. */
  config?: Config
  /** Topics that exist when `startBroker` resolves. */
  topics?: Topics
  nodeId?: number
  /** Release of Apache Kafka whose APIs, features and defaults clients get, such as '3.9'. Default: the newest one. */
  asVersion?: string
  /** Port on loopback where other processes control the broker over HTTP; 0: a free port. Default: none. */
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
  'port',
  'host',
  'dataDir',
  'config',
  'topics',
  'nodeId',
  'asVersion',
  'controls',
  'schemaRegistry',
  'console',
  'sasl',
  'tls',
  'logLevel',
]

/** A broker in this process. */
export interface RunningBroker extends TestControls, AsyncDisposable {
  /** `host:port` of the first listener, for the bootstrap setting of clients. */
  readonly bootstrapServers: string
  readonly port: number
  readonly nodeId: number
  readonly clusterId: string
  /** Address for `controls`, such as `http://127.0.0.1:9404`; undefined without them. */
  readonly controlsUrl: string | undefined
  /** Such as `http://127.0.0.1:8081`; undefined without a schema registry. */
  readonly schemaRegistryUrl: string | undefined
  /** Such as `http://127.0.0.1:9080`; undefined without a console. */
  readonly consoleUrl: string | undefined
  /** Undefined without the option `tls`. */
  readonly tls: ClientCertificates | undefined
  /** Closes every socket, timer and file, and removes a temporary data directory. Calling it again does nothing. */
  stop(): Promise<void>
}

/**
 * Starts a broker in this process and resolves when it serves clients.
 * @throws ConfigError, NetworkError (such as a port in use) or DiskError (such as a locked data directory)
 */
export async function startBroker(options: BrokerOptions = {}): Promise<RunningBroker> {
  checkOptions('startBroker', options, OPTIONS)
  refuseFakedTicks()
  const { host, dataDir, config = {}, topics = {}, nodeId, logLevel = 'error' } = options
  checkLogLevel(logLevel)
  const port = options.port ?? (host === undefined && config.listeners !== undefined ? undefined : 0)
  const registry = await registryOf(options.schemaRegistry, config)
  const flags = {
    ...configTexts('config', config),
    ...asVersionSetting(options.asVersion),
    ...controlsSettings(options.controls),
    ...registry?.flags,
    ...consoleSetting(options.console, config),
  }
  const security = await securityOf(
    { ...options, isCluster: false },
    { flags, ...(host === undefined ? {} : { host }) },
  )
  const setup = setUp({
    flags,
    ...security?.start,
    logLevel,
    topics: topicsToCreate(topics),
    schemas: registry?.schemas,
    ...(port === undefined ? {} : { port }),
    ...(host === undefined ? {} : { host }),
    ...(dataDir === undefined ? {} : { dataDir }),
    ...(nodeId === undefined ? {} : { nodeId }),
  })
  const logger = createLogger({ level: setup.logLevel })
  const warnings = createLogger({ level: options.logLevel ?? 'warn' })
  warnOnce(setup.config.warnings, warnings)
  const onFatal = (error: Error) => {
    throw error
  }
  const instrumented = instrumentedNode(createSystem(), setup, { logger, warnings, onFatal })
  const { node: broker, controls } = instrumented
  const removeData = async () => {
    if (setup.temporary) await Promise.all(setup.dataDirs.map(removeTemporaryDirectory))
  }
  let webConsole: OpenConsole | undefined
  try {
    await awaitDataDirs(setup.dataDirs, logger)
    await broker.start()
    webConsole = await maybeOpenConsole(setup.config.values, () => [broker], { controls, members: undefined })
  } catch (error) {
    await instrumented.stop()
    await removeData()
    throw error
  }
  let stopped: Promise<void> | undefined
  const stop = () => {
    stopped ??= Promise.all([webConsole?.close(), instrumented.stop()]).then(removeData)
    return stopped
  }
  const { advertised } = broker.listeners[0]!
  return {
    bootstrapServers: formatHostPort({
      ...advertised,
      host: advertised.host === 'localhost' ? loopbackHost() : advertised.host,
    }),
    port: advertised.port,
    nodeId: broker.nodeId,
    clusterId: broker.clusterId,
    tls: security?.tls,
    controlsUrl: controlsUrlOf(broker.adminAddress),
    schemaRegistryUrl: broker.registry?.url,
    consoleUrl: webConsole?.url,
    ...controls,
    stop,
    [Symbol.asyncDispose]: stop,
  }
}
