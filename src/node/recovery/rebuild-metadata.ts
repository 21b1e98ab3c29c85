import { dirname, join } from 'node:path'
import { clusterCommands } from '../../base/advice.ts'
import { type Logger, silentLogger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { activationRecords } from '../../controller/features.ts'
import type { LogManager } from '../../log/dirs/log-manager.ts'
import type { Log } from '../../log/log.ts'
import { createLogEnvironment } from '../../log/shared/environment.ts'
import { MetadataDelta } from '../../metadata/delta.ts'
import { EPOCH_JUMP, type MetadataImage } from '../../metadata/image.ts'
import { withoutForks } from '../../quorum/damage/forks.ts'
import { LocalQuorum, type LocalRecovery, type LocalVoter } from '../../quorum/damage/local-quorum.ts'
import type { RecoveryPlan } from '../../quorum/damage/recover.ts'
import { readBootstrap } from '../../quorum/format.ts'
import { QuorumError } from '../../quorum/quorum-error.ts'
import { addressesOf } from '../../quorum/setup.ts'
import type { BrokerConfig } from '../config/config.ts'
import { firstFeatures } from '../storage/format-storage.ts'
import { heldTopics } from './cleaning-holds.ts'
import { hasLostConfigs } from './lost-configs.ts'
import { keepingRecords } from './record-keeping.ts'
import { type Doubt, partitionOf, StoredPartitions } from './stored-partitions.ts'

const MAX_NAMED = 10

/** A node that has locked its directories and loaded its partition logs, but not yet its metadata log. */
export interface LoadedNode extends Omit<LocalVoter, 'hasPartitions'> {
  readonly logs: LogManager
}

/**
 * Makes sure that these nodes, which include all voters of their quorum, can start. Unless a majority has all committed
 * metadata, it does what `odradek storage recover` does, or begins a new cluster if neither metadata nor records are left.
 */
export function maybeRebuildMetadata(
  system: System,
  nodes: readonly LoadedNode[],
  config: BrokerConfig,
  logger: Logger,
): void {
  const environment = createLogEnvironment(system, silentLogger)
  const voters = nodes.map((node) => ({ ...node, hasPartitions: !node.logs.all().next().done }))
  const quorum = new LocalQuorum(environment, voters)
  if (quorum.hasOtherVoters) return
  const logs = nodes.flatMap((node) => [...node.logs.all()])
  const verdict = quorum.judge()
  const stored = new StoredPartitions(system, nodes, config, verdict.problem === undefined ? verdict.image : undefined)
  for (const node of nodes) node.logs.strays.deletedTopicIds = stored.deletedTopicIds
  stored.keepHidden(environment.setAside)
  const doubt =
    verdict.problem === undefined ? verdict.image && stored.whyOutdated(verdict.image) : { reason: verdict.problem }
  if (doubt === undefined) return
  const { reason, only }: Doubt = doubt

  const recovery: LocalRecovery = {
    staticVoters: addressesOf(config).staticVoters,
    freshRecords: () => firstFeatures(config),
    select: (copies) => withoutForks(system.disk, copies),
    complete: (image) => stored.restoreTopics(withFirstRecords(system, nodes[0]!.dir, config, image)),
    mayBeEmpty: true,
  }
  const found = planIfPossible(quorum, recovery)
  const brokers = [...(found?.image.cluster.brokers.keys() ?? [])]
  // The directory of a node from a larger cluster is not this broker's to rebuild.
  if (nodes.length === 1 && brokers.some((id) => id !== nodes[0]!.id)) return
  if (found === undefined || brokers.length + found.image.topics.byId.size === 0) {
    for (const node of nodes) node.logs.found.retainOnly(() => false)
    const fields = { reason, ...goneTopics(logs, undefined), formerMetadata: quorum.clear().join() || 'none' }
    logger.warn('no metadata is left, so the broker starts empty', fields, 'damage')
  } else {
    const plan = quorum.plan({ ...recovery, epochJump: EPOCH_JUMP + stored.epochsAhead(found.image) })
    const hasStore = config['remote.log.storage.system.enable']
    const image = keepingRecords(plan.image, { logs, doubted: only, hasStore, nowMs: system.clock.wallMs() })
    stored.orphans.writeIds(image)
    const formerMetadata = quorum.rebuild(recovery, { ...plan, image }).join()
    const fields = {
      reason,
      ...goneTopics(logs, plan.image),
      ...lostConfigs(image),
      ...lostOffsets(plan),
      formerMetadata,
    }
    logger.warn(`rebuilt the metadata from what is intact${heldText(image)}`, fields, 'damage')
  }
  for (const { logs, dir } of nodes) logs.environment.setAside.reload(dir)
}

/** Gives metadata that has lost its first records those of a new cluster, such as its features and its first users. */
function withFirstRecords({ disk }: System, dir: string, config: BrokerConfig, image: MetadataImage): MetadataImage {
  if (image.features.metadataVersion > 0) return image
  const stored = readBootstrap(disk, dir, { skipDamaged: true })
  const bootstrap = stored.length > 0 ? stored : firstFeatures(config)
  const isEmpty = image.cluster.brokers.size + image.topics.byId.size === 0
  const delta = new MetadataDelta(image)
  for (const next of activationRecords(image, bootstrap, config['min.insync.replicas'], false))
    if (
      next.type === 'FeatureLevelRecord' ? !image.features.levels.has(next.value.name) : isEmpty && !isTransaction(next)
    )
      delta.replay(next)
  return delta.apply(image.offset, image.epoch)
}

const isTransaction = ({ type }: { readonly type: string }): boolean => type.endsWith('TransactionRecord')

function lostConfigs(image: MetadataImage) {
  const topics = [...image.topics.byId.values()].filter(({ id }) => hasLostConfigs(image, id))
  return topics.length > 0 && { lostConfigs: firstNames(topics.map(({ name }) => name)) }
}

function heldText(image: MetadataImage): string {
  const topics = heldTopics(image).map(({ topic }) => topic)
  if (topics.length === 0) return ''
  return `; retention and compaction are on hold in ${firstNames(topics)} until you run "${clusterCommands().resumeCleaning()}"`
}

const firstNames = (names: readonly string[]): string =>
  [...names.slice(0, MAX_NAMED), ...(names.length > MAX_NAMED ? ['...'] : [])].join()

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
    lostTopics: firstNames(topics),
    theirFiles: [...new Set(gone.map(({ dir }) => join(dirname(dir), '*-stray')))].join(),
  }
}
