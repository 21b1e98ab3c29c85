import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import type { Disk } from '../../base/disk.ts'
import { decodeBatches } from '../batches.ts'
import { metadataLogDir } from '../metadata-log.ts'
import { decodeSnapshot, recordsOf } from '../snapshot.ts'
import { readPart, surveyLog } from './survey.ts'

/**
 * Returns the topic ids by name that are intact in a node's own metadata. Call it before the quorum opens that
 * directory. A name that has had several ids is left out: the node may have stopped before it deleted the earlier log.
 */
export function storedTopicIds(disk: Disk, metadataDir: string): Map<string, string> {
  const ids = new Map<string, string>()
  const reused = new Set<string>()
  for (const { type, value } of intactRecords(disk, metadataLogDir(metadataDir))) {
    if (type !== 'TopicRecord') continue
    if (ids.has(value.name)) reused.add(value.name)
    ids.set(value.name, value.topicId)
  }
  for (const name of reused) ids.delete(name)
  return ids
}

function* intactRecords(disk: Disk, dir: string): Generator<MetadataRecord> {
  const { snapshot, runs } = surveyLog(disk, dir, { epoch: 0, endOffset: 0 })
  if (snapshot.endOffset > 0) yield* recordsOf(decodeSnapshot(disk.readFile(snapshot.file!)))
  for (const { segment, from, to, endOffset } of runs) {
    if (endOffset <= snapshot.endOffset) continue
    for (const batch of decodeBatches(readPart(disk, segment, from, to - from)))
      if (!batch.control) yield* batch.records
  }
}
