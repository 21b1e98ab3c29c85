import { encodeLeaderEpochCheckpoint } from '../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { SEGMENT_STATE } from '../../../protocol/tiered/index.ts'
import { assert } from '../../base/assert.ts'
import { isUnreadable } from '../../base/disk.ts'
import { ObjectStoreError } from '../../base/object-store.ts'
import type { ByteRate } from '../../base/scheduling/byte-rate.ts'
import { release } from '../../base/slabs.ts'
import { takeMark } from '../../log/changes.ts'
import type { Log } from '../../log/log.ts'
import { ScrubPace } from '../../log/operations/scrub/pace.ts'
import { SegmentChanged } from '../../log/operations/scrub/segment-scrub.ts'
import { hasRoomForLastTime } from '../../log/segment/indexes/time-index.ts'
import type { Segment } from '../../log/segment/segment.ts'
import { AbortChecks } from '../../log/state/damage/abort-checks.ts'
import { IndexChecks, type Indexes, storedIndexes } from '../../log/state/damage/index-checks.ts'
import { unreadable } from '../../log/state/damage/log-damage.ts'
import type { Partition } from '../../replica/partition.ts'
import type { TieringContext } from '../context.ts'
import { unavailable } from '../failures.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import { epochsIn } from '../metadata/lineage.ts'
import { isRehearsal } from '../owner/notes.ts'
import { fitsTxnIndex, newSegmentId } from '../segment-ids.ts'
import { damaged, readVerified } from '../verified-batches.ts'

const { COPY_STARTED, COPY_FINISHED } = SEGMENT_STATE
const READ_BYTES = 1024 * 1024
/** The end of each log's last segment that was written anew. What that has not mended, a second time will not. */
const rewritten = new WeakMap<Log, number>()

/** A closed segment, and the base offset of the next one. */
export interface Candidate {
  readonly segment: Segment
  readonly end: number
}

/** The upload of one segment by one leader. All its attempts use one id, so that an outage of the store adds no records. */
export class Upload {
  readonly segment: Segment
  readonly #end: number
  readonly #context: TieringContext
  readonly #partition: Partition
  readonly #log: Log
  readonly #mark = takeMark()
  #remote: RemoteSegment | undefined
  #isStored = false

  constructor(context: TieringContext, partition: Partition, { segment, end }: Candidate) {
    assert(segment.baseOffset < end && end <= partition.lastStableOffset, 'only decided records are uploaded')
    assert(!isRehearsal(context.cluster.image()), 'a rehearsal uploads nothing')
    this.#context = context
    this.#partition = partition
    this.#log = partition.log
    this.segment = segment
    this.#end = end
  }

  get isCurrent(): boolean {
    const { isLeader } = this.#partition
    const log = this.#log
    const isWanted =
      isLeader && log.isTiered && !log.config['remote.log.copy.disable'] && !this.#context.scheduler.isStopped
    return isWanted && !this.#partition.log.wasCutSince(this.#mark) && !log.isClosed && !this.segment.isRemoved
  }

  #ensureCurrent(): void {
    if (!this.isCurrent) throw new SegmentChanged('the segment or its leader has changed')
  }

  /** `aborts` has seen the segments before this one, or none. */
  async attempt(rate: ByteRate, aborts: AbortChecks): Promise<void> {
    const { metadata, store } = this.#context
    if (!this.#isStored) await this.#store(rate, aborts).catch((error: unknown) => this.#mend(error))
    const remote = this.#remote!
    this.#isStored = true
    const stateNow = () => metadata.known(remote).stateOf(remote)
    await metadata.current(this.#log)
    if (stateNow() === COPY_STARTED) {
      this.#ensureCurrent()
      await metadata.write([remote], COPY_FINISHED)
    }
    if (stateNow() === COPY_FINISHED) return
    this.#remote = undefined
    this.#isStored = false
    if (metadata.known(remote).discarded.some(({ segmentId }) => segmentId === remote.segmentId))
      await store.delete(remote)
    throw new SegmentChanged('the upload was given up meanwhile')
  }

  async #store(rate: ByteRate, aborts: AbortChecks): Promise<void> {
    const { metadata, store, environment } = this.#context
    const { disk } = environment
    const [log, segment] = [this.#log, this.segment]
    this.#ensureIntact()
    // Only the log can tell a file that was cut from one that ends in a legal gap.
    if (segment.readEndOffset() !== this.#end) await this.#scrub()
    const producerSnapshot = await log.tiering.producerSnapshot(this.#end)
    this.#ensureIntact()
    if (producerSnapshot === undefined) throw unavailable(`the producer state at offset ${this.#end} is not known`)
    const stored = storedIndexes(disk, log.dir, segment.baseOffset)
    const bytesOf = ({ path }: { path: string }) => (disk.exists(path) ? disk.readFile(path) : Buffer.alloc(0))
    const indexes = {
      offset: bytesOf(stored.offsetIndex),
      timestamp: bytesOf(stored.timeIndex),
      transaction: bytesOf(stored.txnIndex),
      leaderEpoch: Buffer.from(encodeLeaderEpochCheckpoint(this.#epochsFrom(log.logStartOffset))),
      producerSnapshot,
    }
    const remote = this.#named(indexes.transaction)
    try {
      const checks = this.#indexChecks(remote, stored, aborts)
      if (metadata.known(log).stateOf(remote) === undefined) await metadata.write([remote], COPY_STARTED)
      await store.upload(remote, this.#verified(remote, checks, rate), indexes)
    } finally {
      stored.offsetIndex.release()
      stored.timeIndex.release()
    }
  }

  #ensureIntact(): void {
    this.#ensureCurrent()
    const range = this.#log.damage.ranges.find(({ start, end }) => start < this.#end && end > this.segment.baseOffset)
    if (range !== undefined) throw unreadable(range)
  }

  async #scrub(): Promise<void> {
    await this.#log.repair.scrub(this.segment, new ScrubPace(this.#context), new AbortChecks())
    this.#ensureIntact()
  }

  /** Damaged records go to the repair from other replicas. Anything else is mended by writing the segment anew. */
  async #mend(error: unknown): Promise<never> {
    if (!isUnreadable(error) && !(error instanceof ObjectStoreError && error.code === 'damaged')) throw error
    this.#ensureCurrent()
    await this.#scrub()
    if (rewritten.get(this.#log) !== this.#end) await this.#log.repair.rewrite(this.segment)
    rewritten.set(this.#log, this.#end)
    throw error
  }

  #epochsFrom(offset: number) {
    return epochsIn(this.#log.epochs.entries, offset, this.#end)
  }

  #named(txnIndex: Buffer): RemoteSegment {
    const { brokerId, random, cluster, environment, metadata } = this.#context
    const last = this.#remote
    if (last && metadata.known(last).stateOf(last) === COPY_STARTED && fitsTxnIndex(last.segmentId, txnIndex))
      return last
    const { topic, topicId, partition } = this.#log
    const { baseOffset, sizeBytes, largestTimestampMs } = this.segment
    const leaderEpochs = this.#epochsFrom(baseOffset)
    if (leaderEpochs.length === 0) throw unavailable(`the records below offset ${this.#end} have no leader epoch`)
    this.#remote = {
      topic,
      topicId,
      partition,
      segmentId: newSegmentId(random, cluster.id, txnIndex),
      startOffset: baseOffset,
      endOffset: this.#end - 1,
      sizeBytes,
      maxTimestampMs: Math.min(Math.floor(largestTimestampMs), Number.MAX_SAFE_INTEGER),
      brokerId,
      eventTimestampMs: Math.floor(environment.clock.wallMs()),
      leaderEpochs,
      txnIndexEmpty: txnIndex.length === 0,
      customMetadata: null,
    }
    return this.#remote
  }

  #indexChecks(remote: RemoteSegment, stored: Indexes, aborts: AbortChecks): IndexChecks {
    const report = (suffix: string, problem: string): never => {
      throw damaged(remote, `has a wrong ${suffix} file on this broker: ${problem}`)
    }
    const hasLastTime = hasRoomForLastTime(this.#log.config['segment.index.bytes'])
    return new IndexChecks(stored, { aborts, hasAllAborts: true, hasLastTime, allowsLaterOffsets: true, report })
  }

  /** Checks the very bytes that the store gets. An error cancels the upload. */
  async *#verified(remote: RemoteSegment, checks: IndexChecks, rate: ByteRate): AsyncGenerator<Buffer> {
    const { environment, scheduler } = this.#context
    const source = async (position: number, length: number): Promise<Buffer> => {
      this.#ensureCurrent()
      const into = environment.slabs.take(length)
      return into.subarray(0, await this.segment.readInto(position, into))
    }
    for (let at = { offset: remote.startOffset, position: 0 }; at.position < remote.sizeBytes;) {
      while (rate.delayMs() > 0 && this.isCurrent) await scheduler.pause(rate.delayMs())
      const { bytes, batches, next } = await readVerified(source, remote, at, READ_BYTES)
      this.#ensureCurrent()
      for (const batch of batches) checks.compare(batch, at.position + batch.start)
      rate.charge(bytes.length)
      yield bytes
      release(bytes)
      at = next
    }
    checks.end()
  }
}
