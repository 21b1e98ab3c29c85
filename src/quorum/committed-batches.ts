import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { assert } from '../base/assert.ts'
import type { Offset } from '../base/brand.ts'
import { MetadataLoader } from '../metadata/loader.ts'
import type { CommittedBatch, SnapshotId } from '../raft/types.ts'
import type { MetadataBatch } from './batches.ts'
import type { MetadataLog } from './metadata-log.ts'

/** Called when a batch is committed. `offset` is the offset of the batch's last record. */
export type CommitListener = (records: readonly MetadataRecord[], offset: Offset, epoch: number) => void

type DataBatch = MetadataBatch & { readonly control: false }

/** Delivers committed batches in log order: first to the metadata image, then to the commit listeners. */
export class CommittedBatches {
  readonly loader = new MetadataLoader()
  readonly #log: MetadataLog
  readonly #listeners: CommitListener[] = []
  /**
   * The batches that this node has appended as the leader. They are kept in memory, so that they need not be read back
   * from the log when they are committed.
   */
  #own: DataBatch[] = []
  #nextOffset: Offset = 0
  #lastTimestamp = 0
  #last: CommittedBatch | undefined
  #bytes = 0
  #isStarted = false

  constructor(log: MetadataLog) {
    this.#log = log
  }

  /** All records below this offset have been delivered to the metadata image and the commit listeners. */
  get nextOffset(): Offset {
    return this.#nextOffset
  }

  /** The timestamp of the most recently delivered batch of metadata records, in ms. */
  get lastTimestamp(): number {
    return this.#lastTimestamp
  }

  /** The batch that was delivered last, unless a snapshot was loaded since. */
  get last(): CommittedBatch | undefined {
    return this.#last
  }

  /** The total size of the batches delivered so far. The total never decreases. */
  get bytes(): number {
    return this.#bytes
  }

  onCommit(listener: CommitListener): void {
    this.#listeners.push(listener)
  }

  appended(batch: DataBatch): void {
    this.#own.push(batch)
  }

  /**
   * Drops the in-memory copies of the batches that this node has appended. It is called when the node loses leadership,
   * because the uncommitted batches may then be truncated.
   */
  forgetAppended(): void {
    this.#own = []
  }

  /** Delivers all records below the offset `upTo` to the metadata image and the commit listeners. */
  advance(upTo: Offset): void {
    this.#start()
    while (this.#nextOffset < upTo && (this.#passOwn(upTo) || this.#passStored(upTo)));
  }

  /** Replaces the metadata image with a snapshot, which contains all records below the snapshot's end offset. */
  reload(id: SnapshotId): void {
    this.#isStarted = true
    this.loader.load(this.#log.snapshots.records(id), id.offset - 1, id.epoch)
    this.#last = undefined
    this.#nextOffset = id.offset
    this.#lastTimestamp = this.#log.snapshots.timestampOf(id)
  }

  /**
   * Initializes the metadata image from the latest snapshot, so that the log records before it need not be replayed.
   */
  #start(): void {
    const { latest } = this.#log.snapshots
    if (!this.#isStarted && latest) this.reload(latest)
    this.#isStarted = true
  }

  #passOwn(upTo: Offset): boolean {
    const batch = this.#own[0]
    if (batch?.baseOffset !== this.#nextOffset || batch.lastOffset >= upTo) return false
    this.#own.shift()
    this.#pass(batch)
    return true
  }

  /**
   * Reads committed batches below `upTo` from the log and delivers them. Reading stops at the first batch that this
   * node appended as leader, because such batches are delivered from memory instead. Returns whether any batch was
   * delivered.
   */
  #passStored(upTo: Offset): boolean {
    let hasPassed = false
    const ownFrom = this.#own[0]?.baseOffset
    for (const batch of this.#log.batches(this.#nextOffset)) {
      if (batch.lastOffset >= upTo || batch.baseOffset === ownFrom) break
      this.#pass(batch)
      hasPassed = true
    }
    return hasPassed
  }

  #pass(batch: MetadataBatch): void {
    assert(batch.baseOffset <= this.#nextOffset, () => `the metadata at offset ${this.#nextOffset} was skipped`)
    this.#nextOffset = batch.lastOffset + 1
    this.#last = { epoch: batch.epoch, endOffset: this.#nextOffset, timestamp: batch.timestamp }
    this.#bytes += batch.sizeInBytes
    if (batch.control) return
    this.#lastTimestamp = batch.timestamp
    const { records, lastOffset, epoch } = batch
    this.loader.handle(records, lastOffset, epoch)
    for (const listener of this.#listeners) listener(records, lastOffset, epoch)
  }
}
