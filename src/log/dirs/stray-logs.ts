import type { Offsets } from '../../../protocol/offsets.ts'
import { type DiskFile, unlessFailed, withFile } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { silentLogger } from '../../base/logger.ts'
import { LOG_SUFFIX, PARTITION_METADATA_FILE, parseDirName, segmentFile, type TopicPartition } from '../file-names.ts'
import { eachBatch, runSync } from '../files/disk-reader.ts'
import { LogFiles } from '../state/load/log-files.ts'
import { TopicIdFile } from '../state/side-files/topic-id-file.ts'
import type { HostCore } from './host.ts'
import type { LogDir } from './log-dir.ts'

/** A `-stray` directory that holds records. Its name may have only the beginning of a long topic name. */
export interface Stray extends Readonly<TopicPartition> {
  readonly dir: string
  /** ZERO_UUID if it is unknown. */
  readonly topicId: string
  readonly sizeBytes: number
  /** The base offsets of the segments that are not empty. */
  readonly bases: readonly number[]
}

/** Looks at the `-stray` directories, which a start may take back or report (ADR 30). It changes none of them. */
export class StrayLogs {
  /** The topics that are known to be deleted. It stays undefined on a node that does not recover by itself. */
  deletedTopicIds: ReadonlySet<string> | undefined
  readonly #host: HostCore
  #reported: readonly (Stray & Offsets)[] = []

  constructor(host: HostCore) {
    this.#host = host
  }

  /** Returns the largest first. */
  find(): Stray[] {
    const read = (dir: LogDir, name: string) => {
      const parsed = parseDirName(name)
      return parsed?.kind === 'stray' ? unlessFailed([], () => this.#read(fileIn(dir.path, name), parsed)) : []
    }
    const all = this.#host.dirs.online.flatMap((dir) =>
      unlessFailed([], () => dir.partitionDirs()).flatMap((name) => read(dir, name)),
    )
    return all.sort((one, other) => other.sizeBytes - one.sizeBytes)
  }

  #read(dir: string, { topic, partition }: TopicPartition): Stray[] {
    const { disk } = this.#host.environment
    const files = new LogFiles(disk, dir)
    const sizeOf = (base: number) => disk.stat(segmentFile(dir, base, LOG_SUFFIX))?.size ?? 0
    const bases = files.offsets(LOG_SUFFIX).filter((base) => sizeOf(base) > 0)
    if (bases.length === 0) return []
    const idFile = new TopicIdFile({ disk, dir, isClosed: true })
    if (files.names.has(PARTITION_METADATA_FILE)) idFile.read(silentLogger)
    const sizeBytes = bases.reduce((sum, base) => sum + sizeOf(base), 0)
    return [{ dir, topic, partition, topicId: idFile.topicId, sizeBytes, bases }]
  }

  /** Reads the last segment. */
  endOf({ dir, bases }: Stray): { offset: number; epoch: number } {
    const end = { offset: bases.at(-1)!, epoch: -1 }
    const read = (file: DiskFile): void => {
      const reading = eachBatch(0, file.size(), (batch) => {
        if (!batch.verifyCrc()) return false
        Object.assign(end, { offset: batch.nextOffset, epoch: batch.partitionLeaderEpoch })
        return true
      })
      runSync(file, reading)
    }
    const last = segmentFile(dir, end.offset, LOG_SUFFIX)
    unlessFailed(undefined, () => withFile(this.#host.environment.disk.open(last, { readOnly: true }), read))
    return end
  }

  /** Chooses the directories that a finding names: those whose records no client has asked to delete. */
  report(isMissed: (stray: Stray) => boolean): void {
    const missed = this.find().filter((stray) => !this.deletedTopicIds?.has(stray.topicId) && isMissed(stray))
    this.#reported = missed.map((stray) => ({ ...stray, start: stray.bases[0]!, end: this.endOf(stray).offset }))
  }

  /** The reported directories that the user has not removed yet. */
  get reported(): (TopicPartition & Offsets & { dir: string; reason: 'stray' })[] {
    return this.#reported
      .filter(({ dir }) => this.#host.environment.disk.exists(dir))
      .map(({ topic, partition, start, end, dir }) => ({ topic, partition, start, end, dir, reason: 'stray' }))
  }
}
