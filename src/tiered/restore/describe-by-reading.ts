// Apache Kafka and earlier releases store no manifest in a directory, where the other objects tell all that it would.
import { decodeLeaderEpochCheckpoint } from '../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import { parseMarker } from '../../../protocol/records/control.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { release } from '../../base/slabs.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import { epochsIn } from '../metadata/lineage.ts'
import type { TieringPorts } from '../ports.ts'
import { READ_BYTES, sourceOf } from '../scrub/verify.ts'
import { fitsTxnIndex } from '../segment-ids.ts'
import { type ListedSegment, LOG, problemOfListed } from '../store/segment-store.ts'
import { damaged, readVerified } from '../verified-batches.ts'

const MAX_OFFSETS = 2 ** 31

/** Downloads a segment. Throws a loss unless its upload was complete, and all its batches are intact. */
export async function describeByReading(ports: TieringPorts, listed: ListedSegment): Promise<RemoteSegment> {
  const { store, brokerId } = ports
  const { sizes, ...name } = listed
  const unknown = {
    maxTimestampMs: 0,
    eventTimestampMs: 0,
    leaderEpochs: [],
    txnIndexEmpty: true,
    customMetadata: null,
  }
  const endOffset = name.startOffset + MAX_OFFSETS - 1
  const segment = { ...name, ...unknown, brokerId, endOffset, sizeBytes: sizes.get(LOG) ?? 0 }
  const problem = problemOfListed(store, segment, listed)
  if (problem !== undefined) throw damaged(segment, problem)
  const { topic, partition, startOffset } = name
  ports.logger.info('reading a segment that has no manifest', { topic, partition, startOffset })
  const epochs = await epochsOf(ports, segment)
  // The batches must confirm the stored epochs, which have no checksum.
  const { end, maxTimestampMs, hasAbort } = await scan(ports, { ...segment, leaderEpochs: epochs })
  const leaderEpochs = epochsIn(epochs, name.startOffset, end)
  if (end === name.startOffset || leaderEpochs.length === 0) throw damaged(segment, 'has no records of a leader epoch')
  const txnIndexEmpty = (await store.index(segment, 'transaction')) === undefined
  if (txnIndexEmpty && hasAbort && !fitsTxnIndex(name.segmentId, Buffer.alloc(0)))
    throw damaged(segment, 'lacks its transaction index')
  return {
    ...segment,
    endOffset: end - 1,
    maxTimestampMs,
    eventTimestampMs: maxTimestampMs,
    leaderEpochs,
    txnIndexEmpty,
  }
}

async function epochsOf({ store }: TieringPorts, segment: RemoteSegment) {
  try {
    return decodeLeaderEpochCheckpoint(String(await store.index(segment, 'leaderEpoch')))
  } catch (error) {
    throw error instanceof DecodeError ? damaged(segment, `has damaged leader epochs: ${error.message}`) : error
  }
}

async function scan(ports: TieringPorts, segment: RemoteSegment) {
  let at = { offset: segment.startOffset, position: 0 }
  let [maxTimestampMs, hasAbort] = [0, false]
  while (at.position < segment.sizeBytes) {
    const { bytes, batches, next } = await readVerified(sourceOf(ports, segment), segment, at, READ_BYTES)
    for (const batch of batches) {
      maxTimestampMs = Math.max(maxTimestampMs, Math.min(batch.maxTimestamp, Number.MAX_SAFE_INTEGER))
      if (batch.isControl) hasAbort ||= [...readRecords(batch)].some((one) => parseMarker(one)?.isCommit === false)
    }
    release(bytes)
    at = next
  }
  return { end: at.offset, maxTimestampMs, hasAbort }
}
