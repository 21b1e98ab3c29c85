import type { Offsets } from '../../protocol/offsets.ts'
import { SEGMENT_STATE } from '../../protocol/tiered/index.ts'
import { assert } from '../base/assert.ts'
import type { ByteRate } from '../base/scheduling/byte-rate.ts'
import type { TaskQueue } from '../base/scheduling/task-queue.ts'
import type { Log } from '../log/log.ts'
import type { Segment } from '../log/segment/segment.ts'
import { REMOTE_METADATA_TOPIC } from '../metadata/topic-names.ts'
import type { Partition } from '../replica/partition.ts'
import type { TieringContext } from './context.ts'
import { isFailure } from './failures.ts'
import { restoreFirstSnapshot } from './first-snapshot.ts'
import { inQueue, Job } from './job.ts'
import { Copier } from './lead/copier.ts'
import { deleteLateObjects, deleteSegments, deleteSetAside } from './lead/deletion.ts'
import { obsoleteSegments, retainedStart } from './lead/expiry.ts'
import { abortLostTransactions, doubtOf, resume, storedBeyond } from './lead/resume.ts'
import { StoreCheck } from './lead/store-check.ts'
import type { Catalog } from './metadata/catalog.ts'
import { belongsTo, gapsIn, uploadedEnd } from './metadata/lineage.ts'
import { Offload } from './offload.ts'
import { writeLogStart } from './owner/log-starts.ts'
import { isRehearsal } from './owner/notes.ts'
import { followOwner } from './restore/follow-owner.ts'

/** The store is searched for the late objects of former leaders in one of this many rounds. */
export const SWEEP_ROUNDS = 20

/** How long a new leader refuses requests while it cannot learn whether the store has more records than its log. */
const HOLD_MS = { usual: 5000, afterLoss: 60_000 }
const HOLD_RETRY_MS = 50

export interface Limits {
  readonly uploads: TaskQueue
  readonly offloads: TaskQueue
  readonly deletions: TaskQueue
  readonly uploadRate: ByteRate
}

/** A tiered partition as its leader sees it. */
export interface TieredStatus {
  readonly topic: string
  readonly partition: number
  readonly remoteBytes: number
  readonly remoteSegments: number
  readonly localBytes: number
  /** The segments that are due for an upload. */
  readonly lagBytes: number
  readonly lagSegments: number
  /** The time at which this leader first saw that the oldest of them is due. */
  readonly waitingSinceMs: number | undefined
  readonly deleteLagBytes: number
  readonly deleteLagSegments: number
  readonly lastError: string | undefined
  readonly unstoredMs: number
  readonly beyond: Offsets | undefined
}

const sizeOf = (all: readonly { readonly sizeBytes: number }[]): number =>
  all.reduce((sum, one) => sum + one.sizeBytes, 0)

/** A producer may send no timestamp, or one in the future. */
function firstTimeOf(segment: Segment): number {
  try {
    const timestamp = segment.firstTimestamp()
    return timestamp < 0 ? segment.modifiedMs : Math.min(timestamp, segment.modifiedMs)
  } catch (error) {
    if (!isFailure(error)) throw error
    return segment.modifiedMs
  }
}

/** The work for one replica of a tiered topic. A follower only applies local retention. */
export class TieredReplica {
  readonly storeCheck: StoreCheck
  readonly #context: TieringContext
  readonly #partition: Partition
  readonly #limits: Limits
  readonly #copier: Copier
  readonly #offloader: Offload
  /** Separate jobs, so that retention goes on while the store hangs. */
  readonly #jobs: Readonly<Record<'expire' | 'check' | 'copy' | 'offload' | 'delete' | 'follow' | 'snapshot', Job>>
  readonly #dueSinceMs = new WeakMap<object, number>()
  #rounds = 0
  #notedStart = 0
  #noting: Promise<unknown> = Promise.resolve()
  #unlisted: string | undefined

  constructor(context: TieringContext, partition: Partition, limits: Limits) {
    const job = (warning: string) => new Job(context, warning, { topic: partition.topic, partition: partition.index })
    this.#context = context
    this.#partition = partition
    this.#limits = limits
    this.#copier = new Copier(context, partition)
    this.#offloader = new Offload(context, partition)
    this.storeCheck = new StoreCheck(context)
    this.#jobs = {
      check: job('cannot compare a log with tiered storage'),
      expire: job('cannot learn which segments are in tiered storage'),
      copy: job('cannot upload a segment; it stays on the local disk'),
      offload: job('cannot read an uploaded segment, so it stays on the local disk; all brokers need the same store'),
      follow: job('cannot learn which records the owner of tiered storage has deleted'),
      snapshot: job(
        'cannot restore a lost producer snapshot from tiered storage; read_committed consumers and uploads wait',
      ),
      delete: job('cannot delete segments from tiered storage'),
    }
  }

  /** @param joins whether to wait for work that is under way. Periodic rounds would pile up behind a slow store. */
  async runRound(joins = true): Promise<void> {
    const jobs = this.#jobs
    const isDue = (job: Job) => joins || !job.isRunning
    if (!isDue(jobs.expire)) return
    await jobs.expire.run(() => this.#expire())
    if (jobs.expire.problem !== undefined) return
    const { log } = this.#partition
    if (log.isClosed || !log.tiering.lacksFirstSnapshot) jobs.snapshot.succeeded()
    else if (isDue(jobs.snapshot)) await jobs.snapshot.run(() => restoreFirstSnapshot(this.#context, log))
    if (isRehearsal(this.#context.cluster.image())) return this.#rehearse()
    const offloading = () => (isDue(jobs.offload) ? jobs.offload.run(() => this.#offload()) : undefined)
    if (!this.#partition.isLeader) return offloading()
    if (this.#partition.awaitsStore) return
    await Promise.all([
      offloading(),
      isDue(jobs.copy) && jobs.copy.run(() => this.#copy()).then(offloading),
      isDue(jobs.delete) && jobs.delete.run(() => inQueue(this.#limits.deletions, () => this.#delete())),
    ])
  }

  async #rehearse(): Promise<void> {
    abortLostTransactions(this.#context, this.#partition)
    await this.followOwner()
  }

  /** In a rehearsal, moves the log start past the records that the owner of the store has deleted. */
  followOwner(): Promise<void> {
    return this.#jobs.follow.run(() => followOwner(this.#context, this.#partition))
  }

  /** Lets a new leader serve once its log is known to reach the end of the store's, or that cannot be learned in time. */
  async admit(): Promise<void> {
    const { metadata, scheduler, clock } = this.#context
    const partition = this.#partition
    const { log, leaderEpoch } = partition
    const isEmpty = log.logStartOffset === log.logEndOffset
    const hasLost = isEmpty || partition.mayExceedLeader
    const isHeld = () => partition.awaitsStore && partition.leaderEpoch === leaderEpoch && !scheduler.isStopped
    const startedMs = clock.monotonicMs()
    let [isListed, isDone] = [false, false]
    const compare = async () => {
      await metadata.current(log)
      isListed = true
      const asksStore = hasLost && metadata.id !== undefined
      // The metadata may have been on the lost disk too.
      if (asksStore && storedBeyond(metadata.known(log), partition) === undefined) await this.storeCheck.run(partition)
      await resume(this.#context, partition, asksStore && isEmpty)
      isDone = true
    }
    const mayWait = () =>
      storedBeyond(metadata.known(log), partition) !== undefined ||
      clock.monotonicMs() - startedMs < (hasLost && !isListed ? HOLD_MS.afterLoss : HOLD_MS.usual)
    for (let pauseMs = HOLD_RETRY_MS; isHeld() && mayWait(); pauseMs = Math.min(2 * pauseMs, 1000)) {
      await scheduler.atMost(HOLD_MS.usual, this.#jobs.check.run(compare))
      if (isDone) break
      await scheduler.pause(pauseMs)
    }
    if (!isHeld()) return
    partition.awaitsStore = false
    abortLostTransactions(this.#context, partition)
  }

  /** Lists what the metadata has lost, and uploads again what the store has lost. */
  async mend(): Promise<void> {
    // A round that is under way may have passed these steps.
    await this.runRound()
    this.storeCheck.reset()
    await this.runRound()
  }

  /** Notes the log start offset in the store. One note at a time, so that an earlier start never lands last. */
  noteStart(): Promise<void> {
    const noting = this.#noting.then(() => this.#writeStart())
    this.#noting = Promise.allSettled([noting])
    return noting
  }

  async #writeStart(): Promise<void> {
    const { store, ownership } = this.#context
    const { log } = this.#partition
    const { logStartOffset } = log
    if (logStartOffset <= this.#notedStart) return
    await ownership.ensure()
    await writeLogStart(store.objects, log, logStartOffset)
    this.#notedStart = Math.max(this.#notedStart, logStartOffset)
  }

  async #expire(): Promise<void> {
    const { metadata, environment, replicas } = this.#context
    const partition = this.#partition
    const catalog = await metadata.current(partition.log).finally(() => this.#noteDue())
    const { log } = partition
    if (!partition.isLeader || log.isClosed || partition.awaitsStore) return
    if (log.advanceLogStart(retainedStart(catalog, log, environment.clock))) replicas.changed(partition)
    this.#checkListed(catalog, log)
  }

  async #offload(): Promise<void> {
    while (await inQueue(this.#limits.offloads, () => this.#offloader.run())) this.#jobs.offload.succeeded()
  }

  get cannotOffload(): boolean {
    return (this.#jobs.expire.problem ?? this.#jobs.snapshot.problem ?? this.#jobs.offload.problem) !== undefined
  }

  /** Uploads go on without the earlier metadata, so nothing else would notice its loss before a reader comes. */
  #checkListed(catalog: Catalog, { topic, partition, epochs, logStartOffset, localLogStartOffset }: Log): void {
    const wasListed = this.#unlisted === undefined
    const [gap] = gapsIn(catalog, epochs.entries, logStartOffset, localLogStartOffset)
    this.#unlisted =
      gap &&
      `${REMOTE_METADATA_TOPIC} lists no segment for the offsets ${gap.start} to ${gap.end - 1}, which cannot be read`
    if (gap !== undefined && (wasListed || this.#rounds % SWEEP_ROUNDS === 0)) this.storeCheck.reset()
    if (gap !== undefined && wasListed) this.#context.logger.error(this.#unlisted!, { topic, partition })
  }

  #noteDue(): void {
    const nowMs = this.#context.environment.clock.wallMs()
    for (const { segment } of this.#copier.due())
      if (!this.#dueSinceMs.has(segment)) this.#dueSinceMs.set(segment, nowMs)
  }

  async #copy(): Promise<void> {
    const { log, replicas } = this.#partition
    if (!log.isTiered) return
    await this.#context.metadata.prepareFor(log, replicas.length)
    await this.#compare()
    // Each segment queues anew, so that the backlog of one partition does not hold up the others.
    while (this.#copier.due().length > 0) {
      await this.noteStart()
      if (await inQueue(this.#limits.uploads, () => this.#copyNext())) this.#jobs.copy.succeeded()
      else await this.#compare()
    }
  }

  async #compare(): Promise<void> {
    const partition = this.#partition
    await inQueue(this.#limits.uploads, () => this.storeCheck.run(partition))
    try {
      await resume(this.#context, partition, false)
    } finally {
      // A leader that has stopped waiting would give out stored offsets again while the operator decides.
      if (doubtOf(this.#context, partition)) partition.awaitsStore ||= partition.log.tiering.compareEnd()
    }
    abortLostTransactions(this.#context, partition)
  }

  /** Returns false if the store must first be compared again, as after a take-over. */
  async #copyNext(): Promise<boolean> {
    await this.#context.ownership.ensure()
    if (!this.storeCheck.allowsUploads) return false
    await this.#copier.copyNext(this.#limits.uploadRate)
    return true
  }

  async #delete(): Promise<void> {
    const context = this.#context
    const { log } = this.#partition
    const catalog = context.metadata.known(log)
    if (log.isTiered) {
      const obsolete = obsoleteSegments(catalog, this.#partition, context.environment.clock)
      assert(
        !obsolete.some(
          (one) =>
            one.endOffset >= log.logStartOffset &&
            catalog.stateOf(one) === SEGMENT_STATE.COPY_FINISHED &&
            belongsTo(one, log),
        ),
        'a segment with retained records of the log is never deleted',
      )
      await log.logStartSaved
      if (context.metadata.id !== undefined) await this.noteStart()
      // Nothing would lead to them once the last listed segment has expired.
      const isLast =
        obsolete.length > 0 && catalog.entries().every(({ segment }) => segment.endOffset < log.logStartOffset)
      if (isLast) await deleteSetAside(context, log)
      await deleteSegments(context, obsolete, () => this.#partition.isLeader)
    } else if (log.logStartOffset === log.localLogStartOffset) await this.#deleteAll()
    if (this.#rounds++ % SWEEP_ROUNDS === 0) await deleteLateObjects(context, catalog)
  }

  /** Tiering is off (KIP-950), unless this broker has missed that it is on again and sees a newer leader's segments. */
  async #deleteAll(): Promise<void> {
    const { metadata, cluster } = this.#context
    const { log, topic, topicId } = this.#partition
    this.#notedStart = 0
    const segments = metadata
      .known(log)
      .entries()
      .map(({ segment }) => segment)
    if (segments.length === 0) return
    const image = await cluster.currentImage()
    if (!image.topics.byId.has(topicId) || cluster.topicConfig(image, topic)['remote.storage.enable']) return
    await deleteSetAside(this.#context, log)
    await deleteSegments(this.#context, segments, () => !this.#partition.log.isTiered)
  }

  status(): TieredStatus {
    const { log, topic, index } = this.#partition
    const catalog = this.#context.metadata.known(log)
    const due = this.#copier.due().map(({ segment }) => segment)
    const obsolete = catalog
      .entries()
      .flatMap(({ segment, state }) =>
        state === SEGMENT_STATE.DELETE_STARTED || segment.endOffset < log.logStartOffset ? segment : [],
      )
    const storedEnd = uploadedEnd(catalog, log)
    const unstored =
      storedEnd < log.logEndOffset ? log.segments.findLast((one) => one.baseOffset <= storedEnd) : undefined
    const { foreignEnd } = this.storeCheck
    return {
      unstoredMs: unstored
        ? Math.max(1, Math.floor(this.#context.environment.clock.wallMs() - firstTimeOf(unstored)))
        : 0,
      beyond: foreignEnd > log.logEndOffset ? { start: log.logEndOffset, end: foreignEnd } : undefined,
      topic,
      partition: index,
      remoteBytes: sizeOf(catalog.finished),
      remoteSegments: catalog.finished.length,
      localBytes: log.sizeBytes,
      lagBytes: sizeOf(due),
      lagSegments: due.length,
      waitingSinceMs: due[0] && this.#dueSinceMs.get(due[0]),
      deleteLagBytes: sizeOf(obsolete),
      deleteLagSegments: obsolete.length,
      lastError:
        this.#jobs.expire.problem ??
        (this.#partition.awaitsStore ? this.#jobs.check.problem : undefined) ??
        this.#jobs.snapshot.problem ??
        this.#jobs.copy.problem ??
        this.#jobs.offload.problem ??
        this.#unlisted,
    }
  }
}
