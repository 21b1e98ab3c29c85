import { dirname, join } from 'node:path'
import { isSameClusterId } from '../../../protocol/wire/uuid.ts'
import { type Disk, unlessFailed } from '../../base/disk.ts'
import { type Logger, silentLogger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { LOCK_FILE, META_FILE, storedIdentity } from '../../log/dirs/log-dir.ts'
import type { LogManager } from '../../log/dirs/log-manager.ts'
import { createLogEnvironment } from '../../log/environment.ts'
import type { Log } from '../../log/log.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { withoutForks } from '../../quorum/damage/forks.ts'
import { LocalQuorum, type LocalRecovery, type LocalVoter } from '../../quorum/damage/local-quorum.ts'
import { EPOCH_JUMP, type RecoveryPlan } from '../../quorum/damage/recover.ts'
import { bootstrapFile, readBootstrap } from '../../quorum/format.ts'
import { DamagedFileError, QuorumError } from '../../quorum/quorum-error.ts'
import { addressesOf } from '../../quorum/setup.ts'
import type { BrokerConfig } from '../config/config.ts'
import type { NodeSetup } from '../config/options.ts'
import { allDirsOf } from './data-dirs.ts'
import { firstFeatures } from './format-storage.ts'
import { KEPT_RECORDS, keepingRecords } from './record-keeping.ts'
import { partitionOf, StoredPartitions } from './stored-partitions.ts'

/** This file recovers what `odradek.auto.recover.enable` allows before a quorum opens (ADR 30). */

const MAX_NAMED = 10

/** A node that has locked its directories and loaded its partition logs, but not yet its metadata log. */
export interface LoadedNode extends Omit<LocalVoter, 'hasPartitions'> {
  readonly logs: LogManager
}

/** Renames the files for which a data directory would be refused before its logs load. The node writes them anew. */
export function renameWrongFiles(system: System, setup: NodeSetup, logger: Logger): void {
  const { config, nodesInProcess, freshClusterId, clusterId } = setup
  if (!config.values['odradek.auto.recover.enable']) return
  // Ids that the user has chosen may be a mistake, so a directory with other ids is still refused.
  const isChosen = nodesInProcess === undefined || clusterId !== undefined
  const expected = isChosen ? undefined : { nodeId: config.values['node.id'], clusterId: freshClusterId! }
  for (const dir of allDirsOf(setup)) renameIn(system, dir, expected, logger)
}

function renameIn(
  { disk, clock }: System,
  dir: string,
  expected: { nodeId: number; clusterId: string } | undefined,
  logger: Logger,
): void {
  const meta = storedIdentity(disk, dir)
  const isForeign =
    meta && expected && (meta.nodeId !== expected.nodeId || !isSameClusterId(meta.clusterId!, expected.clusterId))
  const wrong = [
    ...(isForeign || isDamagedMeta(disk, dir) ? [join(dir, META_FILE)] : []),
    ...(isDamagedBootstrap(disk, dir) ? [bootstrapFile(dir)] : []),
  ]
  if (wrong.length === 0) return
  const lock = disk.lock(join(dir, LOCK_FILE))
  try {
    for (const file of wrong) {
      const savedAs = `${file}.${Math.floor(clock.wallMs())}.damaged`
      disk.rename(file, savedAs)
      logger.warn('set aside a file that is damaged or belongs to another node', { savedAs })
    }
  } finally {
    lock.release()
  }
}

/** The node reports a file that it may not read when it opens the directory. */
function isDamagedMeta(disk: Disk, dir: string): boolean {
  return unlessFailed(false, () => {
    const file = disk.open(join(dir, META_FILE), { readOnly: true })
    try {
      return file.read(0, Buffer.alloc(1)) > 0 && !storedIdentity(disk, dir)
    } finally {
      file.close()
    }
  })
}

function isDamagedBootstrap(disk: Disk, dir: string): boolean {
  return unlessFailed(false, () => {
    try {
      readBootstrap(disk, dir)
      return false
    } catch (error) {
      if (!(error instanceof DamagedFileError)) throw error
      return error.file === bootstrapFile(dir)
    }
  })
}

/**
 * Makes sure that these nodes, which include all voters of their quorum, can start. Unless a majority has all committed
 * metadata, it does what `odradek storage recover` does, or begins a new cluster if no metadata is left.
 */
export function recoverIfNeeded(system: System, nodes: readonly LoadedNode[], config: BrokerConfig, logger: Logger) {
  // The partitions on a disk that is offline would be missed.
  if (!nodes.every(({ logs }) => logs.acceptsLoss && logs.dirs.every(({ isOnline }) => isOnline))) return
  const environment = createLogEnvironment(system, silentLogger)
  const voters = nodes.map((node) => ({ ...node, hasPartitions: !node.logs.all().next().done }))
  const quorum = new LocalQuorum(environment, voters)
  if (quorum.hasOtherVoters) return
  const logs = nodes.flatMap((node) => [...node.logs.all()])
  const verdict = quorum.judge()
  const stored = new StoredPartitions(system.disk, nodes, verdict.problem === undefined ? verdict.image : undefined)
  for (const node of nodes) node.logs.strays.deletedTopicIds = stored.deletedTopicIds
  stored.keepHidden(environment.setAside)
  const reason = verdict.problem ?? (verdict.image && stored.whyOutdated(verdict.image))
  if (reason === undefined) return

  const recovery: LocalRecovery = {
    staticVoters: addressesOf(config).staticVoters,
    freshRecords: () => firstFeatures(config),
    select: (copies) => withoutForks(system.disk, copies),
    complete: (image) => stored.restoreTopics(image),
  }
  const found = planIfPossible(quorum, recovery)
  const brokers = [...(found?.image.cluster.brokers.keys() ?? [])]
  // The directory of a node from a larger cluster is not this broker's to rebuild.
  if (nodes.length === 1 && brokers.some((id) => id !== nodes[0]!.id)) return
  if (found === undefined || brokers.length + found.image.topics.byId.size === 0) {
    for (const node of nodes) node.logs.retainOnly(() => false)
    const fields = { reason, ...goneTopics(logs, undefined), formerMetadata: quorum.clear().join() || 'none' }
    logger.warn('no metadata is left, so the broker starts empty', fields)
  } else {
    const plan = quorum.plan({ ...recovery, epochJump: EPOCH_JUMP + stored.epochsAhead(found.image) })
    const survivors = { logs, hasStore: config['remote.log.storage.system.enable'], nowMs: system.clock.wallMs() }
    const formerMetadata = quorum.rebuild(recovery, { ...plan, image: keepingRecords(plan.image, survivors) }).join()
    const fields = { reason, ...goneTopics(logs, plan.image), ...lostOffsets(plan), formerMetadata }
    logger.warn(`rebuilt the metadata from what is intact; ${KEPT_RECORDS}`, fields)
  }
  for (const { logs, dir } of nodes) logs.environment.setAside.reload(dir)
}

function planIfPossible(quorum: LocalQuorum, recovery: LocalRecovery): RecoveryPlan | undefined {
  try {
    return quorum.plan(recovery)
  } catch (error) {
    if (!(error instanceof QuorumError)) throw error
    return undefined
  }
}

const lostOffsets = ({ missing }: RecoveryPlan) =>
  missing.length > 0 && { lostOffsets: missing.map(({ start, end }) => `${start}-${end - 1}`).join() }

function goneTopics(logs: readonly Log[], image: MetadataImage | undefined) {
  const gone = logs.filter((log) => partitionOf(log, image) === undefined)
  const topics = [...new Set(gone.map(({ topic }) => topic))].sort(
    (one, other) => Number(one[0] === '_') - Number(other[0] === '_'),
  )
  if (topics.length === 0) return { lostTopics: 'none' }
  return {
    lostTopics: [...topics.slice(0, MAX_NAMED), ...(topics.length > MAX_NAMED ? ['...'] : [])].join(),
    theirFiles: [...new Set(gone.map(({ dir }) => join(dirname(dir), '*-stray')))].join(),
  }
}
