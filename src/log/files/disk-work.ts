// Work that grows with the bytes of a segment or the files of a folder is written once, as a generator. A serving node
// runs it in slices, and a start or a command runs it at once (ADR 2).
import type { Disk } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { TaskQueue } from '../../base/scheduling/task-queue.ts'
import { SHARED_MS } from '../../base/scheduling/turn-times.ts'
import type { Clock, Timers } from '../../base/time.ts'
import { type Mark, takeMark } from '../changes.ts'
import { bufferFor, type FilesReading } from './disk-reader.ts'
import type { OpenFiles } from './open-files.ts'

const FILES_PER_STEP = 8
/** Work that reads this much at once holds such buffers until it ends, so only a few run side by side. */
const BULK_BYTES = 256 * 1024
const BULK_AT_A_TIME = 4
/** Leaves two of Node's four threads to reads, and to the syncs of the metadata log. */
const SYNCS_AT_A_TIME = 2

/** A call that waits for the disk, in its blocking form and for the thread pool. */
interface DiskCall<T> {
  now(): T
  later(): Promise<T>
  readonly readBytes?: number
  readonly isSync?: boolean
}

/**
 * The code between two yields is one step, whose cost must be bounded. A bare `yield` allows a pause. Work may be given
 * up at any yield, which runs its `finally` blocks; these must not yield.
 */
export type DiskWork<T = void> = Generator<DiskCall<unknown> | undefined, T, unknown>

export function* call<T>(diskCall: DiskCall<T>): DiskWork<T> {
  return (yield diskCall) as T
}

export function* reads<T>(files: OpenFiles, reading: FilesReading<T>): DiskWork<T> {
  let step = reading.next()
  while (!step.done) {
    const wanted = step.value
    const { path, position, length: readBytes } = wanted
    const bytes = yield* call({
      readBytes,
      now: () => {
        const into = bufferFor(wanted)
        return files.use(path, (file) => into.subarray(0, file.read(position, into)))
      },
      later: async () => {
        const into = bufferFor(wanted)
        return into.subarray(0, await files.useAsync(path, (file) => file.readAsync(position, into)))
      },
    })
    step = reading.next(bytes)
  }
  return step.value
}

export const syncDir = (disk: Disk, dir: string): DiskWork =>
  call({ isSync: true, now: () => disk.syncDir(dir), later: () => disk.syncDirAsync(dir) })

/** Returns the names of the files in a directory. */
export function* listFiles(disk: Disk, dir: string): DiskWork<string[]> {
  const entries = yield* call({ now: () => disk.list(dir), later: () => disk.listAsync(dir) })
  return entries.filter(({ isDirectory }) => !isDirectory).map(({ name }) => name)
}

export function* removeTree(disk: Disk, dir: string): DiskWork {
  if (disk.removeTree(dir, FILES_PER_STEP)) return
  // Opening a large directory anew for each step would cost several times as much as the removals.
  for (const name of yield* listFiles(disk, dir)) {
    disk.remove(fileIn(dir, name))
    yield
  }
  disk.removeTree(dir)
}

/** Blocks until the work has ended. */
export function runAtOnce<T>(work: DiskWork<T>): T {
  let step = work.next()
  while (!step.done) {
    let result: unknown
    try {
      result = step.value?.now()
    } catch (error) {
      step = work.throw(error)
      continue
    }
    step = work.next(result)
  }
  return step.value
}

export const runFilesSync = <T>(files: OpenFiles, reading: FilesReading<T>): T => runAtOnce(reads(files, reading))

interface WorkConditions {
  /** The work is given up as soon as this returns false. Any change since `lastStep` was made by something else. */
  isWanted?(lastStep: Mark): boolean
}

interface Job extends WorkConditions {
  readonly work: DiskWork<unknown>
  resume(): ReturnType<DiskWork<unknown>['next']>
  resolve(result: unknown): void
  reject(error: unknown): void
  lastStep: Mark
  /** Frees its place among the bulk reads. */
  leaveBulk?: () => void
}

/** Runs the disk work of a node in slices. The jobs take turns, so a long one does not hold up a short one. */
export class DiskWorker {
  readonly #clock: Clock
  readonly #timers: Pick<Timers, 'soon'>
  readonly #ready: Job[] = []
  readonly #bulk = new TaskQueue(BULK_AT_A_TIME)
  readonly #syncs = new TaskQueue(SYNCS_AT_A_TIME)
  /** How much of this turn's slice is used; undefined before its first step. */
  #usedMs: number | undefined
  #isStepping = false

  constructor(clock: Clock, timers: Pick<Timers, 'soon'>) {
    this.#clock = clock
    this.#timers = timers
  }

  /** Begins within this call if the slice has room. Resolves with undefined if the work is given up. */
  run<T>(work: DiskWork<T>, conditions: WorkConditions = {}): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      this.#add({ ...conditions, work, resume: () => work.next(), resolve, reject, lastStep: takeMark() })
    })
  }

  #add(job: Job): void {
    this.#ready.push(job)
    this.#runSlice()
  }

  #runSlice(): void {
    if (this.#isStepping || this.#ready.length === 0) return
    if (this.#usedMs === undefined) {
      this.#usedMs = 0
      this.#timers.soon(() => {
        this.#usedMs = undefined
        this.#runSlice()
      })
    }
    this.#isStepping = true
    while (this.#ready.length > 0 && this.#usedMs < SHARED_MS.diskWork) {
      const startMs = this.#clock.monotonicMs()
      this.#step(this.#ready.shift()!)
      this.#usedMs += this.#clock.monotonicMs() - startMs
    }
    this.#isStepping = false
  }

  #step(job: Job): void {
    try {
      const step = mayGoOn(job) ? job.resume() : job.work.return(undefined)
      job.lastStep = takeMark()
      job.resume = () => job.work.next()
      if (step.done) {
        job.leaveBulk?.()
        job.resolve(step.value)
      } else if (step.value === undefined) this.#ready.push(job)
      else this.#queue(job, step.value)
    } catch (error) {
      job.leaveBulk?.()
      job.reject(error)
    }
  }

  #queue(job: Job, diskCall: DiskCall<unknown>): void {
    const start = () => this.#call(job, diskCall)
    const startBulk = (leave: () => void) => {
      job.leaveBulk = leave
      void start()
    }
    if (diskCall.isSync) this.#syncs.add(start)
    else if ((diskCall.readBytes ?? 0) < BULK_BYTES || job.leaveBulk !== undefined) void start()
    else this.#bulk.add(() => new Promise(startBulk))
  }

  async #call(job: Job, diskCall: DiskCall<unknown>): Promise<void> {
    job.resume = () => job.work.return(undefined)
    try {
      if (mayGoOn(job)) {
        const result = await diskCall.later()
        job.resume = () => job.work.next(result)
      }
    } catch (error) {
      job.resume = () => job.work.throw(error)
    }
    this.#add(job)
  }
}

const mayGoOn = (job: Job): boolean => job.isWanted?.(job.lastStep) !== false
