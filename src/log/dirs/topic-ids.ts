import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Disk } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { silentLogger } from '../../base/logger.ts'
import { PARTITION_METADATA_FILE, partitionDirName } from '../file-names.ts'
import type { Log } from '../log.ts'
import { TopicIdFile } from '../state/side-files/topic-id-file.ts'
import type { Host } from './host.ts'
import type { LogDir } from './log-dir.ts'

/** Two random ids are this similar with a probability below 2^-80. */
const MAX_DAMAGED_CHARACTERS = 4
/** The ids of the logs that are created within this time are saved together. */
const NEW_TOPIC_IDS_MS = 100

interface TopicIdRepairOptions extends Pick<Host, 'environment' | 'tasks' | 'checkpoints'> {
  /** Visits the logs of the directories that are online. */
  forEachLog(visit: (log: Log, dir: LogDir) => void): void
}

/** What the cluster metadata says of the partition that a log is named after. */
export interface AssignedReplica {
  readonly topicId: string
  readonly isOnlyReplica: boolean
}

/**
 * Rewrites damaged partition.metadata files at a start, since their logs would otherwise be taken for those of deleted
 * topics. A node has two more copies of each id: in topic-id-checkpoint, and in its metadata log (ADR 26).
 */
export class TopicIdRepair {
  /** True if a log could not be identified. The last shutdown then counts as unclean. */
  hasDoubts = false
  readonly #options: TopicIdRepairOptions
  readonly #recorded = new Map<LogDir, ReadonlyMap<string, string>>()
  readonly #unidentified = new WeakSet<Log>()
  /** Until then topic-id-checkpoint is not rewritten, because it may have the only intact copy of an id. */
  #isRepaired = false
  #isSavePlanned = false

  constructor(options: TopicIdRepairOptions) {
    this.#options = options
  }

  /** Gives logs with records, whose ids are in neither file, the ids in the node's own metadata, read only if needed. */
  restore(readStored: () => ReadonlyMap<string, string>): void {
    let stored: ReadonlyMap<string, string> | undefined
    this.#options.forEachLog((log, dir) => {
      if (log.topicId !== ZERO_UUID || log.logEndOffset === 0 || this.#recordedId(log, dir) !== undefined) return
      stored ??= readStored()
      const topicId = stored.get(log.topic)
      if (topicId !== undefined) this.#write(log, topicId)
    })
  }

  /** Compares the topic ids with the current metadata, and corrects damaged ones. Call it before the broker registers. */
  repair(assignedOf: (log: Log) => AssignedReplica | undefined): void {
    this.#options.forEachLog((log, dir) => {
      const assigned = assignedOf(log)
      if (assigned === undefined || this.#identify(log, dir, assigned)) return
      this.hasDoubts = true
      if (!log.isFuture) this.#unidentified.add(log)
    })
    this.#recorded.clear()
    this.#isRepaired = true
    this.saveSoon()
  }

  /** Returns true if the log may belong either to an assigned topic, or to a deleted one of the same name. */
  isUnidentified(log: Log): boolean {
    return this.#unidentified.has(log)
  }

  saveSoon(): void {
    if (this.#isSavePlanned) return
    this.#isSavePlanned = true
    this.#options.tasks.after(NEW_TOPIC_IDS_MS, () => {
      this.#isSavePlanned = false
      void this.save()
    })
  }

  async save(): Promise<void> {
    if (this.#isRepaired) await this.#options.checkpoints.writeIfRoom('topicId')
  }

  /** Returns false if it stays unknown whether the log belongs to the assigned topic. */
  #identify(log: Log, dir: LogDir, assigned: AssignedReplica): boolean {
    if (log.topicId === assigned.topicId) return true
    const recorded = this.#recordedId(log, dir)
    if (!hasDamagedId(log, recorded, assigned)) return log.topicId !== ZERO_UUID && recorded !== assigned.topicId
    this.#write(log, assigned.topicId)
    return true
  }

  #recordedId(log: Log, dir: LogDir): string | undefined {
    return this.#recorded
      .getOrInsertComputed(dir, () => recordedTopicIds(dir.linesOf('topicId')))
      .get(partitionDirName(log))
  }

  #write(log: Log, topicId: string): void {
    const { logger } = this.#options.environment
    logger.warn('partition.metadata was damaged or missing; restored the topic id', { dir: log.dir })
    log.writeTopicId(topicId)
  }
}

/**
 * Returns whether a log with a wrong or missing topic id belongs to the assigned topic, and not to a deleted topic of
 * the same name.
 *
 * @param recorded the id that topic-id-checkpoint lists for the log
 */
function hasDamagedId({ topicId }: Log, recorded: string | undefined, assigned: AssignedReplica): boolean {
  const known = topicId === ZERO_UUID ? recorded : topicId
  // A topic cannot be created anew while the broker of its only replica is down.
  if (known === undefined) return assigned.isOnlyReplica
  return areAlike(known, assigned.topicId)
}

export const areAlike = (one: string, other: string): boolean =>
  [...one].filter((character, at) => character !== other[at]).length <= MAX_DAMAGED_CHARACTERS

/** Returns true if the log in `dir` has a readable topic id, and that is not the recorded one. */
export function isOfOtherTopic(disk: Disk, dir: string, recorded: string | undefined): boolean {
  if (recorded === undefined || !disk.exists(fileIn(dir, PARTITION_METADATA_FILE))) return false
  const file = new TopicIdFile({ disk, dir, isClosed: true })
  file.read(silentLogger)
  return file.topicId !== ZERO_UUID && !areAlike(file.topicId, recorded)
}

/** Notes a topic id in the format of an offset checkpoint, with `id:topic` in place of the topic. */
export const topicIdEntry = ({ topicId, topic, partition }: Log) => ({
  topic: `${topicId}:${topic}`,
  partition,
  offset: 0,
})

/** Returns the ids in a checkpoint by `topic-partition`. No damage makes up a right id, so each line counts. */
export function recordedTopicIds(lines: readonly string[]): Map<string, string> {
  const entries = lines.map((line) => /^([\w-]{22}):(\S+) (\d+) /.exec(line)).filter((entry) => entry !== null)
  return new Map(entries.map(([, id, topic, partition]) => [`${topic}-${partition}`, id!]))
}
