import { type ClusterCommands, clusterCommands } from '../../base/advice.ts'
import type { Logger } from '../../base/logger.ts'
import { createSystem } from '../../base/system/create-system.ts'
import { createSystemDisk } from '../../base/system/disk.ts'
import { formatHostPort } from '../../net/listener.ts'
import { ConfigError, type TopicToCreate } from '../../node/config/config-sources.ts'
import type { NodeSetup } from '../../node/config/options.ts'
import { topologyOf } from '../../node/config/topology.ts'
import type { Node } from '../../node/node.ts'
import { metadataDirOf, storedVoters } from '../../node/storage/data-dirs.ts'
import { type SetupWithBackup, startView, writeInitialData } from '../../tools/initial-data/initial-data.ts'
import { missingSettings } from '../../tools/initial-data/missing-settings.ts'
import type { ProcessShutdown } from './process-shutdown.ts'

/** Returns whether the node is the only broker and the only controller of its cluster. */
export const isWholeCluster = (setup: NodeSetup): boolean =>
  topologyOf(setup.config.values, () => storedVoters(createSystemDisk(), metadataDirOf(setup))) !== 'has-others'

/**
 * Imports the dump given with --load, if any, into a cluster that spans several processes. Call this function only
 * after the node has begun to serve requests, so that the followers can replicate the imported records. If the import
 * fails, the process stops.
 */
export async function loadWhileServing(node: Node, setup: SetupWithBackup, logger: Logger, end: ProcessShutdown) {
  const { backup } = setup
  if (backup === undefined) return
  const system = createSystem()
  const view = startView(system, () => (node.components ? [node.components] : []))
  try {
    if (!node.components?.broker)
      throw new ConfigError(`${backup.dump ? '--load' : '--restore'} needs a broker, but process.roles lacks broker.`)
    await writeInitialData(view, system, { topics: [], backup, dataDir: setup.dataDirs[0] }, logger)
  } catch (error) {
    end.begin()
    throw error
  }
}

/**
 * Refuses --seed (initial records for a topic) if the cluster has nodes in other processes. The records are written
 * straight into the local logs, so this process must lead every partition.
 */
export function refuseRemoteSeeds(setup: NodeSetup): void {
  if (setup.topics.some((topic) => 'seed' in topic) && !isWholeCluster(setup))
    throw new ConfigError(
      '--seed needs all nodes in this process: write the records with odradek produce --json instead.',
    )
}

/**
 * Warns if a topic that was to be created at startup already exists with a different partition count, replication
 * factor or config.
 */
export function warnOfOtherTopics(node: Node, topics: readonly TopicToCreate[], logger: Logger): void {
  const [listener] = node.listeners
  const commands = clusterCommands({ servers: listener && formatHostPort(listener.advertised) })
  for (const wanted of topics) {
    const partitions = node.components?.quorum.loader.image.topics.byName.get(wanted.name)?.partitions
    if (partitions === undefined) continue
    const replicas = partitions.get(0)?.replicas.length
    for (const text of differences(wanted, partitions.size, replicas, commands)) logger.warn(text)
    const settings = missingSettings(node.components!, wanted)
    if (settings.length > 0)
      logger.warn(
        `topic ${wanted.name} exists and keeps its configs, without ${settings.join(' and ')}; to change that, run: ${commands.configureTopic(wanted.name, settings)}`,
      )
  }
}

function differences(
  wanted: TopicToCreate,
  partitions: number,
  replicas: number | undefined,
  commands: ClusterCommands,
): string[] {
  const counts = [
    ['partitions', wanted.partitions, partitions],
    ['replication-factor', wanted.replicationFactor, replicas],
  ] as const
  return counts.flatMap(([option, asked, found]) => {
    // A negative number of partitions or replicas means "use the default", so it never conflicts with the existing
    // topic.
    if (asked < 0 || found === undefined || asked === found) return []
    const what = option === 'partitions' ? 'partition count' : 'replication factor'
    const remedy =
      option === 'partitions' && asked < found
        ? 'partitions cannot be removed'
        : `to change it, run: ${commands.alterTopic(wanted.name, option, asked)}`
    return [`topic ${wanted.name} exists and keeps its ${what} of ${found}, not ${asked}; ${remedy}`]
  })
}
