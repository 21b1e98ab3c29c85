import { loopbackHost } from '../../base/loopback.ts'
import { createSystem } from '../../base/system/create-system.ts'
import { createLogger } from '../../base/system/logger.ts'
import { removeTemporaryDirectory } from '../../base/system/temporary-directory.ts'
import { formatHostPort } from '../../net/listener.ts'
import { setUp } from '../../node/config/options.ts'
import { awaitDataDirs } from '../../node/storage/data-dirs.ts'
import { maybeOpenConsole, type OpenConsole } from '../../tools/console/open.ts'
import type { BrokerControls } from '../../tools/controls/controls.ts'
import { instrumentedNode } from '../../tools/controls/instrumented-node.ts'
import { COMMON_OPTIONS, type CommonOptions, type Given, type Giving, type Running } from './common.ts'
import { commonSetup, controlsUrlOf, securityOf, warnOnce } from './library-options.ts'
import { withLoopbackAddress } from './loopback-address.ts'
import { checkOptions } from './option-checks.ts'

export interface BrokerOptions extends CommonOptions {
  /** The address to listen on. Default: 127.0.0.1 and ::1. */
  host?: string
  nodeId?: number
}

const OPTIONS = [...COMMON_OPTIONS, 'host', 'nodeId']

/** A handle to a broker that runs in this process. */
export interface RunningBroker extends Running, BrokerControls {
  readonly port: number
  readonly nodeId: number
}

/**
 * Starts a broker in this process and resolves when it serves clients.
 * @throws ConfigError, NetworkError (such as a port in use) or DiskError (such as a locked data directory)
 */
export function startBroker<Name extends keyof BrokerOptions = never>(
  options: BrokerOptions & Giving<Name>,
): Promise<RunningBroker & Given<Name>>
// With this signature, which both functions have, a test can call `(isCluster ? startCluster : startBroker)(options)`.
export function startBroker(options?: CommonOptions): Promise<RunningBroker>
export function startBroker(options?: BrokerOptions): Promise<RunningBroker>
// With four signatures, TypeScript 5 prints only the last one's error for a misspelt option.
export function startBroker(options?: BrokerOptions): Promise<RunningBroker>
export async function startBroker(options: BrokerOptions = {}): Promise<RunningBroker> {
  checkOptions('startBroker', options, OPTIONS)
  const { flags, schemas, backup, topics, formats, logLevel, waitTimeoutMs } = await commonSetup(options)
  const { host, dataDir, config = {}, nodeId } = options
  const port = options.port ?? (host === undefined && config.listeners !== undefined ? undefined : 0)
  const security = await securityOf(
    { ...options, isCluster: false },
    { flags, ...(host === undefined ? {} : { host }) },
  )
  const setup = setUp({
    flags,
    ...security?.start,
    logLevel,
    topics,
    schemas,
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
  const instrumented = instrumentedNode(
    createSystem(setup.config.values),
    { ...withLoopbackAddress(setup), backup, formats },
    { logger, warnings, waitTimeoutMs, onFatal },
  )
  const { node: broker, controls } = instrumented
  const removeData = async () => {
    if (setup.temporary) await Promise.all(setup.dataDirs.map(removeTemporaryDirectory))
  }
  let webConsole: OpenConsole | undefined
  try {
    await awaitDataDirs(setup.dataDirs, logger)
    await broker.start()
    webConsole = await maybeOpenConsole(
      setup.config.values,
      () => [instrumented.node],
      { controls, members: undefined },
      formats,
    )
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
    ...instrumented.brokerControls,
    stop,
    [Symbol.asyncDispose]: stop,
  }
}
