import { MEMORY_KEY } from '../../base/budgets/node-memory.ts'
import { DiskError, isDiskFull } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import { isLoopback } from '../../base/loopback.ts'
import { createSystem } from '../../base/system/create-system.ts'
import { fitRuntime } from '../../base/system/fit-runtime.ts'
import { allowFreeingBuffers } from '../../base/system/free-buffer.ts'
import { createLogger } from '../../base/system/logger.ts'
import { memoryBytes, setProcessMemory } from '../../base/system/memory.ts'
import { systemResolver } from '../../base/system/names.ts'
import { ignoreWriteErrors } from '../../base/system/output.ts'
import { formatShifted } from '../../net/listener.ts'
import type { ClusterLayout } from '../../node/config/cluster-layout.ts'
import { type BrokerConfig, resolveConfig } from '../../node/config/config.ts'
import { DEFAULT_PORT, type StartOptions, setUp, setUpCluster } from '../../node/config/options.ts'
import { movedAdminListeners } from '../../node/metrics/admin-server.ts'
import { PauseWatch } from '../../node/metrics/pauses.ts'
import { Node } from '../../node/node.ts'
import { awaitDataDirs } from '../../node/storage/data-dirs.ts'
import { maybeOpenConsole } from '../../tools/console/open.ts'
import { instrumentedNode } from '../../tools/controls/instrumented-node.ts'
import { type InitialData, type SetupWithBackup, withInitialData } from '../../tools/initial-data/initial-data.ts'
import { withContainerDefaults } from '../docker/container/defaults.ts'
import { inContainer, withExtraPorts } from '../docker/container/network.ts'
import { awaitedLogLines, noteListener } from '../docker/container/readiness.ts'
import { Cluster } from '../library/cluster.ts'
import { NO_VOTERS } from '../library/cluster-setup.ts'
import { banner, clusterBanner } from './banner.ts'
import { halt, NO_ROOM } from './halt.ts'
import { attend } from './narrator/attend.ts'
import { ProcessShutdown } from './process-shutdown.ts'
import { type NodeAddresses, nodeAddresses, reportReady } from './ready-line.ts'
import { refuseNewCluster, refuseTestSetUp } from './start-guards.ts'
import { isWholeCluster, loadWhileServing, refuseRemoteSeeds, warnOfOtherTopics } from './start-topics.ts'

export interface ProcessOptions extends StartOptions, Pick<InitialData, 'backup' | 'formats'> {
  /**
   * True if a parent program manages this process. The parent gets one line of JSON on stdout when the node is ready,
   * and stops the node by closing its stdin.
   */
  readonly owned?: boolean
  /** True under `odradek run` and `odradek chaos`. */
  readonly isBesideCommand?: boolean
  /**
   * The options --tls and --sasl generate files that clients need in order to connect. This is the directory that holds
   * those files.
   */
  readonly clientDir?: string
}

const DAY_MS = 86_400_000

/**
 * How long a single-node cluster gets to shut down cleanly before the process exits anyway. The limit is extended while
 * the node is making progress in flushing its logs.
 */
const STOP_WITHIN_MS = 2000

/** The time limit for a controlled shutdown, in which a node hands its leaderships to other nodes. */
const HAND_OVER_WITHIN_MS = 35_000

/** The packages for other languages ask for errors only. Their tests still get the warnings of the controls. */
const controlsLoggerOf = (
  { owned, isBesideCommand }: ProcessOptions,
  { logLevel, logFormat }: Pick<SetupWithBackup, 'logLevel' | 'logFormat'>,
): Logger | undefined =>
  owned && !isBesideCommand && logLevel === 'error' ? createLogger({ level: 'warn', format: logFormat }) : undefined

/** Runs one node as this process. Writes the banner to standard output and the log to standard error. */
export async function startProcess(options: ProcessOptions): Promise<void> {
  const end = new ProcessShutdown(options)
  const completed = withContainerDefaults(options, false)
  refuseTestSetUp(completed)
  const plain = setUp(completed)
  const hasOthers = !isWholeCluster(plain)
  const { backup, formats, owned } = options
  const setup = { ...plain, backup, formats, loadsWhileServing: hasOthers, hasAllCores: !owned }
  refuseRemoteSeeds(setup)
  refuseNewCluster(options, setup)
  const logger = createLogger({ level: setup.logLevel, format: setup.logFormat })
  for (const warning of setup.config.warnings) logger.warn(warning)
  const { node, nodes, afterRestart, openConsole } = await runNode(
    setup,
    logger,
    end,
    completed.extraPorts,
    controlsLoggerOf(options, setup),
  )
  if (setup.loadsWhileServing) await loadWhileServing(node, setup, logger, end)
  await serveHealthCheck(node, logger, options.clientDir)
  warnOfOtherTopics(node, setup.topics, logger)
  const addresses = nodeAddresses(node, setup.config.values, await openConsole())
  const config = setup.config.values
  attend({ nodes, afterRestart, addresses: [addresses], hasOthers, config, options, logger, end })
  if (options.owned) reportReady(node.clusterId, [addresses], options)
  else announce(banner(node, addresses, { ...setup, clientDir: options.clientDir }))
  const awaited = awaitedLogLines(setup.config.values['node.id'])
  if (awaited !== '') announce(awaited)
}

/** In the Docker image, prepares what its health check needs. */
export async function serveHealthCheck(node: Node, logger: Logger, clientDir: string | undefined): Promise<void> {
  const target = noteListener(node, logger, clientDir)
  if (target?.clientProperties === undefined || target.isOpen) return
  const { serveHealthLogins } = await import('./health-login.ts')
  serveHealthLogins(target, target.clientProperties, logger)
}

export function announce(text: string): void {
  ignoreWriteErrors(process.stdout).write(text)
}

interface RunningNode {
  readonly node: Node
  /** Returns the node that runs now, which a restart by the controls replaces. */
  nodes(): readonly [Node]
  afterRestart(listener: () => void): void
  /** Starts the web console if it is enabled in the configuration, and returns its URL. */
  openConsole(): Promise<string | undefined>
}

/**
 * Starts a node and resolves when it is ready. If the node fails, the process exits.
 *
 * @param end the shutdown handler, which will stop the node when the process is told to exit
 * @param extraPorts the ports on which the broker listens in addition to 9092. Only the Docker image uses them.
 */
export async function runNode(
  setup: SetupWithBackup,
  logger: Logger,
  end: ProcessShutdown,
  extraPorts: readonly number[] = [],
  warnings: Logger = logger,
): Promise<RunningNode> {
  fitRuntime(memoryBytes(setup.config.values[MEMORY_KEY]))
  allowFreeingBuffers()
  await awaitDataDirs(setup.dataDirs, logger)

  const fail = (error: Error) => halt('the broker', error, logger)
  process.on('uncaughtException', fail)
  const system = inContainer(
    withExtraPorts(createSystem(setup.config.values), extraPorts, logger),
    setup.config.values,
    logger,
  )
  let restarted = () => {}
  const afterRestart = (listener: () => void) => {
    restarted = listener
  }
  const onRestart = ({ memory }: Node, starting: Promise<void>) => {
    setProcessMemory(memory)
    starting.then(restarted, fail)
  }
  const instrumented = setup.config.values['odradek.controls.enable']
    ? instrumentedNode(system, setup, { logger, warnings, onFatal: fail, onRestart })
    : undefined
  const controls = instrumented?.controls
  const broker = instrumented?.node ?? new Node(system, withInitialData(setup, system, logger), logger, fail)
  const nodes = () => [instrumented?.node ?? broker] as const
  setProcessMemory(broker.memory)
  const starting = broker.start()
  const withinMs = broker.hasOtherNodes ? HAND_OVER_WITHIN_MS : STOP_WITHIN_MS
  end.stopWith(
    starting,
    () => {
      controls?.faults.clear()
      return stopOrHalt(nodes(), () => instrumented?.stopNode() ?? broker.stop(), fail)
    },
    withinMs,
    () => nodes()[0].flushedLogs,
  )
  await starting.catch((error: DiskError) => {
    throw isDiskFull(error) ? new DiskError(error.code, `${error.message}; ${NO_ROOM}`, error) : error
  })
  maybeLogPauses(setup.config.values, logger)
  for (const { advertised } of broker.listeners) {
    if (!isLoopback(advertised.host)) warnIfUnresolvable(advertised.host, logger)
  }
  const openConsole = async () => {
    try {
      const controlled = controls && { controls, members: undefined }
      return (await maybeOpenConsole(setup.config.values, nodes, controlled, setup.formats))?.url
    } catch (error) {
      end.begin()
      throw error
    }
  }
  return { node: broker, nodes, afterRestart, openConsole }
}

/** Logs pauses until the process exits, unless its clock leaves them out, as in development (ADR 32). */
function maybeLogPauses(config: BrokerConfig, logger: Logger): void {
  if (!config['odradek.clock.skip.standstill.enable']) new PauseWatch(logger)
}

/**
 * Stops nodes, and fails if one of them has not saved its records. It fails first if it knows that already: an orderly
 * stop would write more metadata to files that are lost, and the next start would miss it.
 */
async function stopOrHalt(nodes: readonly Node[], stop: () => Promise<void>, fail: (error: Error) => never) {
  const ensureSaved = () => {
    const error = nodes.map((node) => node.unsavedBecause()).find(Boolean)
    if (error) fail(error)
  }
  ensureSaved()
  await stop()
  ensureSaved()
}

/** Runs all nodes of a cluster in this process. Each node has its own subdirectory of the data directory. */
export async function startClusterProcess(options: ProcessOptions & ClusterLayout): Promise<void> {
  const end = new ProcessShutdown(options)
  allowFreeingBuffers()
  refuseTestSetUp(withContainerDefaults({ ...options, flags: { ...options.flags, ...NO_VOTERS } }, true))
  const { cluster, data, config, logger, start, fail } = await prepareCluster(options)
  fitRuntime(memoryBytes(config[MEMORY_KEY]))
  const starting = start()
  const running = () => cluster.nodes.flatMap(({ broker }) => broker ?? [])
  end.stopWith(
    starting,
    () => stopOrHalt(data.temporary ? [] : running(), () => cluster.stop(), fail),
    HAND_OVER_WITHIN_MS,
    () => cluster.flushedLogs,
  )
  const nodes = await starting
  maybeLogPauses(config, logger)
  attend({ nodes: running, addresses: nodes, hasOthers: false, config, options, logger, end })
  const first = cluster.nodes[0]!.broker!
  if (options.owned) reportReady(first.clusterId, nodes, options)
  else announce(clusterBanner(first, nodes, data))
  // The controls can start a node while all are down, but their port does not keep the process alive.
  setInterval(() => {}, DAY_MS)
}

/** A cluster that has been set up to run inside this process, but has not been started yet. */
export interface PreparedCluster {
  readonly cluster: Cluster
  readonly data: { readonly dataDirs: string[]; readonly temporary: boolean; readonly clientDir: string | undefined }
  /** The settings that all nodes share. */
  readonly config: BrokerConfig
  readonly logger: Logger
  /** Starts the nodes. Resolves with their addresses once they are ready to serve clients. */
  start(): Promise<NodeAddresses[]>
  /** Logs the error, and ends the process. */
  fail(error: Error): never
}

/** Creates a cluster from the options of the command line. A failure of one of its nodes ends the process. */
export async function prepareCluster(
  given: ProcessOptions & ClusterLayout,
  maxTailBytes?: number,
): Promise<PreparedCluster> {
  const options = withContainerDefaults(given, true)
  const { dataDir, temporary, warnings, clusterId, topics, logLevel, logFormat } = setUpCluster(options)
  const logger = createLogger({ level: logLevel, format: logFormat })
  for (const warning of warnings) logger.warn(warning)
  const { brokers, port = DEFAULT_PORT, host, environment = {}, file = {}, flags = {}, scramUsers, clientDir } = options
  const setup = {
    brokers,
    controllers: given.controllers,
    port,
    dataDir,
    logLevel,
    controlsLogger: controlsLoggerOf(options, { logLevel, logFormat }),
    clusterId,
    schemas: options.schemas,
    backup: options.backup,
    formats: options.formats,
    maxTailBytes,
    options: {
      flags,
      scramUsers,
      environment,
      isProfileImplied: options.isProfileImplied,
      file: { 'odradek.rebalance.enable': 'true', ...file },
    },
    ...(host === undefined ? {} : { host }),
  }
  const fail = (error: Error) => halt('the cluster', error, logger)
  // The handler for uncaught exceptions is installed only once, because `odradek chaos` runs several clusters in a row
  // in one process.
  if (process.listenerCount('uncaughtException') === 0) process.on('uncaughtException', fail)
  const { values } = resolveConfig(setup.options)
  const system = inContainer(createSystem(values), values, logger)
  const cluster = new Cluster(system, setup, logger, (error, nodeId) => halt(`node ${nodeId}`, error, logger))
  await awaitDataDirs(cluster.dataDirs, logger)
  const start = async () => {
    await cluster.start(topics)
    setProcessMemory(cluster.nodes[0]!.broker!.memory)
    await serveHealthCheck(cluster.nodes[0]!.broker!, logger, clientDir)
    warnOfOtherTopics(cluster.nodes[0]!.broker!, topics, logger)
    return cluster.nodes.map(({ broker }, place) =>
      nodeAddresses(
        broker!,
        { ...values, ...movedAdminListeners(values, (first) => formatShifted(first, place)) },
        cluster.consoleUrl,
      ),
    )
  }
  return { cluster, data: { dataDirs: [dataDir], temporary, clientDir }, config: values, logger, start, fail }
}

/** Warns if an advertised host cannot be resolved: clients would connect to the bootstrap address and then fail. */
function warnIfUnresolvable(host: string, logger: Logger): void {
  systemResolver.resolve(host, { timeoutMs: Number.POSITIVE_INFINITY }).catch((error) => {
    logger.warn(
      `this machine cannot resolve the advertised host ${host}: set advertised.listeners if clients cannot resolve it either`,
      { code: error.code },
    )
  })
}
