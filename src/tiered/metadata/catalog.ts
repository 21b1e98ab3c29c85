import { SEGMENT_STATE, type SegmentRecord } from '../../../protocol/tiered/index.ts'
import { assert } from '../../base/assert.ts'
import { countWhile } from '../../base/count-while.ts'
import { ownCopy } from '../../base/own-copy.ts'
import type { DescribedSegment, SegmentName, StoredPartition } from '../store/segment-store.ts'

const { COPY_STARTED, COPY_FINISHED, DELETE_STARTED, DELETE_FINISHED } = SEGMENT_STATE
const MAX_DISCARDED = 100

export interface RemoteSegment extends DescribedSegment {
  readonly customMetadata: Buffer | null
}

interface Entry {
  segment: RemoteSegment
  state: number
}

/** The segments of one partition that the records of `__remote_log_metadata` list. */
export class Catalog {
  readonly partition: StoredPartition
  /** The offset after the newest complete segment that was deleted. */
  deletedEnd = 0
  /** The last uploads that were given up. A former leader may have stored their objects afterwards. */
  readonly discarded: SegmentName[] = []
  /** The listed segments that this broker could not read. A leader that has their records uploads them again. */
  readonly losses = new WeakMap<RemoteSegment, 'missing' | 'damaged'>()
  readonly #entries = new Map<string, Entry>()
  readonly #finished: RemoteSegment[] = []

  constructor({ topic, topicId, partition }: StoredPartition) {
    this.partition = { topic, topicId, partition }
  }

  /** The readable segments, by end offset. They overlap after a change of leader. */
  get finished(): readonly RemoteSegment[] {
    return this.#finished
  }

  /** All segments that may have objects. */
  entries(): Readonly<Entry>[] {
    return [...this.#entries.values()]
  }

  stateOf({ segmentId }: SegmentName): number | undefined {
    return this.#entries.get(segmentId)?.state
  }

  *holding(offset: number): Generator<RemoteSegment, void, undefined> {
    const all = this.#finished
    for (let i = this.#endingBelow(offset); i < all.length; i++) if (all[i]!.startOffset <= offset) yield all[i]!
  }

  #endingBelow(offset: number): number {
    return countWhile(this.#finished.length, (i) => this.#finished[i]!.endOffset < offset)
  }

  /** Ignores repeated records, and those of a former leader that come too late. */
  replay(record: SegmentRecord): void {
    const { id } = record.remoteLogSegmentId
    const state = record.remoteLogSegmentState
    const entry = this.#entries.get(id)
    if (entry === undefined) {
      if ('startOffset' in record && state === COPY_STARTED)
        this.#entries.set(id, { segment: this.#segmentOf(record), state })
    } else if (state === COPY_FINISHED && entry.state === COPY_STARTED) {
      entry.state = state
      if (record.customMetadata !== null)
        entry.segment = { ...entry.segment, customMetadata: ownCopy(record.customMetadata) }
      this.#finished.splice(this.#endingBelow(entry.segment.endOffset + 1), 0, entry.segment)
    } else if (state === DELETE_STARTED && entry.state !== state) {
      this.#withdraw(entry)
    } else if (state === DELETE_FINISHED && entry.state === DELETE_STARTED) {
      this.#entries.delete(id)
    }
  }

  /** Lists a complete segment without a record, to judge it before that is written. */
  assume(segment: RemoteSegment): void {
    for (const state of [COPY_STARTED, COPY_FINISHED]) this.replay(recordOf(segment, state, segment))
  }

  /** Undoes `assume`. */
  drop(segment: RemoteSegment): void {
    for (const state of [DELETE_STARTED, DELETE_FINISHED]) this.replay(recordOf(segment, state, segment))
  }

  #withdraw(entry: Entry): void {
    const { segment } = entry
    if (entry.state === COPY_FINISHED) {
      const at = this.#finished.indexOf(segment)
      assert(at >= 0, 'a complete segment is readable')
      this.#finished.splice(at, 1)
      this.deletedEnd = Math.max(this.deletedEnd, segment.endOffset + 1)
    } else if (this.discarded.push(segment) > MAX_DISCARDED) this.discarded.shift()
    entry.state = DELETE_STARTED
  }

  #segmentOf(record: Extract<SegmentRecord, { startOffset: number }>): RemoteSegment {
    const { startOffset, endOffset, maxTimestampMs, brokerId, eventTimestampMs, txnIndexEmpty } = record
    const leaderEpochs = record.segmentLeaderEpochs.map(({ leaderEpoch, offset }) => ({
      epoch: leaderEpoch,
      startOffset: offset,
    }))
    return {
      ...this.partition,
      segmentId: record.remoteLogSegmentId.id,
      sizeBytes: record.segmentSizeInBytes,
      startOffset,
      endOffset,
      maxTimestampMs,
      brokerId,
      eventTimestampMs,
      leaderEpochs,
      txnIndexEmpty,
      customMetadata: null,
    }
  }
}

/** Returns the record that gives a segment this state. */
export function recordOf(
  segment: RemoteSegment,
  state: number,
  event: { readonly brokerId: number; readonly eventTimestampMs: number },
): SegmentRecord {
  const { topic: name, topicId, partition, segmentId, customMetadata } = segment
  const remoteLogSegmentId = { topicIdPartition: { name, id: topicId, partition }, id: segmentId }
  const { brokerId, eventTimestampMs } = event
  const update = { brokerId, eventTimestampMs, remoteLogSegmentId, customMetadata, remoteLogSegmentState: state }
  if (state !== COPY_STARTED) return update
  const { startOffset, endOffset, maxTimestampMs, txnIndexEmpty, sizeBytes: segmentSizeInBytes } = segment
  const segmentLeaderEpochs = segment.leaderEpochs.map((one) => ({ leaderEpoch: one.epoch, offset: one.startOffset }))
  return { ...update, startOffset, endOffset, maxTimestampMs, txnIndexEmpty, segmentSizeInBytes, segmentLeaderEpochs }
}
