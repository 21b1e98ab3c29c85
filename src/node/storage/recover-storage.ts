import { basename, join, resolve } from 'node:path'
import { clusterCommands } from '../../base/advice.ts'
import type { Disk } from '../../base/disk.ts'
import { silentLogger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { LogDir, META_FILE } from '../../log/dirs/log-dir.ts'
import { parseDirName } from '../../log/file-names.ts'
import { createLogEnvironment } from '../../log/shared/environment.ts'
import { EPOCH_JUMP } from '../../metadata/image.ts'
import { METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { LocalQuorum } from '../../quorum/damage/local-quorum.ts'
import { PRODUCER_ID_JUMP, type RecoveryPlan } from '../../quorum/damage/recover.ts'
import { ensureDirSupported } from '../../quorum/directory-check.ts'
import { metadataLogDir } from '../../quorum/metadata-log.ts'
import { addressesOf } from '../../quorum/setup.ts'
import { isOwnController } from '../config/cluster-layout.ts'
import { type BrokerConfig, ConfigError } from '../config/config.ts'
import { isController } from '../config/listeners.ts'
import { keepingRecords } from '../recovery/record-keeping.ts'
import { LOST_CONTROLLERS_REMEDY, nodeIdsIn, ownDirs } from './data-dirs.ts'
import { firstFeatures, metadataDir, storageDirs } from './format-storage.ts'
import { storedLayout } from './stored-layout.ts'

export interface RecoverOptions {
  readonly config: BrokerConfig
  /** Copies of other nodes' metadata logs, or the log directories that contain them. */
  readonly from: readonly string[]
  readonly execute: boolean
  readonly print: (line: string) => void
}

/**
 * Prints the plan for rebuilding the metadata quorum from a stopped node, or from all nodes in the directory of a local
 * cluster, and carries it out if `execute` is set.
 *
 * @throws DiskError ELOCKED if a node is running
 */
export function recoverStorage(system: Omit<System, 'network'>, options: RecoverOptions): void {
  const { config, execute } = options
  const dir = resolve(metadataDir(config))
  if (execute && !isController(config))
    throw new ConfigError(
      `This node is not a controller: copy ${metadataLogDir(dir)} to one, and name it there with --from.`,
    )
  const locked: LogDir[] = []
  try {
    const dirs = ownDirs(dir)
    for (const own of dirs) {
      if (!system.disk.exists(join(own, META_FILE))) throw unformatted(own)
      locked.push(new LogDir(system.disk, own, silentLogger))
      ensureDirSupported(system.disk, own)
    }
    recoverLocked(system, locked, dirs[0] !== dir, options)
  } finally {
    for (const one of locked) one.release()
  }
}

const unformatted = (dir: string) =>
  new ConfigError(`${dir} has no complete ${META_FILE}: docs/recovery.md says how to restore that file.`)

function recoverLocked(
  system: Omit<System, 'network'>,
  locked: readonly LogDir[],
  isCluster: boolean,
  { config, from, execute, print }: RecoverOptions,
): void {
  const { disk } = system
  const home = resolve(metadataDir(config))
  const hasOwnControllers = isCluster && storedLayout(home, nodeIdsIn(home)).controllers > 0
  const nodes = locked.map(({ path: dir, meta }) => {
    const { nodeId: id, directoryId } = meta ?? {}
    if (typeof id !== 'number' || !directoryId) throw unformatted(dir)
    return { id, directoryId, dir, hasPartitions: false, isObserver: hasOwnControllers && !isOwnController(id) }
  })
  const voters = nodes.filter(({ isObserver }) => !isObserver)
  if (voters.length === 0)
    throw new ConfigError(`${home} has lost the metadata of its controllers: ${LOST_CONTROLLERS_REMEDY}`)
  // A local cluster has static voters, whose addresses it chooses at each start.
  const named = isCluster ? voters.map(({ id }) => `${id}@localhost:1`) : config['controller.quorum.voters']
  const recovery = {
    staticVoters: addressesOf({ ...config, 'controller.quorum.voters': named }).staticVoters,
    from: from
      .map((copy) => resolve(copy))
      .map((copy) => (disk.exists(metadataLogDir(copy)) ? metadataLogDir(copy) : copy)),
    freshRecords: () => firstFeatures(config),
  }
  const quorum = new LocalQuorum(createLogEnvironment(system, silentLogger), nodes)
  const plan = quorum.plan(recovery)
  const clusterId = locked[0]!.meta!.clusterId
  const dirs = isCluster ? nodes.map(({ dir }) => dir) : storageDirs(config)
  print(`${nodes.length > 1 ? 'Nodes' : 'Node'} ${nodes.map(({ id }) => id).join(', ')} of cluster ${clusterId}`)
  for (const line of [
    ...foundLines(plan, unknownPartitions(disk, dirs, plan)),
    '',
    ...planLines(plan, voters[0]!.id),
    '',
  ])
    print(line)
  if (!execute) {
    const where = isCluster
      ? 'Add --execute.'
      : 'Stop all nodes, and add --execute on one controller only: that with the newest metadata.'
    print(`Nothing was changed. ${where}`)
    return
  }
  // No note lets the cluster take its tiered storage back by itself: the operator knows whether another copy runs.
  const image = keepingRecords(plan.image, {
    logs: [],
    doubted: undefined,
    hasStore: false,
    nowMs: system.clock.wallMs(),
  })
  print(`Recovered. The former files are in ${quorum.rebuild(recovery, { ...plan, image }).join(', ')}.`)
  if (isCluster) print('Start the cluster.')
  else print('Start this node first, and then the others. Controllers that have lost data start on empty directories.')
  if (plan.voters !== undefined && config['controller.quorum.bootstrap.servers'].length > 0)
    print(
      `Format those with --cluster-id ${clusterId} --no-initial-controllers, and set controller.quorum.auto.join.enable=true on all other controllers.`,
    )
}

function unknownPartitions(disk: Disk, dirs: readonly string[], { image }: RecoveryPlan): string[] {
  const entries = dirs.flatMap((dir) => (disk.exists(resolve(dir)) ? disk.list(resolve(dir)) : []))
  const names = entries.flatMap(({ name, isDirectory }) => {
    const of = isDirectory ? parseDirName(name) : undefined
    if (of?.kind !== 'log' || of.topic === METADATA_TOPIC) return []
    return image.topics.byName.get(of.topic)?.partitions.has(of.partition) ? [] : name
  })
  return [...new Set(names)]
}

function* foundLines(
  { sources, end, image, missing, orphans }: RecoveryPlan,
  unknown: readonly string[],
): Generator<string> {
  const topics = [...image.topics.byId.values()]
  const partitions = topics.reduce((sum, topic) => sum + topic.partitions.size, 0)
  for (const source of sources) yield `Read ${source}`
  yield `Newest metadata: epoch ${end.epoch}, offset ${end.endOffset - 1}`
  yield `Topics: ${topics.length}, partitions: ${partitions}, brokers: ${[...image.cluster.brokers.keys()].join(', ') || 'none'}`
  for (const range of missing) yield `Lost: the metadata at offsets ${range.start} to ${range.end - 1}`
  if (orphans > 0) yield `Lost: later records that depend on it (${orphans})`
  if (missing.length > 0)
    yield 'Check topics, configurations, users and ACLs afterwards, or add an intact copy with --from.'
  if (unknown.length > 0) yield `Not in the metadata, and renamed to -stray at the next start: ${unknown.join(', ')}`
}

const planLines = ({ sources, snapshot, voters }: RecoveryPlan, id: number): string[] => [
  'Plan:',
  `- Save ${basename(sources[0]!)}, and replace it by a snapshot in epoch ${snapshot.epoch}. Changes that only other nodes have are given up.`,
  voters
    ? `- Make node ${id} the only voter.`
    : `- Let node ${id} lead alone until a majority of controller.quorum.voters has copied its log.`,
  `- Put retention and compaction on hold, since a lost change may have lifted a limit. Check the topics' configs, and then run ${clusterCommands().resumeCleaning()}.`,
  `- Skip ${EPOCH_JUMP} leader epochs of each partition, and ${PRODUCER_ID_JUMP} producer ids.`,
  `- Let each partition elect its most complete replica. ${clusterCommands().electUnclean()} ends the wait for absent brokers.`,
]
