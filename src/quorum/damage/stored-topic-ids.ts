import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import type { Disk } from '../../base/disk.ts'
import { decodeBatches } from '../batches.ts'
import { metadataLogDir } from '../metadata-log.ts'
import { decodeSnapshot, recordsOf } from '../snapshot.ts'
import { type Run, readPart, type Survey, surveyLog } from './survey.ts'

/**
 * Returns the topic ids by name that are intact in a broker's own metadata. A name that has had several ids is
 * left out: the broker may have stopped before it deleted the earlier log.
 */
export function storedTopicIds(
  disk: Disk,
  metadataDir: string,
  { brokerId, isFetched }: { brokerId: number; isFetched: boolean },
): Map<string, string> {
  const survey = surveyLog(disk, metadataLogDir(metadataDir), { epoch: 0, endOffset: 0 })
  const ids = new Map<string, string>()
  const reused = new Set<string>()
  // A snapshot hides earlier topics. A broker removes their logs before it is unfenced, but fetched metadata
  // may be newer than the disk, which can be an earlier copy.
  let mayHaveEarlierLogs = survey.snapshot.endOffset > 0 && (isFetched || !hadNoDeletedLogs(disk, survey, brokerId))
  for (const record of intactRecords(disk, survey)) {
    if (!isFetched && unfencedBy(record) === brokerId) mayHaveEarlierLogs = false
    if (record.type !== 'TopicRecord') continue
    const { name, topicId } = record.value
    if (ids.has(name)) reused.add(name)
    ids.set(name, topicId)
  }
  return new Map([...ids].filter(([name]) => !mayHaveEarlierLogs && !reused.has(name)))
}

/** Returns whether the records just below the snapshot show that the broker was unfenced after the last deletion. */
function hadNoDeletedLogs(disk: Disk, { snapshot, runs }: Survey, brokerId: number): boolean {
  let end = snapshot.endOffset
  for (const run of runs.filter(({ endOffset }) => endOffset <= snapshot.endOffset).reverse()) {
    if (run.endOffset !== end) break
    const last = [...recordsIn(disk, run)].findLast(
      (one) => one.type === 'RemoveTopicRecord' || unfencedBy(one) === brokerId,
    )
    if (last !== undefined) return last.type !== 'RemoveTopicRecord'
    end = run.startOffset
  }
  return false
}

function unfencedBy({ type, value }: MetadataRecord): number | undefined {
  if (type === 'UnfenceBrokerRecord') return value.id
  if (type === 'RegisterBrokerRecord' && !value.fenced) return value.brokerId
  return type === 'BrokerRegistrationChangeRecord' && value.fenced === -1 ? value.brokerId : undefined
}

function* intactRecords(disk: Disk, { snapshot, runs }: Survey): Generator<MetadataRecord> {
  if (snapshot.endOffset > 0) yield* recordsOf(decodeSnapshot(disk.readFile(snapshot.file!)))
  for (const run of runs) if (run.endOffset > snapshot.endOffset) yield* recordsIn(disk, run)
}

function* recordsIn(disk: Disk, { segment, from, to }: Run): Generator<MetadataRecord> {
  for (const batch of decodeBatches(readPart(disk, segment, from, to - from))) if (!batch.control) yield* batch.records
}
