// What the leader of a tiered partition no longer keeps. Nothing here needs the store.

import { SEGMENT_STATE } from '../../../protocol/tiered/index.ts'
import { assert } from '../../base/assert.ts'
import { ageMs, type Clock } from '../../base/time.ts'
import type { Log } from '../../log/log.ts'
import { isDeleted } from '../../log/topic-config.ts'
import type { Partition } from '../../replica/partition.ts'
import type { Catalog, RemoteSegment } from '../metadata/catalog.ts'
import { belongsTo, fillsGap, isReplaced, piecesFrom, uploadedEnd } from '../metadata/lineage.ts'

/** Returns the log start offset that `retention.ms` and `retention.bytes` ask for, up to the first local segment. */
export function retainedStart(catalog: Catalog, log: Log, clock: Clock): number {
  const { config, logStartOffset, localLogStartOffset } = log
  if (logStartOffset === localLogStartOffset) return logStartOffset
  // Segments overlap, and Apache Kafka counts each in full. That deletes records that the limit would keep.
  const pieces = piecesFrom(catalog, log.epochs.entries, logStartOffset)
    .filter(({ start }) => start < localLogStartOffset)
    .map(({ segment, start, end: sharedEnd }) => {
      const end = Math.min(sharedEnd, localLogStartOffset)
      return {
        segment,
        end,
        bytes: (segment.sizeBytes * (end - start)) / (segment.endOffset + 1 - segment.startOffset),
      }
    })
  // An earlier leader may have deleted segments before this replica had saved the new log start offset.
  const firstStored = catalog.finished.reduce(
    (first, { startOffset, endOffset }) => (endOffset < logStartOffset ? first : Math.min(first, startOffset)),
    localLogStartOffset,
  )
  let start = Math.max(logStartOffset, Math.min(firstStored, catalog.deletedEnd))
  if (!isDeleted(config)) return start
  const [maxBytes, maxAgeMs] = [config['retention.bytes'], config['retention.ms']]
  let keptBytes = pieces.reduce((sum, { bytes }) => sum + bytes, log.sizeBytes)
  for (const { segment, end, bytes } of pieces) {
    keptBytes -= bytes
    const isExcess = maxBytes >= 0 && keptBytes >= maxBytes
    if (!isExcess && (maxAgeMs < 0 || ageMs(clock, segment.maxTimestampMs) <= maxAgeMs)) break
    start = end
  }
  assert(logStartOffset <= start && start <= localLogStartOffset, 'the store expires only what has left the disk')
  return start
}

/** Returns the segments that no possible leader needs, even if this broker has been replaced without knowing it. */
export function obsoleteSegments(catalog: Catalog, partition: Partition, clock: Clock): RemoteSegment[] {
  const { log, isr, leaderState, leaderEpoch } = partition
  if (leaderState === undefined) return []
  const start = Math.min(log.logStartOffset, ...isr.flatMap((id) => leaderState.remote(id)?.logStartOffset ?? []))
  const uploaded = uploadedEnd(catalog, log)
  const maxAgeMs = isDeleted(log.config) ? log.config['retention.ms'] : -1
  return catalog
    .entries()
    .filter(({ segment, state }) => {
      if (state === SEGMENT_STATE.DELETE_STARTED) return true
      if (segment.leaderEpochs.some(({ epoch }) => epoch > leaderEpoch)) return false
      if (segment.endOffset < start) return true
      // After an unclean election, the log start may never pass the records that the log has replaced.
      const isExpired = maxAgeMs >= 0 && ageMs(clock, segment.maxTimestampMs) > maxAgeMs
      if (isExpired && state === SEGMENT_STATE.COPY_FINISHED) return isReplaced(segment, log)
      // Its writer may finish it at this moment, and replicas then rely on it. So other segments must have its records.
      if (state !== SEGMENT_STATE.COPY_STARTED || segment.endOffset >= uploaded) return false
      return belongsTo(segment, log) && !fillsGap(segment, catalog, log)
    })
    .map(({ segment }) => segment)
}
