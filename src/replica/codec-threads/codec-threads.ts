import { Codec } from '../../../protocol/compression/codec.ts'
import type { NodeMemory } from '../../base/budgets/node-memory.ts'
import { CODEC_THREAD_BYTES } from '../../base/budgets/table.ts'
import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import type { SlabPool } from '../../base/slabs.ts'
import type { Timer } from '../../base/time.ts'
import { type SentRecords, targetCodec } from '../../log/operations/append/record-checks.ts'
import { CodecThread, MAX_JOB_BYTES } from './codec-thread.ts'
import type { ThreadOutcome } from './thread-check.ts'

const WORK = {
  /** Less than this, about half a millisecond, is not worth the two messages. */
  least: 128 * 1024,
  /** A further thread starts when this much has found no free thread within LOAD_MS. */
  starting: 8 * 1024 * 1024,
}
/** For each byte of a batch that is stored as sent. */
const WORK_OF_CHECK: Partial<Record<Codec, number>> = { [Codec.GZIP]: 4, [Codec.ZSTD]: 1 }
/** A batch waits for no thread behind one that costs this many times as much. The event loop is quicker then. */
const MUCH_COSTLIER = 8
/** The batches of a request take turns, each with a round trip, so a further one must be this many times the least. */
const FURTHER_FACTOR = 8
const LOAD_MS = 1000
/** A thread ends after one to two such periods without a batch. */
export const IDLE_MS = 10_000
/** After a thread has failed, none starts for this long. Each further failure doubles it. */
export const RETRY_MS = 10_000
const MAX_RETRY_MS = 3_600_000

export interface CodecThreadsOptions {
  readonly system: Pick<System, 'clock' | 'timers' | 'openThread' | 'limits'>
  readonly memory: Pick<NodeMemory, 'limitOf' | 'meter'>
  readonly slabs: SlabPool
  readonly logger: Logger
  /** Returns the most threads. It is called once, for the first batch that is worth a thread. */
  count(): number
}

interface Member {
  readonly thread: CodecThread
  state: 'starting' | 'free' | 'busy'
  wasUsed: boolean
  /** That of the batch that it has, or 0. */
  work: number
}

interface Waiting {
  readonly records: SentRecords
  readonly work: number
  resolve(outcome: ThreadOutcome | undefined): void
}

/** Estimates what a check costs, in bytes for lz4 to compress. It is 0 where a thread gains nothing (ADR 12). */
function workOf({ sent, config }: SentRecords): number {
  const { codec, start } = sent[0]!
  const bytes = sent.at(-1)!.end - start
  const target = targetCodec(codec, config)
  if (bytes > MAX_JOB_BYTES) return 0
  if (target === codec) return (WORK_OF_CHECK[codec] ?? 0) * bytes
  if (target === Codec.GZIP) return 16 * bytes
  if (codec !== Codec.NONE) return 4 * bytes
  return target === Codec.ZSTD ? 2 * bytes : bytes
}

/** The threads that check and recompress costly batches. They start under load, and end when they are idle (ADR 12). */
export class CodecThreads {
  /** The batches that threads have accepted. */
  accepted = 0
  readonly #options: CodecThreadsOptions
  readonly #work: typeof WORK
  readonly #members: Member[] = []
  /** At most one batch of each partition waits here, within the memory for requests. */
  readonly #waiting: Waiting[] = []
  #count: number | undefined
  #load = { sinceMs: Number.NEGATIVE_INFINITY, work: 0 }
  #noStartBeforeMs = Number.NEGATIVE_INFINITY
  #retryMs = RETRY_MS
  #idleTimer: Timer | undefined
  readonly #warned = new Set<string>()

  constructor(options: CodecThreadsOptions) {
    this.#options = options
    this.#work = options.system.limits?.threadWork ?? WORK
    options.memory.meter('codecThreads', () => this.#members.length * CODEC_THREAD_BYTES)
  }

  /**
   * Returns whether these records should go to `check`. No batch waits for a thread to start.
   * @param isFurther whether another batch of their request has gone to a thread
   */
  wants(records: SentRecords, isFurther: boolean): boolean {
    const work = workOf(records)
    if (work < this.#work.least * (isFurther ? FURTHER_FACTOR : 1)) return false
    this.#count ??= this.#options.system.openThread === undefined ? 0 : this.#options.count()
    if (this.#count === 0) return false
    const usable = this.#usable()
    if (usable.some(({ state }) => state === 'free')) return true
    if (usable.length < this.#count) this.#noteLoad(work)
    const isCostlier = (other: { readonly work: number }): boolean => other.work > MUCH_COSTLIER * work
    return usable.some(({ state }) => state === 'busy') && !usable.some(isCostlier) && !this.#waiting.some(isCostlier)
  }

  /** Resolves with undefined if no thread has answered, so that the event loop must do the work. */
  check(records: SentRecords): Promise<ThreadOutcome | undefined> {
    return new Promise((resolve) => {
      this.#waiting.push({ records, work: workOf(records), resolve })
      this.#dispatch()
    })
  }

  close(): void {
    this.#count = 0
    this.#idleTimer?.cancel()
    for (const member of [...this.#members]) this.#remove(member)
  }

  get #affordable(): number {
    return Math.floor(this.#options.memory.limitOf('codecThreads') / CODEC_THREAD_BYTES)
  }

  /** Threads whose memory stored state has taken get no more batches, and so end. */
  #usable(): Member[] {
    return this.#members.slice(0, this.#affordable)
  }

  #noteLoad(work: number): void {
    const nowMs = this.#options.system.clock.monotonicMs()
    if (nowMs - this.#load.sinceMs > LOAD_MS) this.#load = { sinceMs: nowMs, work: 0 }
    this.#load.work += work
    if (this.#load.work < this.#work.starting || nowMs < this.#noStartBeforeMs) return
    this.#load.work = 0
    if (this.#affordable === 0) {
      this.#warnOnce(
        'there is no memory for a codec thread, so the event loop does its work; give this node more memory, or set odradek.codec.threads to 0',
      )
    } else if (this.#members.length < this.#affordable && this.#members.every(({ state }) => state !== 'starting')) {
      this.#start()
    }
  }

  #start(): void {
    const member: Member = {
      thread: new CodecThread(this.#options.system.openThread!),
      state: 'starting',
      wasUsed: true,
      work: 0,
    }
    this.#members.push(member)
    this.#idleTimer ??= this.#options.system.timers.after(IDLE_MS, this.#endIdle)
    member.thread.start().then(
      () => this.#free(member),
      (error) => this.#failed(member, error),
    )
  }

  /** The first free thread gets each batch, so that those that the load does not need become idle. */
  #dispatch(): void {
    const usable = this.#usable()
    for (const member of usable) {
      if (member.state === 'free' && this.#waiting.length > 0) this.#run(member, this.#waiting.shift()!)
    }
    if (usable.every(({ state }) => state === 'starting'))
      for (const { resolve } of this.#waiting.splice(0)) resolve(undefined)
  }

  #run(member: Member, { records, work, resolve }: Waiting): void {
    member.state = 'busy'
    member.work = work
    member.wasUsed = true
    member.thread.check(records, this.#options.slabs).then(
      (outcome) => {
        if (typeof outcome.result !== 'string') this.accepted++
        resolve(outcome)
        this.#free(member)
      },
      (error) => {
        resolve(undefined)
        this.#failed(member, error)
      },
    )
  }

  #free(member: Member): void {
    member.state = 'free'
    member.work = 0
    this.#dispatch()
  }

  #failed(member: Member, error: Error): void {
    if (!this.#members.includes(member)) return
    this.#noStartBeforeMs = this.#options.system.clock.monotonicMs() + this.#retryMs
    this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS)
    this.#warnOnce('a codec thread has failed, so the event loop does its work; no record is affected', {
      reason: error.message,
    })
    this.#remove(member)
  }

  #remove(member: Member): void {
    this.#members.splice(this.#members.indexOf(member), 1)
    member.thread.end()
    this.#dispatch()
  }

  readonly #endIdle = (): void => {
    for (const member of [...this.#members]) {
      if (member.state === 'free' && !member.wasUsed) this.#remove(member)
      else member.wasUsed = false
    }
    this.#idleTimer = this.#members.length > 0 ? this.#options.system.timers.after(IDLE_MS, this.#endIdle) : undefined
  }

  #warnOnce(message: string, fields?: { reason: string }): void {
    if (!this.#warned.has(message)) this.#options.logger.warn(message, fields)
    this.#warned.add(message)
  }
}
