import { basename, dirname, join } from 'node:path'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import { acceptLossCommand } from '../../base/advice.ts'
import { type Disk, DiskError, isBusy, isDiskFull } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import { TaskQueue } from '../../base/scheduling/task-queue.ts'
import type { Clock, Timer, Timers } from '../../base/time.ts'
import type { Log } from '../../log/log.ts'
import { acceptLoss, acceptLossAlone } from '../../log/operations/repair/accept-loss.ts'
import { SET_ASIDE_DIR } from '../../log/shared/set-aside.ts'
import { AcceptedLoss } from '../../log/state/damage/accepted-loss.ts'
import { type DamagedRange, isAmong, isDoubtful } from '../../log/state/damage/log-damage.ts'
import { isCompacted } from '../../log/topic-config.ts'
import { NO_LEADER } from '../../metadata/image.ts'
import type { Partition } from '../partition.ts'
import { lacksOnlyExpired } from './expired-gaps.ts'
import { beginAt, firstOffsetElsewhere, followRetention, lostStartOf } from './lost-start.ts'
import { PeerCopies } from './peer-copies.ts'
import type { PeerReader } from './peer-reader.ts'
import { lacksOnlyOldest, storeCopies, uploadedDamage } from './store-copies.ts'

export interface RepairsOptions {
  /** Undefined if the broker has no connections to other brokers. */
  readonly peers: PeerReader | undefined
  readonly timers: Timers
  readonly clock: Clock
  readonly disk: Disk
  readonly logger: Logger
  readonly config: { readonly 'odradek.auto.recover.enable': boolean }
  /** Returns whether the metadata includes this broker's registration. Older metadata may name other replicas. */
  isRegistered(): boolean
  /** Asks the controller to elect one of these in-sync replicas. */
  handOver(partition: Partition, successors: readonly number[]): void
  /** Called after each attempt, whatever its result. */
  attempted(partition: Partition): void
}

interface Job {
  /** Runs until the next attempt. It is undefined while an attempt is queued or running. */
  pause: Timer | undefined
  pauseMs: number
  /** The last obstacle that was logged. */
  problem?: string
  /** The ranges for which this broker has given up the leadership. Once is enough: the successor may be damaged too. */
  readonly handedOver: Set<number>
  /** An offset that a former reference has lacked, by broker. */
  readonly lacking: Map<number, number>
  /** Reads that wait for the end of the next attempt. */
  readonly readers: (() => void)[]
}

const REPAIRS_AT_A_TIME = 2
const FIRST_PAUSE_MS = 100
const MAX_PAUSE_MS = 5000

const isInterruption = ({ code }: ProtocolError | DiskError): boolean => code === ErrorCode.OPERATION_NOT_ATTEMPTED

const offsetsOf = (ranges: readonly Offsets[]): string =>
  ranges.map(({ start, end }) => (end - start > 1 ? `${start}-${end - 1}` : start)).join(', ')

/** Repairs the known damage of this broker's replicas from other replicas, and keeps trying until none is left. */
export class Repairs {
  readonly #options: RepairsOptions
  readonly #jobs = new Map<Partition, Job>()
  readonly #queue = new TaskQueue(REPAIRS_AT_A_TIME)
  #isClosed = false

  constructor(options: RepairsOptions) {
    this.#options = options
  }

  /** Called when damage is found in a replica or confirmed by a scrub, and when a replica is opened with damage. */
  add(partition: Partition): void {
    if (this.#isClosed) return
    const known = this.#jobs.get(partition)
    const job = known ?? { pause: undefined, pauseMs: 0, handedOver: new Set(), lacking: new Map(), readers: [] }
    this.#jobs.set(partition, job)
    job.pauseMs = 0
    partition.log.damage.obstacle = undefined
    partition.log.damage.hasRepairJob = true
    if (this.#options.config['odradek.auto.recover.enable']) partition.log.damage.settle = () => this.#settle(partition)
    if (known === undefined || known.pause !== undefined) this.#schedule(partition, job)
  }

  #settle(partition: Partition): Promise<void> {
    return new Promise((resolve) => {
      const job = this.#jobs.get(partition)
      if (job === undefined) return resolve()
      job.readers.push(resolve)
      this.add(partition)
    })
  }

  /** Settles what needs no other replica, before a coordinator or a client reads the log. */
  metadataChanged(): void {
    if (this.#jobs.size === 0 || !this.#options.isRegistered()) return
    for (const [partition, job] of this.#jobs) {
      try {
        if (partition.isLeader && partition.replicas.length === 1) this.#settleAlone(partition)
      } catch (error) {
        this.#failed(partition, job, error)
      }
    }
  }

  #settleAlone({ log }: Partition): void {
    if (!log.isTiered) this.#acceptGaps(log, false)
    const lost = this.#lostStartOf(log)
    if (lost !== undefined) beginAt(log, lost.end, this.#options.logger)
  }

  /** No other program has applied retention to a directory that is recovered automatically, so all its gaps are losses. */
  #lostStartOf(log: Log): DamagedRange | undefined {
    return this.#options.config['odradek.auto.recover.enable'] ? undefined : lostStartOf(log)
  }

  #acceptGaps({ damage, mayHaveGaps, dir, repair }: Log, isConfirmed: boolean): void {
    const gap = damage.ranges.find(({ mayBeCompacted }) => mayBeCompacted)
    if (gap === undefined || damage.isHalfCopied) return
    const message = isConfirmed
      ? 'no replica has records in the unlisted gaps of a log; they count as the work of compaction'
      : 'no replica can check the unlisted gaps of a log; they count as the work of compaction, and odradek doctor lists them'
    this.#options.logger[mayHaveGaps ? 'info' : 'warn'](message, { dir, firstOffset: gap.start })
    repair.acceptCompactedGaps({ isConfirmed })
  }

  close(): void {
    this.#isClosed = true
    for (const { pause, readers } of this.#jobs.values()) {
      pause?.cancel()
      for (const resume of readers) resume()
    }
    this.#jobs.clear()
  }

  #schedule(partition: Partition, job: Job): void {
    job.pause?.cancel()
    job.pause = this.#options.timers.after(job.pauseMs, () => {
      job.pause = undefined
      this.#queue.add(() => this.#run(partition, job))
    })
  }

  async #run(partition: Partition, job: Job): Promise<void> {
    const isOver = () => this.#isClosed || partition.log.isClosed
    job.pauseMs = Math.max(job.pauseMs, FIRST_PAUSE_MS)
    // A compacted log is made equal to an in-sync replica, and only an election can name one.
    const awaitsLeader = partition.leader === NO_LEADER && isCompacted(partition.log.config)
    if (awaitsLeader) {
      if (!partition.log.damage.ranges.every(isDoubtful)) partition.log.damage.obstacle = 'the partition has no leader'
    } else if (!isOver() && this.#options.isRegistered()) {
      job.pauseMs = Math.min(2 * job.pauseMs, MAX_PAUSE_MS)
      await this.#attempt(partition, job).catch((error: unknown) => this.#failed(partition, job, error))
      if (!isOver()) this.#options.attempted(partition)
    }
    if (isOver() || (partition.log.damage.ranges.length === 0 && !partition.awaitsRepair)) this.#jobs.delete(partition)
    else this.#schedule(partition, job)
    partition.log.damage.hasRepairJob = this.#jobs.has(partition)
    for (const resume of job.readers.splice(0)) resume()
  }

  async #attempt(partition: Partition, job: Job): Promise<void> {
    const { peers } = this.#options
    const { log } = partition
    const lost = this.#lostStartOf(log)
    if (peers && lost && !lost.mayBeCompacted)
      beginAt(log, await firstOffsetElsewhere(peers, partition, lost), this.#options.logger)
    const copies = peers && new PeerCopies(partition, peers, job.lacking)
    if (log.damage.obstacle === undefined) this.#noteUnanswered(partition, [])
    const asked = log.damage.ranges
    const wanted: DamagedRange[] = []
    for (const range of asked) if (!(await lacksOnlyOldest(log, range))) wanted.push(range)
    const ranges = (await copies?.plan(wanted)) ?? []
    if (this.#isClosed || log.isClosed) return
    if (copies === undefined || ranges.length === 0) {
      // With a damaged list of leader epochs, intact copies look like those of a replica that has diverged.
      if (copies !== undefined && !(await this.#haveEpochsHeld(log))) return
      if (log.isTiered && (await this.#repairFromStore(partition))) return
      // Damage that was found meanwhile may have a copy. The next attempt asks for it.
      if (log.damage.ranges.every((range) => isAmong(range, asked))) await this.#withoutCopy(partition, job, copies)
      return
    }
    this.#maybeHandOver(partition, job, ranges, copies)
    await copies.tryReference()
    await this.#repair(partition, copies, ranges)
  }

  async #repair(partition: Partition, copies: PeerCopies, ranges: readonly DamagedRange[]): Promise<void> {
    // A move to another log directory has copied segments that the repair of a compacted log replaces.
    const repaired = await partition.log.repair
      .run(copies, ranges)
      .finally(() => copies.reference && partition.future?.truncated(0))
    this.#noteRepairs(partition, repaired, [...copies.suppliers])
  }

  /** Checks the leader epochs after each damaged range. Returns false if they have changed, or the repair is over. */
  async #haveEpochsHeld(log: Log): Promise<boolean> {
    const before = log.epochs.entries
    for (const { end } of log.damage.ranges) await log.repair.checkEpochsAt(end)
    return log.epochs.entries === before && !this.#isClosed && !log.isClosed
  }

  /** Returns false if tiered storage has none of the damaged records. */
  async #repairFromStore(partition: Partition): Promise<boolean> {
    const { log } = partition
    const uploaded = await uploadedDamage(log)
    const ranges = uploaded.slice(uploaded[0] && (await lacksOnlyOldest(log, uploaded[0])) ? 1 : 0)
    this.#noteRepairs(partition, await log.repair.run(storeCopies(log), ranges), [])
    return uploaded.length > 0
  }

  /** Without `suppliers`, the copies came from tiered storage. */
  #noteRepairs({ log, topic, index }: Partition, ranges: readonly DamagedRange[], suppliers: number[]): void {
    for (const range of ranges) {
      const { start, end } = range
      if (log.repair.wasLegal(range)) continue
      log.damage.noteRepair({ start, end, from: suppliers })
      const fields = { topic, partition: index, firstOffset: start, lastOffset: end - 1 }
      const { logger } = this.#options
      if (suppliers.length === 0) logger.warn('repaired damaged records from tiered storage', fields, 'damage')
      else logger.warn('repaired damaged records from another replica', { ...fields, from: suppliers.join() }, 'damage')
    }
  }

  #maybeHandOver(partition: Partition, job: Job, ranges: readonly DamagedRange[], copies: PeerCopies): void {
    const successors = partition.isr.filter((id) => copies.suppliers.has(id))
    if (!partition.isLeader || successors.length === 0 || ranges.every(({ start }) => job.handedOver.has(start))) return
    for (const { start } of ranges) job.handedOver.add(start)
    this.#options.handOver(partition, successors)
  }

  async #withoutCopy(partition: Partition, job: Job, copies: PeerCopies | undefined): Promise<void> {
    const { log, leader, replicas } = partition
    if (log.isClosed) return
    if (copies?.passedOver.size) return this.#withoutReference(partition, job, copies)
    const answered = copies?.answered ?? []
    const absent = replicas.length - 1 - answered.length
    // Gaps are usual in a compacted log, which cannot wait for every replica.
    if (leader !== NO_LEADER && (absent === 0 || (log.mayHaveGaps && !copies?.silent.size)))
      this.#acceptGaps(log, answered.length > 0)
    const isAcceptable = ({ mayBeCompacted }: DamagedRange) => mayBeCompacted && (log.mayHaveGaps || absent === 0)
    if (!log.damage.isHalfCopied && log.damage.ranges.every(isAcceptable)) return
    this.#noteUnanswered(partition, answered)
    if (absent > 0) return this.#report(partition, job, `no replica that answers has them; waiting for ${absent} more`)
    return this.#awaitOperator(partition, job)
  }

  async #awaitOperator(partition: Partition, job: Job): Promise<void> {
    const { log } = partition
    const accepted = new AcceptedLoss(this.#options.disk, log.dir)
    if (accepted.exists) return this.#giveUp(partition, accepted)
    // Git or a copy damages many partitions at once.
    const isDevelopment = this.#options.config['odradek.auto.recover.enable']
    const command = acceptLossCommand(dirname(log.dir), isDevelopment ? undefined : log)
    const reason = `no replica has them; to accept their loss, run "${command}"`
    if (job.pauseMs > 0) log.damage.obstacle = reason
    // A follower's gap may lie before its leader's log start, which its next fetch tells it.
    const reportsDoubt = isDevelopment && partition.isLeader
    if (job.problem === reason || (!reportsDoubt && log.damage.ranges.every(isDoubtful))) return
    job.problem = reason
    const lost = offsetsOf(log.damage.ranges)
    const message = `${basename(log.dir)} has lost the records at ${/[-,]/.test(lost) ? 'offsets' : 'offset'} ${lost}, and readers stop there. To accept the loss, run: ${command}`
    this.#options.logger.error(message, {}, 'damage')
  }

  async #withoutReference(partition: Partition, job: Job, copies: PeerCopies): Promise<void> {
    const { log, replicas } = partition
    const accepted = new AcceptedLoss(this.#options.disk, log.dir)
    if (accepted.exists) {
      const { ranges } = accepted
      copies.mix()
      const wanted = log.damage.ranges.filter((range) => isAmong(range, ranges))
      await this.#repair(partition, copies, wanted)
      return accepted.remove()
    }
    const peers = this.#options.peers!
    if (await followRetention(peers, partition)) return
    const isInDoubt = !log.damage.isHalfCopied && log.damage.ranges.every(({ mayBeCompacted }) => mayBeCompacted)
    const behind = copies.answered.filter((id) => !job.lacking.has(id))
    if (isInDoubt && (await lacksOnlyExpired(peers, partition, behind)) && !log.isClosed)
      return this.#acceptGaps(log, behind.length === 0)
    if (log.isClosed) return
    const others = peers.othersOf(partition)
    log.damage.noteUnanswered([...copies.passedOver, ...replicas.filter((id) => !others.includes(id))])
    const command = acceptLossCommand(dirname(log.dir), log)
    const reason = `no replica that answers has the whole compacted log, so start any that is down; to take the records from broker ${[...copies.passedOver].join(', ')} although deleted keys may return and uncommitted records appear, run "${command}"`
    this.#report(partition, job, reason)
  }

  async #giveUp(partition: Partition, accepted: AcceptedLoss): Promise<void> {
    const { log, topic, index, replicas } = partition
    const lost = await (replicas.length === 1
      ? acceptLossAlone(log, accepted.ranges, this.#options.clock.wallMs())
      : acceptLoss(log, accepted.ranges))
    partition.written(log.recoveryPoint)
    accepted.remove()
    if (lost.length === 0) return
    const fields = {
      topic,
      partition: index,
      offsets: offsetsOf(lost),
      damagedBytesIn: join(dirname(log.dir), SET_ASIDE_DIR),
    }
    this.#options.logger.warn('gave up records whose loss was accepted; consumers pass their offsets', fields, 'damage')
  }

  #noteUnanswered(partition: Partition, answered: readonly number[]): void {
    const { damage, isClosed } = partition.log
    const others = this.#options.peers?.othersOf(partition) ?? []
    if (!isClosed && (damage.isHalfCopied || damage.ranges.some(({ mayBeCompacted }) => !mayBeCompacted)))
      damage.noteUnanswered(
        partition.replicas.length === 1 ? partition.replicas : others.filter((id) => !answered.includes(id)),
      )
  }

  #failed(partition: Partition, job: Job, error: unknown): void {
    if (!(error instanceof ProtocolError || error instanceof DiskError)) throw error
    if (error instanceof DiskError && !isDiskFull(error) && !isBusy(error)) partition.log.fail(error)
    else if (!this.#isClosed && !partition.log.isClosed && !isInterruption(error))
      this.#report(partition, job, error.message)
  }

  #report({ topic, index, log }: Partition, job: Job, reason: string): void {
    // The next attempt is due at once if more damage was found during this one.
    if (job.pauseMs > 0) log.damage.obstacle = reason
    if (job.problem === reason || (log.damage.ranges.length > 0 && log.damage.ranges.every(isDoubtful))) return
    job.problem = reason
    this.#options.logger.warn('damaged records are not repaired yet', { topic, partition: index, reason }, 'damage')
  }
}
