import { DecodeError } from '../../../protocol/errors.ts'
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import type { Disk } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { LOG_SUFFIX } from '../../log/file-names.ts'
import { eachBatch, runSync } from '../../log/files/disk-reader.ts'
import { EPOCH_JUMP, RESOURCE } from '../../metadata/image.ts'
import type { SnapshotId } from '../../raft/types.ts'
import { decodeBatches, type MetadataBatch } from '../batches.ts'
import { snapshotIdOf } from '../snapshot.ts'
import { isDamage, snapshotDamage } from './metadata-damage.ts'

export interface FoundRecord {
  readonly next: MetadataRecord
  /** Undefined for a config whose file lacks the TopicRecord. Another file may be of a run with other topic ids. */
  readonly topicId: string | undefined
}

/** The records about topics in a batch. All batches of a snapshot have the epoch and offset of its last record. */
export interface FoundBatch {
  readonly records: readonly FoundRecord[]
  readonly epoch: number
  readonly lastOffset: number
  readonly source: 'segment' | 'snapshot' | 'damaged snapshot'
  /** True if it lies before the snapshot of a rebuild. */
  readonly isSuperseded: boolean
}

/**
 * Returns what the files of several metadata logs say about topics, oldest first, and each batch once. The order of the
 * files would not do: a snapshot can end in the middle of a segment, and a node can lag.
 */
export function findTopicRecords(disk: Disk, logDirs: readonly string[], topicIds: ReadonlySet<string>): FoundBatch[] {
  const found = new Map<string, FoundBatch>()
  const isWanted = ({ next: { type }, topicId }: FoundRecord): boolean =>
    type === 'TopicRecord' || type === 'RemoveTopicRecord' || topicId === undefined || topicIds.has(topicId)
  for (const dir of logDirs.filter((dir) => disk.exists(dir))) {
    const names = disk.list(dir).map(({ name }) => name)
    const lastEpoch = Math.max(0, ...names.map((name) => snapshotIdOf(name)?.epoch ?? 0))
    for (const name of names.filter((name) => name.endsWith(LOG_SUFFIX) || snapshotIdOf(name)).sort()) {
      const [file, id] = [fileIn(dir, name), snapshotIdOf(name)]
      const source = sourceOf(disk, file, id)
      const idsByName = new Map<string, string>()
      readBatches(disk, file, (batch) => {
        const records = batch.records.flatMap((next) => withTopicId(next, idsByName) ?? []).filter(isWanted)
        if (records.length === 0) return
        const { epoch, lastOffset } = id ? { epoch: id.epoch, lastOffset: id.offset - 1 } : batch
        const key = id ? `${file} ${batch.baseOffset}` : `${epoch} ${lastOffset} ${batch.timestamp}`
        found.set(key, { records, epoch, lastOffset, source, isSuperseded: lastEpoch - epoch > EPOCH_JUMP / 2 })
      })
    }
  }
  return [...found.values()].sort(oldestFirst)
}

const oldestFirst = (one: FoundBatch, other: FoundBatch): number =>
  one.epoch - other.epoch ||
  one.lastOffset - other.lastOffset ||
  Number(other.source === 'segment') - Number(one.source === 'segment')

function sourceOf(disk: Disk, file: string, id: SnapshotId | undefined): FoundBatch['source'] {
  if (id === undefined) return 'segment'
  return snapshotDamage(disk, file, id) ? 'damaged snapshot' : 'snapshot'
}

function withTopicId(next: MetadataRecord, idsByName: Map<string, string>): FoundRecord | undefined {
  const { type, value } = next
  if (type === 'TopicRecord') idsByName.set(value.name, value.topicId)
  if (type === 'ConfigRecord' && value.resourceType === RESOURCE.TOPIC)
    return { next, topicId: idsByName.get(value.resourceName) }
  return 'topicId' in value ? { next, topicId: value.topicId } : undefined
}

/** Visits the batches of a segment or snapshot, up to its first damage. */
function readBatches(disk: Disk, path: string, visit: (batch: MetadataBatch & { control: false }) => void): void {
  try {
    const file = disk.open(path, { readOnly: true })
    try {
      const reading = eachBatch(0, file.size(), ({ bytes }) => {
        for (const batch of decodeBatches(bytes)) if (!batch.control) visit(batch)
        return true
      })
      runSync(file, reading)
    } finally {
      file.close()
    }
  } catch (error) {
    if (!(error instanceof DecodeError || isDamage(error))) throw error
  }
}
