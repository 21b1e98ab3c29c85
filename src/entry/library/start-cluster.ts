import { resolve } from 'node:path'
import { createSystem } from '../../base/system/create-system.ts'
import { createLogger } from '../../base/system/logger.ts'
import { makeTemporaryDirectory, removeTemporaryDirectory } from '../../base/system/temporary-directory.ts'
import { resolveConfig } from '../../node/config/config.ts'
import { awaitDataDirs } from '../../node/storage/data-dirs.ts'
import type { ChaosControls } from '../../tools/chaos/controls.ts'
import type { RunningNode } from '../../tools/controls/controls.ts'
import { memberOf } from '../../tools/controls/members.ts'
import { Cluster, TEST_TIMES } from './cluster.ts'
import { COMMON_OPTIONS, type CommonOptions, type Given, type Giving, type Running } from './common.ts'
import { commonSetup, controlsUrlOf, securityOf, warnOnce } from './library-options.ts'
import { checkOptions } from './option-checks.ts'

export interface ClusterOptions extends CommonOptions {
  /** The number of brokers. Their ids are 1 to N. Default 3. */
  brokers?: number
  /**
   * The number of nodes that are only controllers, with the ids 3000, 3001 and so on. With one or more, all brokers but
   * one can die. Default 0: each broker is also a controller, so a majority of them must run.
   */
  controllers?: number
  /** The `broker.rack` setting of each broker, in the order of the node ids 1 to N. */
  racks?: readonly string[]
}

const OPTIONS = ['brokers', 'controllers', 'racks', ...COMMON_OPTIONS]

/** A handle to a cluster whose nodes all run in this process. */
export interface RunningCluster extends Running, ChaosControls {
  /** Returns the node with this id. Brokers begin at 1, and controllers at 3000. Throws a RangeError if the cluster has no such node. */
  node(id: number): RunningNode
}

/**
 * Starts a cluster in this process and resolves when all nodes serve clients. A broker is fenced after three seconds
 * without a heartbeat unless `config` sets `broker.session.timeout.ms`.
 */
export function startCluster<Name extends keyof ClusterOptions = never>(
  options: ClusterOptions & Giving<Name>,
): Promise<RunningCluster & Given<Name>>
// With this signature, which both functions have, a test can call `(isCluster ? startCluster : startBroker)(options)`.
export function startCluster(options?: CommonOptions): Promise<RunningCluster>
export function startCluster(options?: ClusterOptions): Promise<RunningCluster>
// With four signatures, TypeScript 5 prints only the last one's error for a misspelt option.
export function startCluster(options?: ClusterOptions): Promise<RunningCluster>
export async function startCluster(options: ClusterOptions = {}): Promise<RunningCluster> {
  checkOptions('startCluster', options, OPTIONS)
  const {
    flags: given,
    schemas,
    backup,
    topics: creating,
    formats,
    logLevel,
    waitTimeoutMs,
  } = await commonSetup(options)
  const { brokers = 3, controllers = 0, port = 0, racks } = options
  const flags = { ...TEST_TIMES, ...given }
  const security = await securityOf({ ...options, isCluster: true }, { flags })
  const { values, warnings } = resolveConfig({ flags })
  const warningLogger = createLogger({ level: options.logLevel ?? 'warn' })
  warnOnce(warnings, warningLogger)
  const temporary = options.dataDir === undefined
  const dataDir = options.dataDir ?? makeTemporaryDirectory()
  const setup = {
    brokers,
    controllers,
    port,
    dataDir: resolve(dataDir),
    logLevel,
    options: { flags, ...security?.start },
    schemas,
    backup,
    formats,
    controlsLogger: warningLogger,
    waitTimeoutMs,
    advertisesAddress: true,
    ...(racks === undefined ? {} : { racks }),
  }
  const removeData = async () => {
    if (temporary) await removeTemporaryDirectory(dataDir)
  }
  const logger = createLogger({ level: logLevel })
  let cluster: Cluster
  try {
    cluster = new Cluster(createSystem(values), setup, logger, (error) => {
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
    bootstrapServers: nodes
      .slice(0, brokers)
      .map(({ bootstrapServers }) => bootstrapServers)
      .join(','),
    tls: security?.tls,
    controlsUrl: controlsUrlOf(cluster.nodes[0]!.broker!.adminAddress),
    schemaRegistryUrl: nodes[0]!.schemaRegistryUrl,
    consoleUrl: cluster.consoleUrl,
    clusterId: cluster.clusterId,
    node: (id) => memberOf(nodes, id),
    ...cluster.controls!,
    ...cluster.chaos.controls,
    stop,
    [Symbol.asyncDispose]: stop,
  }
}
