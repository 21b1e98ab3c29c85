import type { ControlRecord } from '../../protocol/control/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { BatchView, batches } from '../../protocol/records/batch.ts'
import { assert } from '../base/assert.ts'
import type { Offset } from '../base/brand.ts'
import { defaultsOf } from '../base/config.ts'
import { fileIn } from '../base/file-in.ts'
import { shellWord } from '../base/shell-word.ts'
import { WindowedRate } from '../base/windowed-rate.ts'
import { BEFORE_ALL_CHANGES, markChange, takeMark } from '../log/changes.ts'
import { Log } from '../log/log.ts'
import type { LogEnvironment } from '../log/shared/environment.ts'
import { topicConfig } from '../log/topic-config.ts'
import { METADATA_TOPIC } from '../metadata/topic-names.ts'
import { METADATA_TOPIC_ID } from '../raft/partition.ts'
import type { CommittedBatch, EpochEnd, LogRead, LogView, SnapshotId } from '../raft/types.ts'
import { decodeBatches, decodeControls, encodeControls, encodeRecords, isNoOp, type MetadataBatch } from './batches.ts'
import type { QuorumConfig } from './config.ts'
import { WORTH_SKIPPING_BYTES } from './damage/covered-segments.ts'
import { contradiction } from './damage/foreign-snapshot.ts'
import {
  DamagedMetadataError,
  DamageReport,
  isDamage,
  type MetadataDamage,
  mayFollow,
} from './damage/metadata-damage.ts'
import { ProgressStore } from './damage/progress-store.ts'
import { type RepairOptions, repairAtStart } from './damage/start-repair.ts'
import { LostHistoryError } from './quorum-error.ts'
import { SnapshotStore } from './snapshot-store.ts'
import { ensureSupported } from './supported-levels.ts'
import { VoterHistory } from './voter-history.ts'

const MAX_BATCH_BYTES = 8 * 1024 * 1024

/** Returns the directory of the metadata log, below metadata.log.dir. */
export const metadataLogDir = (dir: string): string => fileIn(dir, `${METADATA_TOPIC}-0`)

export const recoverCommandOf = (dir: string, storageArguments = `--data-dir ${shellWord(dir)}`): string =>
  `odradek storage recover ${storageArguments}`

interface MetadataLogOptions extends Omit<RepairOptions, 'recoverCommand'> {
  /** The arguments with which `odradek storage` finds the node. */
  readonly storageArguments?: string | undefined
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
  readonly progress: ProgressStore
  readonly damage: DamageReport
  readonly recoverCommand: string
  /** Records written as the leader and as a follower, in the two windows of 30 s that Apache Kafka's metrics have. */
  readonly rates = { appended: new WindowedRate(30_000, 2), fetched: new WindowedRate(30_000, 2) }
  /** The end of the last batch that has more than a no-op record. */
  #activeEnd: Offset
  /** When the last truncation began, which is before its cut. */
  #truncationBegan = BEFORE_ALL_CHANGES
  /** The calls of `startAt` that wait for the end of a truncation. */
  readonly #deferred: (() => void)[] = []
  readonly #voters = new VoterHistory()
  readonly #environment: LogEnvironment

  /**
   * Opens the metadata log and its snapshots, after it has verified them and set aside what is damaged.
   *
   * @throws QuorumError if records are lost that no other node can have
   * @throws DecodeError if a record cannot be decoded
   * @throws ProtocolError CORRUPT_MESSAGE if a batch is damaged
   * @throws DiskError if a disk operation fails
   */
  constructor(options: MetadataLogOptions) {
    const { environment, dir, config } = options
    this.#environment = environment
    this.progress = new ProgressStore(environment, metadataLogDir(dir))
    environment.setAside.lacksMetadata = () => this.progress.abstention !== undefined
    this.damage = new DamageReport(environment.logger)
    this.recoverCommand = recoverCommandOf(dir, options.storageArguments)
    const recoveryPoint = repairAtStart(metadataLogDir(dir), { ...options, recoverCommand: this.recoverCommand }, this)
    this.log = openLog(environment, metadataLogDir(dir), config, recoveryPoint)
    this.#activeEnd = this.endOffset
    try {
      this.snapshots = new SnapshotStore(environment, this.log.dir)
      this.#reconcile()
      this.#loadVoters()
    } catch (error) {
      this.log.abandon()
      throw error
    }
  }

  /** Lets a log that has no records after the latest snapshot begin at the end of that snapshot. */
  #reconcile(): void {
    const offset = this.snapshots.latest?.offset ?? 0
    if (offset > this.endOffset) this.log.truncateFullyAndStartAt(offset)
    assert(
      this.startOffset <= offset && this.log.repair.holeOffset === undefined,
      `${this.dir} has a gap after its repair`,
    )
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
    return this.#endAt(this.endOffset).epoch
  }

  /** Returns how the log would end if it were truncated to `endOffset`. */
  #endAt(endOffset: Offset): EpochEnd {
    const epoch = endOffset > this.startOffset ? this.log.epochOf(endOffset - 1) : -1
    return { epoch: epoch >= 0 ? epoch : (this.snapshots.latest?.epoch ?? 0), endOffset }
  }

  get lastCommitted(): CommittedBatch | undefined {
    return this.progress.current.committed
  }

  lacks({ epoch, endOffset, timestamp }: CommittedBatch): boolean {
    if (endOffset <= this.startOffset) return false
    if (endOffset > this.endOffset || this.#endAt(endOffset).epoch !== epoch) return true
    try {
      const [bytes] = this.#verified(this.log.batches(endOffset - 1), endOffset - 1, endOffset)
      const [batch] = batches(bytes!)
      return batch!.nextOffset !== endOffset || batch!.maxTimestamp !== timestamp
    } catch (error) {
      if (!(error instanceof DamagedMetadataError)) throw error
      return false
    }
  }

  get committedEnd(): EpochEnd | undefined {
    const { lastCommitted: last, latestSnapshot: snapshot } = this
    const isInLog = last !== undefined && last.endOffset > (snapshot?.offset ?? 0) && last.endOffset <= this.endOffset
    if (isInLog && this.#endAt(last.endOffset).epoch === last.epoch) return last
    return snapshot && { epoch: snapshot.epoch, endOffset: snapshot.offset }
  }

  /** Syncs the log, and notes how far, so that a later start can tell lost records from a torn write. */
  async flush(): Promise<void> {
    await this.log.flush()
    this.#noteSynced()
  }

  async close(): Promise<void> {
    await this.log.close()
    if (this.log.failure !== undefined) return
    this.#noteSynced()
    await this.progress.sync()
  }

  #noteSynced(): void {
    const noted = this.progress.current.synced.endOffset
    if (this.syncedOffset > noted && this.syncedOffset >= this.startOffset)
      this.progress.note({ synced: this.#endAt(this.syncedOffset) }, { isIdle: noted >= this.#activeEnd })
  }

  noteCommitted(committed: CommittedBatch): void {
    const noted = this.lastCommitted?.endOffset ?? 0
    if (committed.endOffset > noted) this.progress.note({ committed }, { isIdle: noted >= this.#activeEnd })
  }

  /** Announces that the records from `offset` on are removed on purpose. */
  #disown(offset: Offset): void {
    if (offset < this.progress.current.synced.endOffset) this.progress.save({ synced: this.#endAt(offset) })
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
    this.rates.appended.record(records.length, this.#environment.clock.monotonicMs())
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
   *
   * @throws ProtocolError CORRUPT_MESSAGE if a batch is damaged, or does not continue the log
   */
  appendFromLeader(records: Buffer, leaderEpoch: number): void {
    ensureSupported(records)
    const from = this.endOffset
    let end = this.#endAt(from)
    for (const batch of batches(records)) {
      const { baseOffset, nextOffset, partitionLeaderEpoch: epoch } = batch
      if (baseOffset !== end.endOffset || !mayFollow(end.epoch, epoch, batch.isControl)) {
        const reason = `offset ${baseOffset} of epoch ${epoch} cannot follow offset ${end.endOffset - 1} of epoch ${end.epoch}`
        throw new ProtocolError(ErrorCode.CORRUPT_MESSAGE, reason)
      }
      end = { epoch, endOffset: nextOffset }
      if (!isNoOp(batch)) this.#activeEnd = nextOffset
    }
    this.log.appendAsFollower(records, { leaderEpoch })
    this.log.write()
    this.rates.fetched.record(this.endOffset - from, this.#environment.clock.monotonicMs())
    for (const batch of decodeControls(records)) {
      if (batch.baseOffset >= from && batch.lastOffset < this.endOffset)
        this.#voters.add(batch.records, batch.lastOffset)
    }
  }

  /** No append, flush or read may begin until this has ended. */
  async truncateTo(offset: Offset): Promise<void> {
    assert(offset >= (this.committedEnd?.endOffset ?? 0), `a truncation to ${offset} would remove committed metadata`)
    this.#truncationBegan = markChange()
    if (offset < this.progress.current.synced.endOffset) {
      this.progress.note({ synced: this.#endAt(offset) })
      await this.progress.sync()
    }
    const afterCut = () => this.#voters.truncateTo(this.endOffset)
    // Damage that a read finds meanwhile makes a truncation give up.
    for (let isDone = false; !isDone;)
      isDone = await this.log.truncate({ kind: 'cut', to: offset }, { keepAs: 'unconfirmed', afterCut })
    for (const start of this.#deferred.splice(0)) if (!this.log.isClosed) start()
  }

  /**
   * Puts a downloaded snapshot in place, and restarts the log at its end offset. Older snapshots are removed.
   *
   * @throws ProtocolError CORRUPT_MESSAGE if the snapshot is damaged
   * @throws LostHistoryError if the snapshot cannot stem from this node's committed records
   */
  install(id: SnapshotId): void {
    this.snapshots.take({ step: 'install', id }, (records) => {
      const evidence = contradiction(this, records)
      if (evidence !== undefined) throw new LostHistoryError(this, evidence)
      this.#disown(this.committedEnd?.endOffset ?? 0)
    })
    this.log.truncateFullyAndStartAt(id.offset, 'outdated')
    this.#activeEnd = id.offset
    this.#voters.restart(this.snapshots.controls(id), id.offset)
    this.snapshots.removeBelow(id.offset)
  }

  /**
   * Reads the records for a Fetch response. Returns an empty list if the log was truncated during the read, because the
   * records that were read could then come from another leader.
   *
   * @throws DamagedMetadataError
   */
  async read({ offset, maxBytes }: LogRead): Promise<Buffer[]> {
    const mark = takeMark()
    const isOutdated = () => this.#truncationBegan > mark || this.log.wasCutSince(mark) || offset < this.startOffset
    try {
      const { records } = await this.log.read({ offset, maxBytes, upTo: this.endOffset, minOneBatch: true })
      return isOutdated() ? [] : [...this.#verified(records, offset, offset + 1)]
    } catch (error) {
      if (isOutdated()) return []
      throw this.#asDamage(error, offset)
    }
  }

  /**
   * Returns the decoded batches from the one at `offset` on. Reads the disk synchronously.
   *
   * @throws DamagedMetadataError
   */
  *batches(offset: Offset): Generator<MetadataBatch, void, undefined> {
    for (const bytes of this.#verified(this.log.batches(offset), offset, this.endOffset)) yield* decodeBatches(bytes)
  }

  /** Passes on bytes of the log that have the offsets from `offset` up to at least `upTo`. */
  *#verified(parts: Iterable<Buffer>, offset: Offset, upTo: Offset): Generator<Buffer, void, undefined> {
    let next = offset
    try {
      for (const bytes of parts) {
        // The checksum covers neither the offset nor the epoch of a batch.
        for (const batch of batches(bytes)) {
          const isNext =
            next === offset ? batch.baseOffset <= next && next < batch.nextOffset : batch.baseOffset === next
          if (!isNext || batch.partitionLeaderEpoch !== this.log.epochOf(next) || !batch.verifyCrc())
            throw new ProtocolError(ErrorCode.CORRUPT_MESSAGE, 'a batch has a wrong offset, epoch or checksum')
          next = batch.nextOffset
        }
        yield bytes
      }
      if (next < upTo) throw new ProtocolError(ErrorCode.CORRUPT_MESSAGE, 'a batch is missing')
    } catch (error) {
      throw this.#asDamage(error, next)
    }
  }

  #asDamage(error: unknown, start: Offset): unknown {
    if (!isDamage(error)) return error
    const file = this.log.segments.findLast(({ baseOffset }) => baseOffset <= start)?.path ?? this.dir
    return new DamagedMetadataError({ file, reason: error.message, start })
  }

  /**
   * Advances the log start offset to `offset`, which is the end of a snapshot. Deletes older snapshots, and the
   * segments that lie entirely before that offset. With `rolls`, the active segment can be one of them.
   */
  startAt(offset: Offset, { rolls } = { rolls: false }): void {
    assert(offset <= (this.latestSnapshot?.offset ?? 0), `no snapshot has the metadata below offset ${offset}`)
    if (this.log.isTruncating) {
      this.#deferred.push(() => this.startAt(offset, { rolls }))
      return
    }
    if (rolls && this.log.segments.at(-1)!.sizeBytes > 0) this.log.roll()
    this.log.advanceLogStart(offset)
    this.snapshots.removeBelow(offset)
    const below = this.log.segments.filter((_, index, all) => (all[index + 1]?.baseOffset ?? offset + 1) <= offset)
    this.log.removeOldest(below.length)
  }

  /** Closes the active segment if it is worth skipping at a start, once a snapshot covers it. Returns whether it did. */
  maybeRoll(): boolean {
    if (this.log.isTruncating || this.log.segments.at(-1)!.sizeBytes < WORTH_SKIPPING_BYTES) return false
    this.log.roll()
    return true
  }

  /** Whether the latest snapshot ends far into a segment, so that each start reads much that it does not need. */
  get isSnapshotMidSegment(): boolean {
    const offset = this.latestSnapshot?.offset ?? 0
    const segment = this.log.segments.findLast(({ baseOffset }) => baseOffset <= offset)
    return (segment?.offsetIndex.lookup(offset).position ?? 0) >= WORTH_SKIPPING_BYTES
  }

  /** Returns the latest snapshot if it is intact, and has all records of the damaged segment. */
  snapshotCovering({ file }: MetadataDamage): SnapshotId | undefined {
    const { latestSnapshot: id, log } = this
    const next = log.segments.find((_, at) => log.segments[at - 1]?.path === file)
    return id && next && next.baseOffset <= id.offset && this.snapshots.damageOf(id) === undefined ? id : undefined
  }

  get #wallMs(): number {
    return this.#environment.clock.wallMs()
  }

  #append(batch: Buffer, leaderEpoch: number): Offset {
    assert(batch.length <= MAX_BATCH_BYTES, `a metadata batch of ${batch.length} bytes is too large`)
    const { lastOffset } = this.log.appendAsLeader(batch, { leaderEpoch, origin: 'raft', nowMs: this.#wallMs })
    this.log.write()
    if (!isNoOp(new BatchView(batch, 0, batch.length))) this.#activeEnd = lastOffset + 1
    return lastOffset
  }

  #noteControls(bytes: Buffer): void {
    for (const batch of decodeControls(bytes)) this.#voters.add(batch.records, batch.lastOffset)
  }
}

function openLog(
  environment: LogEnvironment,
  dir: string,
  config: MetadataLogOptions['config'],
  recoveryPoint: Offset,
): Log {
  return Log.open({
    environment,
    dir,
    topic: METADATA_TOPIC,
    partition: 0,
    topicId: METADATA_TOPIC_ID,
    isMetadataLog: true,
    recoveryPoint,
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
