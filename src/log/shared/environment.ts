import { NodeMemory } from '../../base/budgets/node-memory.ts'
import type { Disk } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import { DurationHistogram } from '../../base/metrics.ts'
import type { System } from '../../base/ports.ts'
import type { Random } from '../../base/random.ts'
import { TaskQueue } from '../../base/scheduling/task-queue.ts'
import { SlabPool } from '../../base/slabs.ts'
import { processMemory } from '../../base/system/memory.ts'
import type { Clock, Timers } from '../../base/time.ts'
import { DirSyncs } from '../files/dir-syncs.ts'
import { DiskWorker } from '../files/disk-work.ts'
import { OpenFiles } from '../files/open-files.ts'
import { ReadAhead } from '../segment/read-ahead.ts'
import { OwnSegments } from './own-segments.ts'
import { ProducerMemory } from './producer-memory.ts'
import { SetAside } from './set-aside.ts'
import { DelayedRemovals } from './space/delayed-removals.ts'
import { Volumes } from './space/volumes.ts'
import { TailMemory } from './tail.ts'

/** The resources that all logs of a node share, such as the disk, memory and file descriptors. */
export interface LogEnvironment {
  readonly disk: Disk
  readonly clock: Clock
  readonly timers: Timers
  readonly random: Random
  readonly logger: Logger
  readonly limits?: System['limits']
  readonly files: OpenFiles
  readonly worker: DiskWorker
  readonly memory: NodeMemory
  readonly tails: TailMemory
  readonly producerMemory: ProducerMemory
  /**
   * Pooled buffers for incoming requests, for the responses that a follower fetches, and for disk reads. A log's cache
   * of recent batches refers to these buffers instead of copying them.
   */
  readonly slabs: SlabPool
  readonly readAhead: ReadAhead
  readonly setAside: SetAside
  readonly ownSegments: OwnSegments
  readonly volumes: Volumes
  readonly removals: DelayedRemovals
  readonly flushes: DurationHistogram
  /** Runs fsync on the top-level log directories, which many logs share. */
  readonly dirSyncs: DirSyncs
  /** The queue of tasks that fsync the directory entries of newly created logs. */
  readonly newLogs: TaskQueue
  /** Queues the timestamp searches that must decompress a large batch, so that only one of them runs at a time. */
  readonly largeSearches: TaskQueue
  /** Is told when the start of the log in `dir` has moved up from `start` to `end`. */
  onRemoved?: (dir: string, start: number, end: number) => void
}

/**
 * The maximum number of new logs that are synced in parallel. This leaves two of the four threads in Node's default
 * thread pool free for reads and flushes.
 */
const NEW_LOGS_AT_A_TIME = 2

export function createLogEnvironment(
  system: Omit<System, 'network'>,
  logger: Logger,
  memory: NodeMemory = new NodeMemory(processMemory().household),
  volumes = new Volumes(),
): LogEnvironment {
  const { clock, timers, random, limits } = system
  const disk = volumes.guard(system.disk)
  const slabs = new SlabPool({ maxFreeBytes: () => memory.limitOf('freeBuffers') })
  const tails = new TailMemory(
    () => limits?.tailBytes ?? memory.limitOf('tails'),
    () => clock.monotonicMs(),
    slabs,
  )
  const producerMemory = new ProducerMemory(clock, logger, () => memory.limitOf('producerIds'), limits?.undoChanges)
  const readAhead = new ReadAhead(slabs, clock, timers, () => memory.limitOf('readAhead'))
  memory.meter('freeBuffers', () => slabs.freeBytes)
  memory.meter('tails', () => tails.pinnedBytes)
  memory.meter('producerIds', () => producerMemory.heldBytes)
  memory.meter('readAhead', () => readAhead.bytes)
  memory.meter('unwrittenPages', () => volumes.all.reduce((sum, one) => sum + (one.writeBack?.backlogBytes ?? 0), 0))
  return {
    disk,
    clock,
    timers,
    random,
    logger,
    limits,
    files: new OpenFiles(disk),
    worker: new DiskWorker(clock, timers),
    memory,
    tails,
    producerMemory,
    slabs,
    readAhead,
    setAside: new SetAside(disk, clock, logger, volumes),
    ownSegments: new OwnSegments(disk),
    volumes,
    removals: new DelayedRemovals(timers),
    flushes: new DurationHistogram(),
    dirSyncs: new DirSyncs(disk),
    newLogs: new TaskQueue(NEW_LOGS_AT_A_TIME),
    largeSearches: new TaskQueue(1),
  }
}
