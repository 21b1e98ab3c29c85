import { lookup } from 'node:dns'
import { DiskError } from '../base/disk.ts'
import type { Logger } from '../base/logger.ts'
import { createSystem } from '../base/system/create-system.ts'
import { createLogger } from '../base/system/logger.ts'
import { ignoreWriteErrors } from '../base/system/output.ts'
import { instrumentedNode } from '../instruments/instrumented-node.ts'
import { Cluster } from '../library/cluster.ts'
import { DEFAULT_PORT, type NodeSetup, type StartOptions, setUp, setUpCluster } from '../node/config/options.ts'
import { isLoopback } from '../node/loopback.ts'
import { Node } from '../node/node.ts'
import { awaitDataDirs } from '../node/storage/data-dirs.ts'
import { QuorumError } from '../quorum/quorum-error.ts'
import { banner, clusterBanner } from './banner.ts'
import { ProcessShutdown } from './process-shutdown.ts'

/** Limit for a clean stop of a sole node, after which the process exits anyway. */
const STOP_WITHIN_MS = 2000

/** Limit for a node that hands over leadership to others. */
const HAND_OVER_WITHIN_MS = 35_000

/** Runs one node as this process. Writes the banner to standard output and the log to standard error. */
export async function startProcess(options: StartOptions): Promise<void> {
  const end = new ProcessShutdown()
  const setup = setUp(options)
  const logger = createLogger({ level: setup.logLevel, format: setup.logFormat })
  for (const warning of setup.config.warnings) logger.warn(warning)
  const node = await runNode(setup, logger, end)
  ignoreWriteErrors(process.stdout).write(banner(node, setup, performance.now()))
}

/** Starts a node that stops with this process, and whose failure ends it. Resolves when it is ready. */
export async function runNode(setup: NodeSetup, logger: Logger, end: ProcessShutdown): Promise<Node> {
  await awaitDataDirs(setup.dataDirs, logger)

  const fail = (error: Error) => {
    if (error instanceof DiskError && error.code === 'ELOCKED') logger.error(`the broker stops: ${error.message}`)
    else if (error instanceof DiskError)
      logger.error('the broker stops: its disk has failed', { reason: error.message })
    else if (error instanceof QuorumError) logger.error(`the broker stops: ${error.message}`)
    else logger.error('the broker stops: unexpected error', { error: error.stack ?? error.message })
    process.exit(1)
  }
  process.on('uncaughtException', fail)
  const { node: broker, controls } = setup.config.values['odradek.controls.enable']
    ? instrumentedNode(createSystem(), setup, { logger, onFatal: fail })
    : { node: new Node(createSystem(), setup, logger, fail), controls: undefined }
  const starting = broker.start()
  const withinMs = broker.hasOtherNodes ? HAND_OVER_WITHIN_MS : STOP_WITHIN_MS
  end.stopWith(
    starting,
    () => {
      controls?.faults.clear()
      return broker.stop()
    },
    withinMs,
    () => broker.flushedLogs,
  )
  await starting
  for (const { advertised } of broker.listeners) {
    if (!isLoopback(advertised.host)) warnIfUnresolvable(advertised.host, logger)
  }
  return broker
}

/** Runs a cluster as this process. Each node has its own directory in the data directory. */
export async function startClusterProcess(options: StartOptions & { brokers: number }): Promise<void> {
  const end = new ProcessShutdown()
  const { dataDir, temporary, warnings, clusterId, topics, logLevel, logFormat } = setUpCluster(options)
  const logger = createLogger({ level: logLevel, format: logFormat })
  for (const warning of warnings) logger.warn(warning)
  const { brokers, port = DEFAULT_PORT, host, environment = {}, file = {}, flags = {} } = options
  const setup = {
    brokers,
    port,
    dataDir,
    logLevel,
    clusterId,
    options: { flags, environment, file: { 'odradek.rebalance.enable': 'true', ...file } },
    ...(host === undefined ? {} : { host }),
  }
  const fail = (error: Error, node: string) => {
    logger.error(`${node} stops`, { error: error.stack ?? error.message })
    process.exit(1)
  }
  process.on('uncaughtException', (error) => fail(error, 'the cluster'))
  const cluster = new Cluster(createSystem(), setup, logger, (error, nodeId) => fail(error, `node ${nodeId}`))
  await awaitDataDirs(cluster.dataDirs, logger)
  const starting = cluster.start(topics)
  end.stopWith(
    starting,
    () => cluster.stop(),
    HAND_OVER_WITHIN_MS,
    () => cluster.flushedLogs,
  )
  await starting
  ignoreWriteErrors(process.stdout).write(clusterBanner(cluster, dataDir, temporary, performance.now()))
}

/** Warns if an advertised host cannot be resolved: clients would connect to the bootstrap address and then fail. */
function warnIfUnresolvable(host: string, logger: Logger): void {
  lookup(host, (error) => {
    if (!error) return
    logger.warn(
      `this machine cannot resolve the advertised host ${host}: set advertised.listeners if clients cannot resolve it either`,
      { code: error.code },
    )
  })
}
