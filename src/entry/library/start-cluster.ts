import { resolve } from 'node:path'
import { createSystem } from '../../base/system/create-system.ts'
import { createLogger } from '../../base/system/logger.ts'
import { makeTemporaryDirectory, removeTemporaryDirectory } from '../../base/system/temporary-directory.ts'
import { resolveConfig } from '../../node/config/config.ts'
import { awaitDataDirs } from '../../node/storage/data-dirs.ts'
import type { ChaosControls } from '../../tools/chaos/controls.ts'
import type { RunningNode } from '../../tools/instruments/controls.ts'
import { Cluster, TEST_TIMES } from './cluster.ts'
import { COMMON_OPTIONS, type CommonOptions, type Running } from './common.ts'
import { checkOptions, commonSetup, controlsUrlOf, securityOf, topicsToCreate, warnOnce } from './library-options.ts'

export interface ClusterOptions extends CommonOptions {
  /** The number of nodes. Each node is a broker and a controller. Default 3. */
  brokers?: number
  /** The `broker.rack` setting of each node, in the order of the node ids 1 to N. */
  racks?: readonly string[]
}

const OPTIONS = ['brokers', 'racks', ...COMMON_OPTIONS]

/** A handle to a cluster whose nodes all run in this process. */
export interface RunningCluster extends Running, ChaosControls {
  /** Returns the node with this id. The ids start at 1. Throws a RangeError if the cluster has no such node. */
  node(id: number): RunningNode
}

/**
 * Starts a cluster in this process and resolves when all nodes serve clients. A broker is fenced after three seconds
 * without a heartbeat unless `config` sets `broker.session.timeout.ms`.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<RunningCluster> {
  checkOptions('startCluster', options, OPTIONS)
  const { flags: given, schemas, backup, logLevel } = await commonSetup(options)
  const { brokers = 3, port = 0, racks, topics = {} } = options
  const flags = { ...TEST_TIMES, ...given }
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
    schemas,
    backup,
    controlsLogger: warningLogger,
    advertisesAddress: true,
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
    ...cluster.chaos.controls,
    stop,
    [Symbol.asyncDispose]: stop,
  }
}
