import type { ControlRecord } from '../../protocol/control/index.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { assert } from '../base/assert.ts'
import type { Offset } from '../base/brand.ts'
import { defaultsOf } from '../base/config.ts'
import { fileIn } from '../base/file-in.ts'
import type { LogEnvironment } from '../log/environment.ts'
import { Log } from '../log/log.ts'
import { topicConfig } from '../log/topic-config.ts'
import { METADATA_TOPIC } from '../metadata/topic-names.ts'
import type { EpochEnd, LogRead, LogView, SnapshotId } from '../raft/types.ts'
import { decodeBatches, decodeControls, encodeControls, encodeRecords, type MetadataBatch } from './batches.ts'
import type { QuorumConfig } from './config.ts'
import { SnapshotStore } from './snapshot-store.ts'
import { ensureSupported } from './supported-levels.ts'
import { VoterHistory } from './voter-history.ts'

/** Topic id of the metadata log in every cluster (KIP-516). */
const METADATA_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'

const MAX_BATCH_BYTES = 8 * 1024 * 1024

/** Returns the directory of the metadata log, below metadata.log.dir. */
export const metadataLogDir = (dir: string): string => fileIn(dir, `${METADATA_TOPIC}-0`)

/** Thrown if the metadata log starts after offset 0 and no snapshot contains the earlier records. */
export class MissingSnapshotError extends Error {
  override name = 'MissingSnapshotError'
}

interface MetadataLogOptions {
  readonly environment: LogEnvironment
  /** The value of the setting `metadata.log.dir`. The metadata log is stored in a subdirectory of this directory. */
  readonly dir: string
  readonly config: Pick<QuorumConfig, 'metadata.log.segment.bytes' | 'metadata.log.segment.ms'>
}

/**
 * The metadata log and its snapshots. The Raft state machine only reads the log; `RaftDriver` and other classes in this
 * directory change it. Records before the log's start offset are always covered by a snapshot. Appended batches are
 * written to the file at once, but only the records below `syncedOffset` are known to be on disk.
 */
export class MetadataLog implements LogView {
  readonly log: Log
  readonly snapshots: SnapshotStore
  #truncations = 0
  readonly #voters = new VoterHistory()
  readonly #environment: LogEnvironment

  /**
   * Opens the metadata log and its snapshots, and checks the latest snapshot for damage.
   *
   * @throws MissingSnapshotError if no snapshot covers the records before the log's start
   * @throws QuorumError if the latest snapshot is damaged
   * @throws DecodeError if a record cannot be decoded
   * @throws ProtocolError CORRUPT_MESSAGE if a batch is damaged
   * @throws DiskError if a disk operation fails
   */
  constructor({ environment, dir, config }: MetadataLogOptions) {
    this.#environment = environment
    this.log = openLog(environment, metadataLogDir(dir), config)
    try {
      this.snapshots = new SnapshotStore(environment, this.log.dir)
      const { latest } = this.snapshots
      if (latest) this.snapshots.ensureWhole(latest)
      this.#reconcile()
      this.#loadVoters()
    } catch (error) {
      this.log.abandon()
      throw error
    }
  }

  /**
   * Repairs two kinds of crash damage at startup:
   * - A gap in the offsets, left by a power failure. The log is truncated at the gap. That is safe, because the later
   *   records were never synced and so never counted towards a commit.
   * - A log that ends before the latest snapshot, because installing the snapshot was interrupted. The log is emptied
   *   and restarts at the snapshot's end.
   */
  #reconcile(): void {
    const { latest } = this.snapshots
    const hole = this.log.holes.find(({ to }) => to > (latest?.offset ?? 0))
    if (hole !== undefined) this.log.truncateTo(hole.from)
    if (latest && (latest.offset > this.log.logEndOffset || latest.epoch > this.log.latestEpoch)) {
      this.log.truncateFullyAndStartAt(latest.offset)
    } else if (latest && this.log.holeOffset !== undefined) {
      // Some records are missing from the log, but the latest snapshot covers them. Move the start of the log to the
      // end of that snapshot.
      this.startAt(latest.offset)
    }
    if (this.startOffset > (latest?.offset ?? 0)) {
      throw new MissingSnapshotError(
        `starts at offset ${this.startOffset}, and the snapshot of the records below is missing`,
      )
    }
    this.snapshots.removeBelow(this.startOffset)
  }

  #loadVoters(): void {
    const newest = this.snapshots.ids.at(-1)
    if (newest) this.#voters.restart(this.snapshots.controls(newest), newest.offset)
    for (const bytes of this.log.batches(newest?.offset ?? 0)) this.#noteControls(bytes)
  }

  /**
   * Loads the initial voters from the snapshot that is written when the log directory is formatted. Call this method
   * after formatting the directory.
   */
  formatted(): void {
    this.snapshots.refresh()
    this.#loadVoters()
  }

  get dir(): string {
    return this.log.dir
  }

  get startOffset(): Offset {
    return this.log.logStartOffset
  }

  get endOffset(): Offset {
    return this.log.logEndOffset
  }

  get syncedOffset(): Offset {
    return this.log.recoveryPoint
  }

  get lastEpoch(): number {
    const epoch = this.endOffset > this.startOffset ? this.log.epochOf(this.endOffset - 1) : -1
    return epoch >= 0 ? epoch : (this.snapshots.latest?.epoch ?? 0)
  }

  endOfEpoch(epoch: number): EpochEnd {
    const { entries } = this.log.epochs
    const found = entries.findLastIndex((entry) => entry.epoch <= epoch)
    const entry = entries[found]
    if (entry) return { epoch: entry.epoch, endOffset: entries[found + 1]?.startOffset ?? this.endOffset }
    const oldest = this.snapshots.oldest
    return oldest ? { epoch: oldest.epoch, endOffset: oldest.offset } : { epoch: 0, endOffset: 0 }
  }

  get latestSnapshot(): SnapshotId | undefined {
    return this.snapshots.latest
  }

  get oldestSnapshot(): SnapshotId | undefined {
    return this.snapshots.oldest
  }

  snapshotSize(id: SnapshotId): number | undefined {
    return id.offset === 0 ? undefined : this.snapshots.sizeOf(id)
  }

  get voterSet(): LogView['voterSet'] {
    return this.#voters.latest
  }

  get previousVoters(): LogView['previousVoters'] {
    return this.#voters.previous
  }

  get kraftVersion(): 0 | 1 {
    return this.#voters.kraftVersion
  }

  /** Returns the voter set that belongs in a snapshot which ends at `endOffset`. */
  votersBelow(endOffset: Offset) {
    return this.#voters.below(endOffset)
  }

  beginEpoch(epoch: number): void {
    this.log.assignEpoch(epoch, this.endOffset)
  }

  /** Appends the records as one atomic batch. */
  appendRecords(records: readonly MetadataRecord[], epoch: number): MetadataBatch & { readonly control: false } {
    const timestamp = this.#wallMs
    const batch = encodeRecords(records, { leaderEpoch: epoch, timestamp })
    const sizeInBytes = batch.length
    const lastOffset = this.#append(batch, epoch)
    const baseOffset = lastOffset - records.length + 1
    return { control: false, records, baseOffset, lastOffset, epoch, timestamp, sizeInBytes }
  }

  appendControls(records: readonly ControlRecord[], leaderEpoch: number): void {
    const batch = encodeControls(records, { leaderEpoch, timestamp: this.#wallMs })
    this.#voters.add(records, this.#append(batch, leaderEpoch))
  }

  /**
   * Appends batches that were fetched from the leader, without changing them. Batches with an epoch above `leaderEpoch`
   * are skipped, and so are incomplete batches.
   */
  appendFromLeader(records: Buffer, leaderEpoch: number): void {
    ensureSupported(records)
    const from = this.endOffset
    this.log.appendAsFollower(records, { leaderEpoch })
    this.log.write()
    for (const batch of decodeControls(records)) {
      if (batch.baseOffset >= from && batch.lastOffset < this.endOffset)
        this.#voters.add(batch.records, batch.lastOffset)
    }
  }

  truncateTo(offset: Offset): void {
    this.#truncations++
    this.log.truncateTo(offset)
    this.#voters.truncateTo(offset)
  }

  /** Empties the log and restarts it at the end offset of a downloaded snapshot. Older snapshots are removed. */
  resetTo(id: SnapshotId): void {
    this.#truncations++
    this.log.truncateFullyAndStartAt(id.offset)
    this.#voters.restart(this.snapshots.controls(id), id.offset)
    this.snapshots.removeBelow(id.offset)
  }

  /**
   * Reads the records for a Fetch response. Returns an empty list if the log was truncated during the read, because the
   * records that were read could then come from another leader.
   */
  async read({ offset, maxBytes }: LogRead): Promise<Buffer[]> {
    const truncations = this.#truncations
    const { records } = await this.log.read({ offset, maxBytes, upTo: this.endOffset, minOneBatch: true })
    return truncations === this.#truncations ? records : []
  }

  /** Returns the decoded batches from the one at `offset` on. Reads the disk synchronously. */
  *batches(offset: Offset): Generator<MetadataBatch, void, undefined> {
    for (const bytes of this.log.batches(offset)) yield* decodeBatches(bytes)
  }

  /**
   * Advances the log start offset to `offset`, which is the end of a snapshot. Deletes older snapshots, and the
   * segments that lie entirely before that offset.
   */
  startAt(offset: Offset): void {
    this.log.advanceLogStart(offset)
    this.snapshots.removeBelow(offset)
    const below = this.log.segments.filter((_, index, all) => (all[index + 1]?.baseOffset ?? offset + 1) <= offset)
    this.log.removeOldest(below.length)
  }

  get #wallMs(): number {
    return this.#environment.clock.wallMs()
  }

  #append(batch: Buffer, leaderEpoch: number): Offset {
    assert(batch.length <= MAX_BATCH_BYTES, `a metadata batch of ${batch.length} bytes is too large`)
    const { lastOffset } = this.log.appendAsLeader(batch, { leaderEpoch, origin: 'raft', nowMs: this.#wallMs })
    this.log.write()
    return lastOffset
  }

  #noteControls(bytes: Buffer): void {
    for (const batch of decodeControls(bytes)) this.#voters.add(batch.records, batch.lastOffset)
  }
}

function openLog(environment: LogEnvironment, dir: string, config: MetadataLogOptions['config']): Log {
  return Log.open({
    environment,
    dir,
    topic: METADATA_TOPIC,
    partition: 0,
    topicId: METADATA_TOPIC_ID,
    config: {
      ...defaultsOf(topicConfig),
      'segment.bytes': config['metadata.log.segment.bytes'],
      'segment.ms': config['metadata.log.segment.ms'],
      'max.message.bytes': MAX_BATCH_BYTES,
      'retention.ms': -1,
      'retention.bytes': -1,
    },
  })
}
