import { ProtocolError } from '../../../protocol/errors.ts'
import { asDiskError, DiskError, isDiskFull } from '../../base/disk.ts'
import { OrderedTasks } from '../../base/scheduling/ordered-tasks.ts'
import type { Scheduler } from '../../base/scheduling/scheduler.ts'
import { Slices } from '../../base/scheduling/slices.ts'
import { SLICE_MS } from '../../base/scheduling/turn-times.ts'
import type { Timer } from '../../base/time.ts'
import { listed } from '../../base/words.ts'
import { partitionDirName } from '../file-names.ts'
import { call, type DiskWork, type DiskWorker } from '../files/disk-work.ts'
import type { Log } from '../log.ts'
import { CompactionCancelled } from '../operations/compact/batch-reader.ts'
import type { CompactionPlan } from '../operations/compact/compaction.ts'
import { SuspectedDamage } from '../segment/suspected-damage.ts'
import { isCompacted, segmentBytes } from '../topic-config.ts'
import type { Host } from './host.ts'

/** The number of segments that retention removes between pauses. Each removal takes about half a millisecond. */
const SEGMENTS_AT_A_TIME = 8
/** A compaction that did not fit fills the disk at each attempt. It waits this long, or for that much more room. */
const NO_ROOM = { waitMs: 600_000, growth: 1.25 }
/** A larger log is not copied again only to let its tombstones expire. They wait for its next compaction. */
const MAX_AGAIN_BYTES = 16 * 1024 * 1024

/** The metrics of the log cleaner. They are computed each time the cleaner searches for a log to compact. */
export interface CleanerMetrics {
  /** The number of bytes in closed segments that have yet to be compacted. */
  dirtyBytes: number
  maxDirtyRatio: number
  /**
   * Maps each log directory to the number of its logs that cannot be compacted because of damaged records. `bytes` is
   * the amount of uncompacted data in those logs.
   */
  readonly uncleanable: Map<string, { partitions: number; bytes: number }>
}

const noMetrics = (): CleanerMetrics => ({ dirtyBytes: 0, maxDirtyRatio: 0, uncleanable: new Map() })

type CleanerHost = Pick<Host, 'environment' | 'config' | 'logger' | 'table' | 'checkpoints'>

/**
 * Applies retention to all logs. Also compacts the logs whose cleanup.policy includes `compact`, one log at a time.
 * When a broker starts, the cleaner does nothing until the broker has received its topic configs from the controllers.
 */
export class LogCleaner {
  readonly #host: CleanerHost
  /** The logs that contain damaged records. The cleaner skips these logs until the broker restarts. */
  readonly #damaged = new WeakSet<Log>()
  readonly #lackedRoom = new WeakMap<Log, { readonly untilMs: number; readonly wantedBytes: number }>()
  metrics = noMetrics()
  /**
   * How far compaction has fallen behind: the uncompacted bytes in all logs that are due for compaction. One segment
   * per log is subtracted, since that much backlog is normal right after a segment roll. Updated whenever the cleaner
   * looks for a log to compact.
   */
  #backlogBytes = 0
  #keysBytes = 0
  #wait: { readonly tasks: Scheduler; readonly timer: Timer; readonly sinceMs: number } | undefined
  /** Two compactions never run at the same time. */
  readonly #passes = new OrderedTasks<'all'>()

  constructor(host: CleanerHost) {
    this.#host = host
    host.environment.memory.meter('compactionKeys', () => this.#keysBytes)
  }

  start(tasks: Scheduler): void {
    const { config } = this.#host
    const initialDelayMs = config['log.initial.task.delay.ms']
    tasks.everyAsync(config['log.retention.check.interval.ms'], () => this.#removeOldSegments(false), initialDelayMs)
    this.#backOff(tasks)
  }

  /** Ends the present wait at the time that a changed log.cleaner.backoff.ms gives. */
  reconfigured(): void {
    if (this.#wait === undefined) return
    const { timer, tasks, sinceMs } = this.#wait
    timer.cancel()
    this.#backOff(tasks, sinceMs)
  }

  #backOff(tasks: Scheduler, sinceMs?: number): void {
    const { config, environment } = this.#host
    const nowMs = environment.clock.monotonicMs()
    const leftMs = config['log.cleaner.backoff.ms'] - (nowMs - (sinceMs ?? nowMs))
    const compact = async (): Promise<void> => {
      this.#wait = undefined
      if (config['log.cleaner.enable'] && (await this.compactDirtiest())) tasks.after(0, compact)
      else this.#backOff(tasks)
    }
    this.#wait = { tasks, sinceMs: sinceMs ?? nowMs, timer: tasks.after(Math.max(0, Math.ceil(leftMs)), compact) }
  }

  /** Applies retention to all logs now, deleting old segments without waiting for the next periodic check. */
  async removeOldSegments(): Promise<void> {
    await this.#removeOldSegments(false)
    await this.#removeOldSegments(true)
  }

  /** Applies retention now to the logs that are not compacted. The others get it after each search for a dirty log. */
  async removeOldUncompacted(): Promise<void> {
    await this.#removeOldSegments(false)
  }

  /**
   * Compacts the dirtiest log that is due, or the next dirtiest if that fails. Then applies retention to all compacted
   * topics. The two steps run in sequence, so that retention cannot delete a segment during a compaction.
   * @returns whether a log was compacted
   */
  compactDirtiest(): Promise<boolean> {
    return this.#passes.run('all', async () => {
      let isDone = false
      for (const log of await this.#dirtyLogs()) {
        isDone = await this.#compact(log)
        if (isDone) break
      }
      if (!isDone) await this.#compactWithheld()
      await this.#removeOldSegments(true)
      return isDone
    })
  }

  /**
   * Immediately compacts every log that has uncompacted records in its closed segments, however low its dirty ratio is.
   */
  compactNow(): Promise<void> {
    return this.#passes.run('all', async () => {
      if (!this.#host.config['log.cleaner.enable']) return
      for (const log of [...this.#host.table.every()]) await this.#compact(log)
      await this.#compactWithheld()
    })
  }

  /** Compacts the small logs again whose tombstones have waited for replicas that have since caught up (ADR 48). */
  async #compactWithheld(): Promise<void> {
    const waits = (log: Log) =>
      log.compaction.withheldTo !== undefined && log.sizeBytes <= MAX_AGAIN_BYTES && this.#planToRun(log, true)
    const logs = this.#host.table.every().filter(waits).toArray()
    const offsets = await Promise.all(logs.map(({ compaction }) => compaction.compactedElsewhere()))
    for (const [index, log] of logs.entries())
      if (offsets[index]! >= log.compaction.withheldTo!) await this.#compact(log, true)
  }

  /** Returns the logs that are due for a compaction, the log with the highest dirty ratio first. */
  async #dirtyLogs(): Promise<Log[]> {
    const { environment } = this.#host
    const slices = new Slices(environment)
    const due: { log: Log; dirtyRatio: number }[] = []
    const metrics = noMetrics()
    let backlogBytes = 0
    for (const log of [...this.#host.table.every()]) {
      if (slices.isOver) await slices.pause()
      const plan = isCompacted(log.config) && this.#canCompact(log) ? await this.#prepareAndPlan(log) : undefined
      if (plan === undefined) continue
      const { dirtyBytes, dirtyRatio, isOverdue } = plan
      metrics.dirtyBytes += dirtyBytes
      if (this.#damaged.has(log) || log.repair.holeOffset !== undefined) {
        const { partitions = 0, bytes = 0 } = metrics.uncleanable.get(log.parentDir) ?? {}
        metrics.uncleanable.set(log.parentDir, { partitions: partitions + 1, bytes: bytes + dirtyBytes })
        continue
      }
      metrics.maxDirtyRatio = Math.max(metrics.maxDirtyRatio, dirtyRatio)
      if (dirtyRatio === 0 || (!isOverdue && dirtyRatio <= log.config['min.cleanable.dirty.ratio'])) continue
      due.push({ log, dirtyRatio })
      backlogBytes += Math.max(0, dirtyBytes - segmentBytes(log.config))
    }
    this.metrics = metrics
    this.#backlogBytes = backlogBytes
    return due.sort((one, other) => other.dirtyRatio - one.dirtyRatio).map(({ log }) => log)
  }

  /**
   * Plans the compaction of a log. Planning reads the log's files, and if a read fails, this method returns undefined.
   */
  #plan(log: Log): CompactionPlan | undefined {
    try {
      return log.compaction.plan()
    } catch (error) {
      this.#failed(log, error)
      return undefined
    }
  }

  async #prepareAndPlan(log: Log): Promise<CompactionPlan | undefined> {
    await log.compaction.prepare()?.catch((error: unknown) => this.#failed(log, error))
    return this.#canCompact(log) ? this.#plan(log) : undefined
  }

  #canCompact(log: Log): boolean {
    // In a move between log directories, compaction could remove a tombstone before it is copied, and the deleted
    // record would live on in the destination.
    // A tiered topic can inherit compaction from a changed default. Its tombstones would go, and uploaded values stay.
    return isReady(log) && !log.isTiered && !this.#host.table.futures.has(partitionDirName(log))
  }

  /** Returns undefined if the log cannot be compacted now, or has no need. */
  #planToRun(log: Log, isAgain: boolean): CompactionPlan | undefined {
    if (!isCompacted(log.config) || this.#damaged.has(log) || !this.#canCompact(log)) return undefined
    const plan = isAgain ? log.compaction.planAgain() : this.#plan(log)
    return isAgain || plan?.dirtyRatio !== 0 ? plan : undefined
  }

  async #compact(log: Log, isAgain = false): Promise<boolean> {
    const { environment, config, logger, checkpoints } = this.#host
    const { topic, partition } = log
    if (this.#planToRun(log, isAgain) === undefined) return false
    const [nowMs, usableBytes] = [environment.clock.monotonicMs(), log.volume?.usableBytes ?? 0]
    const lack = this.#lackedRoom.get(log)
    if (lack !== undefined && nowMs < lack.untilMs && usableBytes < lack.wantedBytes) return false
    const compactedElsewhere = await log.compaction.compactedElsewhere()
    const plan = this.#planToRun(log, isAgain)
    if (plan === undefined) return false
    const [before, untouchedBytes] = [log.sizeBytes, bytesFrom(log, plan.to)]
    try {
      await log.compaction.run(plan, {
        compactedElsewhere,
        slices: new Slices(environment, SLICE_MS.compaction),
        maxKeyBytes: Math.floor(
          config['log.cleaner.dedupe.buffer.size'] * environment.memory.scaleOf('compactionKeys'),
        ),
        onKeys: (bytes) => {
          this.#keysBytes = bytes
        },
        loadFactor: config['log.cleaner.io.buffer.load.factor'],
        get maxBytesPerSecond() {
          return config['log.cleaner.io.max.bytes.per.second']
        },
        backlogBytes: () => this.#backlogBytes + Math.max(0, bytesFrom(log, plan.to) - untouchedBytes),
      })
    } catch (error) {
      if (isDiskFull(error))
        this.#lackedRoom.set(log, { untilMs: nowMs + NO_ROOM.waitMs, wantedBytes: NO_ROOM.growth * usableBytes })
      this.#failed(log, error)
      return false
    }
    logger.debug(
      'compacted a log',
      { topic, partition, from: plan.from, to: plan.to, before, after: log.sizeBytes },
      'compaction',
    )
    await checkpoints.writeIfRoom('compaction')
    return true
  }

  #failed(log: Log, error: unknown): void {
    const { logger } = this.#host
    if (error instanceof CompactionCancelled || log.isClosed) return
    // The log has reported the damage, and plans no compaction until it is repaired.
    if (error instanceof SuspectedDamage) return
    if (isDiskFull(error)) {
      logger.warn('the disk is too full to compact a log; trying again later', { dir: log.dir })
    } else if (error instanceof ProtocolError) {
      this.#damaged.add(log)
      logger.warn(
        'cannot compact a log with a damaged record; skipping it until the next start',
        {
          dir: log.dir,
          reason: error.message,
        },
        'damage',
      )
    } else {
      log.fail(asDiskError(error))
    }
  }

  /**
   * Applies retention either to the logs of compacted topics or to all other logs. Compacted topics need a pass of
   * their own, because retention must not touch a log while it is being compacted.
   */
  async #removeOldSegments(compacted: boolean): Promise<false> {
    const { environment, logger } = this.#host
    const slices = new Slices(environment)
    let bytes = 0
    const topics: string[] = []
    for (const log of [...this.#host.table.every()]) {
      if (slices.isOver) await slices.pause()
      if (!isReady(log) || isCompacted(log.config) !== compacted) continue
      try {
        const removed = await applyRetention(log, environment.worker)
        bytes += removed
        if (removed > 0) topics.push(log.topic)
      } catch (error) {
        // A disk error needs no handling here: the log has already reported the error, and the log directory is now
        // offline.
        if (!(error instanceof DiskError || error instanceof SuspectedDamage || log.isClosed)) throw error
      }
    }
    if (topics.length > 0)
      logger.info('removed old segments', { topics: listed(topics), partitions: topics.length, bytes })
    return false
  }
}

async function applyRetention(log: Log, worker: DiskWorker): Promise<number> {
  let bytes = 0
  function* remove(): DiskWork {
    for (;;) {
      if (log.isTiered) yield* call({ now: () => {}, later: () => log.tiering.expectRemoval(SEGMENTS_AT_A_TIME) })
      const removed = log.applyRetention(SEGMENTS_AT_A_TIME)
      if (removed === 0) return
      bytes += removed
      yield
    }
  }
  for (;;) {
    await worker.run(remove(), { isWanted: () => isReady(log) })
    const reading = isReady(log) ? log.repair.readDoubtfulAge() : undefined
    if (reading === undefined) return bytes
    await reading
  }
}

/** Returns the size of the segments that begin at `offset` or later. */
function bytesFrom({ segments }: Log, offset: number): number {
  let bytes = 0
  for (let i = segments.length - 1; i >= 0 && segments[i]!.baseOffset >= offset; i--) bytes += segments[i]!.sizeBytes
  return bytes
}

const isReady = ({ isClosed, hasTopicConfig }: Log): boolean => !isClosed && hasTopicConfig
