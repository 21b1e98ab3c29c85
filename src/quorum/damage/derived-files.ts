import { encodePartitionMetadata } from '../../../protocol/checkpoint/partition-metadata.ts'
import { encodeProducerSnapshot } from '../../../protocol/checkpoint/producer-snapshot.ts'
import type { Disk } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { writeInPlace } from '../../base/replace-file.ts'
import {
  offsetOfFile,
  PARTITION_METADATA_FILE,
  SIDE_FILES,
  SNAPSHOT_SUFFIX,
  segmentFile,
} from '../../log/file-names.ts'
import { METADATA_TOPIC_ID } from '../../raft/partition.ts'
import { textIfPossible } from './metadata-damage.ts'
import type { Survey } from './survey.ts'

/** Matches the files that the log rebuilds from its batches: indexes, producer snapshots, lists of epochs and gaps. */
const DERIVED = /(index|\.snapshot|-checkpoint)$/
const SEARCH_INDEX = /\.(time)?index$/

/**
 * Removes the files that could contradict the survey. The log rebuilds them from the verified segments. For the sampled
 * segments it keeps their indexes, and gets the epochs that the survey has found.
 */
export function renewDerived(disk: Disk, dir: string, { runs, verifiedFrom }: Survey): void {
  for (const { name } of disk.exists(dir) ? disk.list(dir) : []) {
    if (SEARCH_INDEX.test(name) && (offsetOfFile(name) ?? verifiedFrom) < verifiedFrom) continue
    const file = fileIn(dir, name)
    const isWrongId =
      name === PARTITION_METADATA_FILE && textIfPossible(disk, file) !== encodePartitionMetadata(METADATA_TOPIC_ID)
    if (isWrongId || DERIVED.test(name)) disk.remove(file)
  }
  if (verifiedFrom === 0) return
  const epochs = runs.filter(
    ({ epoch, startOffset }, at) => startOffset < verifiedFrom && epoch !== runs[at - 1]?.epoch,
  )
  writeInPlace(disk, fileIn(dir, SIDE_FILES.epochs.name), Buffer.from(SIDE_FILES.epochs.encode(epochs)))
  // The metadata log has no producers, but without a snapshot the log would read all segments to find that out.
  writeInPlace(disk, segmentFile(dir, verifiedFrom, SNAPSHOT_SUFFIX), encodeProducerSnapshot([]))
}
