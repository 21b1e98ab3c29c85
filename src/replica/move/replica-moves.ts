import path from 'node:path'
import { ProtocolError } from '../../../protocol/errors.ts'
import { DiskError, isBusy } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Clock, Timers } from '../../base/time.ts'
import { endOfTurn } from '../../base/time.ts'
import type { LogManager } from '../../log/dirs/log-manager.ts'
import type { Log } from '../../log/log.ts'
import type { ReplicaConfig } from '../config.ts'
import type { LogWriter } from '../log-writer.ts'
import type { Partition } from '../partition.ts'
import { MoveQuota } from '../replication-quota.ts'
import { FutureReplica } from './future-replica.ts'

/**
 * The pause between attempts to rename a replica's directory at the end of a move. Windows refuses to rename a
 * directory while a file in that directory is being read or synced, so the rename is retried for up to a minute.
 */
const BUSY_PAUSE_MS = 10
const MAX_BUSY_ATTEMPTS = 6000

/** Reports the log directories of replicas to the controller (KIP-858). */
export interface DirectoryReports {
  /**
   * Tells the controller which log directory holds a replica. The report is repeated until the metadata shows that
   * directory, or until a later report replaces it.
   */
  assign(replica: { topicId: string; index: number; directory: string }): void
}

export interface ReplicaMovesOptions {
  readonly clock: Clock
  readonly timers: Timers
  readonly config: ReplicaConfig
  readonly logger: Logger
  readonly logs: LogManager
  readonly writer: LogWriter
  /**
   * Tells waiting DeleteRecords requests to check again. Called when the future replica's log start offset advances, or
   * when the move between log directories ends.
   */
  advanced(partition: Partition): void
  /**
   * Returns the object that tells the controller which log directory holds each replica, or undefined if the controller
   * does not track log directories.
   */
  reports(): DirectoryReports | undefined
}

/**
 * Moves replicas between the log directories of this broker (KIP-113). The config `num.replica.alter.log.dirs.threads`
 * limits how many replicas are copied at a time. The replicas are taken in the order of their partition names, and each
 * is copied until it has caught up. The broker keeps serving requests meanwhile.
 */
export class ReplicaMoves {
  readonly #options: ReplicaMovesOptions
  readonly #quota: MoveQuota
  /** All unfinished moves by partition, both those that are running and those that are waiting to run. */
  readonly #moves = new Map<Partition, FutureReplica>()
  readonly #running = new Set<FutureReplica>()
  readonly #scheduler: Scheduler

  constructor(options: ReplicaMovesOptions) {
    this.#options = options
    this.#scheduler = new Scheduler(options.timers)
    this.#quota = new MoveQuota(options)
    options.logs.onDirFailure(() => this.#dirFailed())
  }

  get size(): number {
    return this.#moves.size
  }

  of(partition: Partition): FutureReplica | undefined {
    return this.#moves.get(partition)
  }

  /** Starts or resumes moving a replica to another log directory. `future` is the log in the target directory. */
  begin(partition: Partition, future: Log): void {
    if (this.#moves.has(partition)) return
    const { logs } = this.#options
    future.config = partition.config
    const move = new FutureReplica(partition, future, logs.dirOf(future)?.id)
    // When a move resumes after a restart, the controller may already have assigned the replica to the target
    // directory. All that is left then is to finish copying.
    if (move.directory !== undefined && partition.directory === move.directory) move.assigned()
    partition.future = move
    this.#moves.set(partition, move)
    this.#startNext()
  }

  /** Cancels a replica's move to another log directory, and deletes the unfinished copy. */
  cancel(partition: Partition): void {
    const move = this.#moves.get(partition)
    if (move !== undefined) this.#end(move)
    this.#options.logs.deleteFuture(partition.topic, partition.index)
  }

  /**
   * Called when a partition's leadership, offsets or state have changed. If the replica is moving between log
   * directories, this resumes the copying. The move ends if the replica is now offline or deleted.
   */
  changed(partition: Partition): void {
    const move = this.#moves.get(partition)
    if (move === undefined) return
    // Stop the move, but leave the partial copy of the log in the target log directory. An offline replica can resume
    // from that copy after a restart. For a deleted replica, the log manager removes the copy.
    if (partition.state === 'offline' || partition.state === 'deleted') this.#end(move)
    else move.wake()
  }

  close(): void {
    this.#scheduler.stop()
    for (const move of this.#moves.values()) move.end()
    this.#moves.clear()
  }

  #dirFailed(): void {
    for (const move of [...this.#moves.values()]) if (move.log.failure !== undefined) this.#end(move)
  }

  /**
   * Cancels a replica's move to another log directory. If the new directory was already reported to the controller,
   * this method reports that the replica is back in the old directory, even if that directory has failed.
   */
  #end(move: FutureReplica): void {
    const { partition, isAssigned } = move
    this.#remove(move)
    if (!isAssigned || partition.state === 'deleted') return
    const { logs } = this.#options
    const { topicId, index, log } = partition
    const directory = logs.dirOf(log)?.id
    if (directory !== undefined) this.#options.reports()?.assign({ topicId, index, directory })
  }

  #remove(move: FutureReplica): void {
    const { partition } = move
    this.#moves.delete(partition)
    partition.future = undefined
    move.end()
    this.#options.advanced(partition)
  }

  #startNext(): void {
    const { config, logs } = this.#options
    const limit = config['num.replica.alter.log.dirs.threads'] ?? logs.dirs.length
    const waiting = [...this.#moves.values()].filter((move) => !this.#running.has(move)).sort(byName)
    for (const move of waiting.slice(0, Math.max(0, limit - this.#running.size))) {
      this.#running.add(move)
      // Not awaited: an unexpected error becomes an unhandled rejection, which stops the process.
      void this.#run(move)
    }
  }

  async #run(move: FutureReplica): Promise<void> {
    try {
      while (!move.hasEnded) await this.#copyOnce(move)
    } catch (error) {
      this.#failed(move, error)
    }
    this.#running.delete(move)
    if (!this.#scheduler.isStopped) this.#startNext()
  }

  async #copyOnce(move: FutureReplica): Promise<void> {
    const { timers, config, writer } = this.#options
    await endOfTurn(timers)
    if (move.hasEnded) return
    if (this.#quota.isExceeded || move.log.volume?.admits('producer', config['replica.fetch.max.bytes']) === false) {
      await this.#scheduler.pause(config['replica.fetch.backoff.ms'])
      return
    }
    // Write the buffered appends to the log file now, because only written records can be copied to the new log
    // directory. Without this flush, the copy would never catch up under constant traffic.
    if (this.#isAgreed(move)) writer.flush()
    const { logStartOffset } = move
    const bytes = await move.copy().catch((error: unknown) => {
      // The move waits for the repair of damage that it has met.
      if (error instanceof ProtocolError && move.partition.log.damage.at(move.log.logEndOffset)) return 0
      throw error
    })
    if (move.hasEnded) return
    if (move.logStartOffset > logStartOffset) this.#options.advanced(move.partition)
    this.#quota.record(bytes)
    if (move.isCaughtUp && !this.#isAgreed(move) && !move.isAssigned) await this.#requestAssignment(move)
    else if (move.isCaughtUp && this.#isAgreed(move)) await this.#replaceUnlessBusy(move)
    else if (bytes === 0) await move.whenChanged()
    else
      await move.log.volume?.writeBack?.pacer.charge(
        { key: move, name: 'a move between log directories', isWanted: () => !move.hasEnded },
        bytes,
      )
  }

  /**
   * Returns whether the controller has agreed to a replica's move, by assigning the replica to the target directory. No
   * agreement is needed if the controller does not track log directories.
   */
  #isAgreed({ partition, directory }: FutureReplica): boolean {
    return directory === undefined || this.#options.reports() === undefined || partition.directory === directory
  }

  /** Syncs the copy to disk, and then asks the controller to assign the replica to the target directory. */
  async #requestAssignment(move: FutureReplica): Promise<void> {
    await move.log.flush()
    if (move.hasEnded) return
    move.assigned()
    const { topicId, index } = move.partition
    this.#options.reports()?.assign({ topicId, index, directory: move.directory! })
  }

  async #replaceUnlessBusy(move: FutureReplica): Promise<void> {
    try {
      this.#replaceLog(move)
    } catch (error) {
      if (!isBusy(error) || ++move.busyAttempts > MAX_BUSY_ATTEMPTS) throw error
      await this.#scheduler.pause(BUSY_PAUSE_MS)
    }
  }

  /**
   * Completes a move between log directories: the future log in the target directory becomes the partition's log. This
   * method is synchronous, so no record can be appended during the switch.
   */
  #replaceLog(move: FutureReplica): void {
    const { logs, logger } = this.#options
    const { partition } = move
    const { topic, index } = partition
    const from = path.dirname(partition.log.dir)
    const log = logs.moves.replaceWithFuture(topic, index)
    partition.moveTo(log)
    this.#remove(move)
    logger.info('replica moved to another log directory', { topic, partition: index, from, to: log.parentDir })
    log.flush().catch(() => {
      // A failed flush is ignored here, because the log has already reported the failure and the log directory is
      // offline.
    })
  }

  /**
   * Ends a move that has failed, without affecting other moves. The failed move is retried when the partition's
   * metadata changes, or when a client requests the move again.
   */
  #failed(move: FutureReplica, error: unknown): void {
    if (!(error instanceof ProtocolError || error instanceof DiskError)) throw error
    if (move.hasEnded) return
    const { topic, index } = move.partition
    this.#options.logger.error('replica move failed', { topic, partition: index, reason: error.message }, 'move-failed')
    this.#end(move)
  }
}

const byName = (one: FutureReplica, other: FutureReplica): number =>
  one.topic === other.topic ? one.index - other.index : one.topic < other.topic ? -1 : 1
