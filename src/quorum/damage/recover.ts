import path from 'node:path'
import { DecodeError } from '../../../protocol/errors.ts'
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { assert } from '../../base/assert.ts'
import { fileIn } from '../../base/file-in.ts'
import type { LogEnvironment } from '../../log/shared/environment.ts'
import { MetadataDelta } from '../../metadata/delta.ts'
import { FEATURE } from '../../metadata/features.ts'
import {
  EPOCH_JUMP,
  LEADER_RECOVERY,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
} from '../../metadata/image.ts'
import { brokerRecord, imageRecords, partitionRecord } from '../../metadata/image-records.ts'
import { record } from '../../metadata/record.ts'
import { METADATA_TOPIC } from '../../raft/partition.ts'
import { NO_NODE } from '../../raft/role.ts'
import type { ReplicaKey, SnapshotId, VoterSet } from '../../raft/types.ts'
import { KRAFT_VERSIONS, voterOf } from '../../raft/voters.ts'
import { readBootstrap } from '../format.ts'
import { metadataLogDir } from '../metadata-log.ts'
import { QuorumError } from '../quorum-error.ts'
import { QuorumStateStore } from '../quorum-state-store.ts'
import { LAST_EPOCH } from '../setup.ts'
import { snapshotBatches } from '../snapshot.ts'
import { SnapshotStore } from '../snapshot-store.ts'
import { isDamage, readIfPossible } from './metadata-damage.ts'
import { ProgressStore } from './progress-store.ts'
import { type Salvaged, salvage } from './salvage.ts'
import { hasMetadata } from './start-repair.ts'
import { type Survey, surveyLog } from './survey.ts'

/** The lost voters may have handed out producer ids that the survivor has not seen. These are skipped. */
export const PRODUCER_ID_JUMP = 1_000_000

export interface RecoveryOptions {
  readonly environment: LogEnvironment
  /** The metadata directory (metadata.log.dir) of a stopped node. */
  readonly dir: string
  readonly local: ReplicaKey
  readonly staticVoters: VoterSet
  /** Directories with further copies of the log. */
  readonly from: readonly string[]
  /** Returns the feature levels to use if those of the cluster are lost. */
  readonly freshRecords: () => readonly MetadataRecord[]
  /** The leader epochs to skip. The default is EPOCH_JUMP. */
  readonly epochJump?: number
  /** Leaves out parts of the copies. */
  readonly select?: (copies: readonly Survey[]) => readonly Survey[]
  /** True if `complete` may be the only source of the metadata. */
  readonly mayBeEmpty?: boolean
  /** Adds to the metadata that the copies of the log have. */
  readonly complete?: (image: MetadataImage) => MetadataImage
}

export interface RecoveryPlan extends Salvaged {
  readonly sources: readonly string[]
  /** The snapshot that replaces the log. */
  readonly snapshot: SnapshotId
  /** The new voter set. Static voters stay as they are configured. */
  readonly voters: VoterSet | undefined
}

/**
 * Works out how to rebuild the quorum from what one node has (ADR 24). Changes nothing.
 *
 * @throws QuorumError if there is no metadata to rebuild it from
 */
export function planRecovery(options: RecoveryOptions): RecoveryPlan {
  const { environment, dir, local, staticVoters, from } = options
  const { disk } = environment
  const logDir = metadataLogDir(dir)
  const { standing, synced, committed, election } = new ProgressStore(environment, logDir).current
  const others = from.flatMap((copy) => {
    const parts = surveyParts(environment, copy)
    if (parts.some(hasMetadata)) return parts
    throw new QuorumError(`${copy} has no intact metadata: name a copy of ${path.basename(logDir)}.`)
  })
  const copies = [...surveyParts(environment, logDir), ...others]
  const salvaged = salvage(disk, options.select?.(copies) ?? copies)
  const { epoch, endOffset } = salvaged.end
  if (endOffset === 0 && !options.mayBeEmpty)
    throw new QuorumError(
      `${logDir} has no intact metadata. Use another node, or name a copy with --from. To begin a new cluster, use empty directories.`,
    )
  // An interrupted recovery has noted the end of a snapshot that it did not write.
  const syncedOffset = synced.endOffset - Number(standing.kind === 'recovered')
  const formerEnd = Math.max(
    endOffset,
    synced.epoch < epoch ? 0 : syncedOffset,
    committed?.endOffset ?? 0,
    copies[0]!.damagedSnapshots[0]?.end ?? 0,
  )
  const snapshot = {
    offset: formerEnd + 1,
    epoch: Math.max(epoch, election?.epoch ?? storedEpoch(options)) + EPOCH_JUMP,
  }
  if (snapshot.epoch >= LAST_EPOCH) throw new QuorumError(`${logDir} is too close to the last possible epoch.`)
  const logged = copies.find(({ voters }) => voters !== undefined)?.voters
  // A dynamic quorum has its voters in the first batch, and a cluster in one process has none in its configuration.
  const hasFirstBatch = endOffset > 0 && salvaged.missing[0]?.start !== 0
  const isStatic = logged === undefined && (staticVoters.length > 0 || hasFirstBatch)
  const own = {
    ...local,
    endpoints: voterOf(logged ?? [], local.id)?.endpoints ?? [],
    kRaftVersionFeature: KRAFT_VERSIONS,
  }
  return {
    ...salvaged,
    missing: [...salvaged.missing, ...(formerEnd > endOffset ? [{ start: endOffset, end: formerEnd }] : [])],
    image: withoutLeaders(
      withFeatures(options.complete?.(salvaged.image) ?? salvaged.image, options),
      local.id,
      options.epochJump ?? EPOCH_JUMP,
    ),
    sources: copies.map(({ source }) => source),
    snapshot,
    voters: isStatic ? undefined : [own],
  }
}

/** Surveys a metadata log, and what its node has set aside beside it and not yet copied again. */
function surveyParts(environment: LogEnvironment, logDir: string): (Survey & { readonly source: string })[] {
  const { standing, election } = new ProgressStore(environment, logDir).current
  const entries = standing.kind === 'whole' ? [] : [...environment.setAside.load(path.dirname(logDir))]
  const cut = entries.filter(({ topic, reason }) => topic === METADATA_TOPIC && reason === 'refetched')
  const sources = [logDir, ...cut.map(({ dir }) => dir)]
  return sources.map((source) => ({ ...surveyCopy(environment, source, election?.epoch), source }))
}

/** A batch without intact neighbours may have a damaged epoch. It cannot be newer than the last election of its node. */
function surveyCopy(environment: LogEnvironment, dir: string, lastEpoch: number | undefined): Survey {
  const { synced, election } = new ProgressStore(environment, dir).current
  const survey = surveyLog(environment.disk, dir, synced)
  const limit = lastEpoch ?? election?.epoch ?? LAST_EPOCH
  for (const run of survey.runs) run.isSuspect ||= run.epoch > limit && run.first.endOffset === run.endOffset
  return survey
}

function storedEpoch({ environment, dir }: RecoveryOptions): number {
  try {
    return new QuorumStateStore(environment.disk, metadataLogDir(dir)).read()?.epoch ?? 0
  } catch (error) {
    if (!(error instanceof DecodeError || isDamage(error))) throw error
    return 0
  }
}

function withFeatures(image: MetadataImage, { environment, dir, freshRecords }: RecoveryOptions): MetadataImage {
  if (image.features.metadataVersion > 0) return image
  const bootstrap = readBootstrap(environment.disk, dir, { skipDamaged: true })
  const delta = new MetadataDelta(image)
  for (const first of bootstrap.length > 0 ? bootstrap : freshRecords())
    if (first.type === 'FeatureLevelRecord' && !image.features.levels.has(first.value.name)) delta.replay(first)
  return delta.apply(image.offset, image.epoch)
}

/** The survivor's leaders and ISRs may be outdated. Without them, the controller elects the most complete replicas. */
function withoutLeaders(image: MetadataImage, survivor: number, jump: number): MetadataImage {
  const { metadataVersion: level, levels } = image.features
  const delta = new MetadataDelta(image)
  for (const broker of image.cluster.brokers.values()) delta.replay(brokerRecord({ ...broker, fenced: true }, level))
  for (const { id, partitions } of image.topics.byId.values()) {
    if (partitions.size === 0) delta.replay(record('RemoveTopicRecord', 0, { topicId: id }))
    for (const partition of partitions.values())
      delta.replay(partitionRecord(id, leaderless(partition, survivor, levels.has(FEATURE.ELR_VERSION), jump), level))
  }
  const nextProducerId = BigInt(image.producerIds.next + PRODUCER_ID_JUMP)
  delta.replay(record('ProducerIdsRecord', 0, { brokerId: -1, brokerEpoch: -1n, nextProducerId }))
  return delta.apply(image.offset, image.epoch)
}

/** Without eligible leader replicas an ISR cannot be empty. The state RECOVERING then marks its member as unclean. */
function leaderless(partition: PartitionImage, survivor: number, hasElr: boolean, jump: number): PartitionImage {
  const { replicas, isr, elr, leaderEpoch, partitionEpoch } = partition
  const isReplicated = replicas.length > 1
  // A survivor that was in sync stands in for the last leader, so that the controller does not wait for lost disks.
  const trusted = isReplicated ? [...isr, ...elr].filter((id) => id === survivor) : replicas
  return {
    ...partition,
    leader: NO_LEADER,
    isr: hasElr ? [] : [...trusted, ...isr].slice(0, 1),
    elr: [],
    lastKnownElr: hasElr ? trusted : [],
    leaderRecoveryState: !hasElr && isReplicated ? LEADER_RECOVERY.RECOVERING : LEADER_RECOVERY.RECOVERED,
    leaderEpoch: leaderEpoch + jump,
    partitionEpoch: partitionEpoch + EPOCH_JUMP,
  }
}

/**
 * Replaces the metadata log by the snapshot of the plan. If this is interrupted, the node is as it was, or recovered,
 * or refuses to start until the recovery is repeated.
 *
 * @param standing `forgetful` for a further voter, which follows the recovered one
 * @returns the directory with a copy of the former files
 */
export function executeRecovery(
  { environment, dir, staticVoters }: RecoveryOptions,
  plan: RecoveryPlan,
  standing: 'recovered' | 'forgetful' = 'recovered',
): string {
  const { disk, clock, setAside } = environment
  const { snapshot, voters, image, missing, end } = plan
  const { epoch, offset } = snapshot
  assert(offset > end.endOffset && epoch > end.epoch, 'the recovered snapshot must supersede the whole log')
  const logDir = metadataLogDir(dir)
  disk.makeDir(logDir)
  const files = disk.list(logDir).flatMap(({ name, isDirectory }) => {
    const file = fileIn(logDir, name)
    const bytes = isDirectory || name.endsWith('index') ? undefined : readIfPossible(disk, file)
    // The next start removes the indexes, and moves aside a file that cannot be read.
    return bytes === undefined ? [] : { file, name, baseOffset: 0, copy: { from: 0, to: bytes.length } }
  })
  const saved = setAside.keep(
    logDir,
    { start: 0, end: offset - 1, reason: missing.length > 0 ? 'damaged' : 'outdated' },
    files,
  )
  if (saved === undefined) throw new QuorumError(`The disk has no room for a copy of ${logDir}. The log is unchanged.`)

  const election = { epoch, leaderId: NO_NODE, votedKey: undefined }
  const progress = new ProgressStore(environment, logDir)
  progress.assume({ synced: { epoch, endOffset: offset }, committed: undefined, election })
  progress.setStanding({ kind: standing })
  const state = new QuorumStateStore(disk, logDir)
  state.write(election, { kraftVersion: voters ? 1 : 0, voterIds: staticVoters.map(({ id }) => id) }, true)
  const nowMs = clock.wallMs()
  const batches = snapshotBatches({ records: imageRecords(image), voters, lastTimestamp: nowMs, nowMs, epoch })
  new SnapshotStore(environment, logDir).put(snapshot, batches)
  const written = [progress.path, state.path, ...(standing === 'forgetful' ? [progress.markerPath] : [])]
  for (const { file } of files) if (!written.includes(file)) disk.remove(file)
  disk.syncDir(logDir)
  return saved
}
