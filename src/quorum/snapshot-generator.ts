import type { LogEnvironment } from '../log/shared/environment.ts'
import { imageRecords } from '../metadata/image-records.ts'
import type { SnapshotId } from '../raft/types.ts'
import type { CommittedBatches } from './committed-batches.ts'
import type { QuorumConfig } from './config.ts'
import type { MetadataLog } from './metadata-log.ts'
import { snapshotBatches } from './snapshot.ts'

interface GeneratorOptions {
  readonly environment: LogEnvironment
  readonly log: MetadataLog
  readonly committed: CommittedBatches
  readonly config: Pick<
    QuorumConfig,
    'metadata.log.max.record.bytes.between.snapshots' | 'metadata.log.max.snapshot.interval.ms'
  >
  readonly onFailure: (cause: unknown) => void
}

/**
 * Takes a snapshot of the metadata image once enough bytes have been committed or enough time has passed since the last
 * snapshot. Writes one batch in each turn of the event loop, so that a large image does not block the node. Writing
 * over several turns is safe because the image is immutable.
 */
export class SnapshotGenerator {
  readonly #options: GeneratorOptions
  #bytesBefore = 0
  #lastMs: number
  /** True until the first snapshot, if the log was written without rolls at snapshots, as by Apache Kafka. */
  #isOverdue: boolean
  #hasRolled = false
  #running = false
  #closed = false

  constructor(options: GeneratorOptions) {
    this.#options = options
    this.#isOverdue = options.log.isSnapshotMidSegment
    this.#lastMs = options.environment.clock.monotonicMs()
  }

  /**
   * Resets the byte count and the elapsed time that determine when the next snapshot is due. It is called when this
   * node starts to write a snapshot, and after a snapshot from the leader was installed.
   */
  restart(): void {
    this.#isOverdue = false
    this.#hasRolled = false
    this.#bytesBefore = this.#options.committed.bytes
    this.#lastMs = this.#options.environment.clock.monotonicMs()
  }

  /**
   * Starts to write a snapshot if one is due. Do not call this method while a batch is only partly applied to the
   * metadata image.
   */
  maybeGenerate(): void {
    if (this.#running || this.#closed || !this.#isDue()) return
    const { loader } = this.#options.committed
    if (loader.transactionOpen) return
    const { offset, epoch } = loader.image
    const id = { offset: offset + 1, epoch }
    const { log } = this.#options
    if (id.offset <= (log.latestSnapshot?.offset ?? 0)) return
    // A start skips only whole segments, so the snapshot waits until it covers the one that is closed for it.
    this.#hasRolled ||= log.maybeRoll()
    if (this.#hasRolled && id.offset < log.log.segments.at(-1)!.baseOffset) return
    this.restart()
    this.#generate(id)
  }

  close(): void {
    this.#closed = true
  }

  #isDue(): boolean {
    const { committed, config, environment } = this.#options
    const intervalMs = config['metadata.log.max.snapshot.interval.ms']
    return (
      this.#isOverdue ||
      committed.bytes - this.#bytesBefore >= config['metadata.log.max.record.bytes.between.snapshots'] ||
      (intervalMs > 0 && environment.clock.monotonicMs() - this.#lastMs >= intervalMs)
    )
  }

  /** Writes a snapshot of all delivered batches without yielding. Returns undefined if the image is not complete. */
  generateNow(): SnapshotId | undefined {
    const { log, committed } = this.#options
    const { loader, nextOffset: offset, last } = committed
    if (loader.transactionOpen || loader.image.offset < 0 || offset > log.log.highWatermark) return undefined
    const id = { offset, epoch: last?.epoch ?? loader.image.epoch }
    log.snapshots.put(id, this.#batches(id))
    this.restart()
    return id
  }

  #batches(id: SnapshotId): Generator<Buffer, void, undefined> {
    const { environment, log, committed } = this.#options
    return snapshotBatches({
      records: imageRecords(committed.loader.image),
      voters: log.kraftVersion === 0 ? undefined : log.votersBelow(id.offset),
      lastTimestamp: committed.lastTimestamp,
      nowMs: environment.clock.wallMs(),
      epoch: id.epoch,
    })
  }

  #generate(id: SnapshotId): void {
    const { environment, log, onFailure } = this.#options
    const { timers, logger } = environment
    const batches = this.#batches(id)
    this.#running = true
    const writer = log.snapshots.create(id)
    const step = async () => {
      if (this.#closed) return writer.abandon()
      const { value } = batches.next()
      if (value) {
        writer.write(value)
        next()
      } else {
        this.#running = false
        // Discard this snapshot if it ends before the log's start. That can happen if a newer snapshot from the leader
        // was installed while this one was being written.
        const isTaken = await writer.finish(() => id.offset >= log.startOffset)
        if (isTaken) logger.debug('took a snapshot of the metadata', { ...id })
      }
    }
    const next = () => timers.soon(() => void step().catch(onFailure))
    next()
  }
}
