import { encodeLeaderEpochCheckpoint } from '../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { SEGMENT_STATE } from '../../../protocol/tiered/index.ts'
import { assert } from '../../base/assert.ts'
import { release } from '../../base/slabs.ts'
import { OFFSET_ENTRY_BYTES } from '../../log/segment/indexes/offset-index.ts'
import { encodeTxnIndex } from '../../log/segment/indexes/txn-index.ts'
import type { TieringContext } from '../context.ts'
import { unavailable } from '../failures.ts'
import { deleteSegments } from '../lead/deletion.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import { epochsIn } from '../metadata/lineage.ts'
import { isRehearsal } from '../owner/notes.ts'
import { newSegmentId } from '../segment-ids.ts'
import { readVerified } from '../verified-batches.ts'
import type { Salvage } from './salvage.ts'
import { READ_BYTES, sourceOf, verifySegment } from './verify.ts'

type Planned = Omit<Salvage, 'lost'>

/** Replaces a segment by one that has its intact batches. Readers pass the lost offsets as they pass compacted ones. */
export async function giveUp(context: TieringContext, saved: Salvage): Promise<void> {
  const { ownership, metadata, logger } = context
  const { segment: old, log } = saved.wreck
  await ownership.ensure()
  const segment = newSegment(context, saved)
  try {
    await storeSalvage(context, saved, segment)
  } catch (error) {
    // The leader deletes only listed objects. Listed any earlier, they would be deleted during the upload.
    await metadata.write([segment], SEGMENT_STATE.COPY_STARTED, SEGMENT_STATE.DELETE_STARTED)
    throw error
  }
  await metadata.add([segment])
  if (metadata.known(segment).stateOf(segment) !== SEGMENT_STATE.COPY_FINISHED)
    throw unavailable('the segment with the intact records is not listed')
  for (const { start, end } of saved.lost)
    logger.warn('records in tiered storage were given up', {
      topic: log.partition.topic,
      partition: log.partition.partition,
      start,
      end,
    })
  if (old !== undefined) await deleteSegments(context, [old])
}

function newSegment({ random, cluster, brokerId, environment }: TieringContext, saved: Planned): RemoteSegment {
  const { log, epochs, start, end } = saved.wreck
  assert(start < end && !isRehearsal(cluster.image()), 'a made segment has offsets, and is not of a rehearsal')
  return {
    ...log.partition,
    segmentId: newSegmentId(random, cluster.id, encodeTxnIndex(saved.aborts)),
    startOffset: start,
    endOffset: end - 1,
    sizeBytes: saved.sizeBytes,
    maxTimestampMs: saved.maxTimestampMs,
    brokerId,
    eventTimestampMs: Math.floor(environment.clock.wallMs()),
    leaderEpochs: epochsIn(epochs, start, end),
    txnIndexEmpty: saved.aborts.length === 0,
    customMetadata: null,
  }
}

/** Uploads and verifies the planned segment. */
export async function storeSalvage(
  context: TieringContext,
  saved: Planned,
  segment = newSegment(context, saved),
): Promise<RemoteSegment> {
  const { epochs, start, end } = saved.wreck
  const offset = Buffer.alloc(saved.index.length * OFFSET_ENTRY_BYTES)
  for (const [i, entry] of saved.index.entries()) {
    offset.writeInt32BE(entry.offset - start, i * OFFSET_ENTRY_BYTES)
    offset.writeInt32BE(entry.position, i * OFFSET_ENTRY_BYTES + 4)
  }
  await context.store.upload(segment, contentOf(context, saved), {
    offset,
    timestamp: Buffer.alloc(0),
    transaction: encodeTxnIndex(saved.aborts),
    leaderEpoch: Buffer.from(encodeLeaderEpochCheckpoint(epochsIn(epochs, 0, end))),
    producerSnapshot: saved.snapshot,
  })
  await verifySegment(context, segment)
  return segment
}

async function* contentOf(
  context: TieringContext,
  { parts, wreck }: Pick<Salvage, 'parts' | 'wreck'>,
): AsyncGenerator<Buffer> {
  for (const part of parts) {
    if (typeof part === 'function') {
      for await (const { bytes } of part()) yield bytes
      continue
    }
    if (!('end' in part)) {
      yield part
      continue
    }
    const run = { ...wreck.segment!, sizeBytes: part.end }
    for (let at = part.from; at.position < part.end;) {
      const { bytes, next } = await readVerified(sourceOf(context, run), run, at, READ_BYTES)
      yield bytes
      release(bytes)
      at = next
    }
  }
}
