import { assert } from '../../base/assert.ts'
import { type Mark, takeMark } from '../changes.ts'
import type { LogHome } from '../files/side-file.ts'

/** The jobs that change the segments of a log, the most urgent first. Writes with acks=all wait for a truncation. */
type JobKind = 'truncation' | 'retention' | 'repair' | 'compaction'

export interface Job {
  readonly kind: JobKind
  /** When the job got the slot. */
  readonly mark: Mark
  /** Once this is false, the job must only remove its temporary files and end. Check it after each wait. */
  hasSlot(): boolean
}

interface Entry {
  readonly kind: JobKind
  readonly ended: Promise<void>
}

/**
 * Lets one job at a time change the segments of a log. A more urgent job takes the slot from a less urgent one. Repairs
 * and truncations wait for their turn. Retention and compaction recur anyway, so they ask first, and skip a busy log.
 */
export class JobSlot {
  readonly #home: Pick<LogHome, 'isClosed'>
  /** The jobs that have not ended, in the order of their arrival: waiting, running or cancelled. */
  readonly #entries: Entry[] = []
  #holder: Job | undefined

  constructor(home: Pick<LogHome, 'isClosed'>) {
    this.#home = home
  }

  get isIdle(): boolean {
    return this.#entries.length === 0
  }

  /** True while a truncation runs or waits. */
  get isTruncating(): boolean {
    return this.#holder?.kind === 'truncation' || this.#entries.some(({ kind }) => kind === 'truncation')
  }

  isHeldBy(kind: JobKind): boolean {
    return this.#holder?.kind === kind
  }

  /** Begins within this call, unless the job must wait. */
  async run<T>(kind: Exclude<JobKind, 'retention'>, work: (job: Job) => Promise<T>): Promise<T> {
    assert(kind !== 'compaction' || this.isIdle, 'a compaction cannot wait, since its plan would be outdated')
    if (this.isHeldBy('compaction')) this.cancelCopying()
    const { promise: ended, resolve: end } = Promise.withResolvers<void>()
    const entry = { kind, ended }
    this.#entries.push(entry)
    for (let ahead = this.#aheadOf(entry); ahead !== undefined; ahead = this.#aheadOf(entry)) await ahead.ended
    const job = this.#give(kind)
    try {
      return await work(job)
    } finally {
      this.#release(job)
      this.#entries.splice(this.#entries.indexOf(entry), 1)
      end()
    }
  }

  /** Runs a job of one step. The job that had the slot loses it. */
  runAtOnce<T>(kind: 'truncation' | 'retention', work: () => T): T {
    const job = this.#give(kind)
    try {
      return work()
    } finally {
      this.#release(job)
    }
  }

  /** Takes the slot from a compaction or a repair. */
  cancelCopying(): void {
    if (this.isHeldBy('compaction') || this.isHeldBy('repair')) this.#holder = undefined
  }

  /**
   * A cancelled job still removes its temporary files. Repairs and compactions use the same names, so a repair waits for
   * that. A truncation has its own names, and so never waits for a throttle or for another broker.
   */
  #aheadOf(entry: Entry): Entry | undefined {
    const next = this.#entries.find(({ kind }) => kind === 'truncation') ?? this.#entries[0]
    return next === entry ? undefined : next
  }

  #give(kind: JobKind): Job {
    assert(kind === 'truncation' || !this.isTruncating, `${kind} must not interrupt a truncation`)
    const job: Job = { kind, mark: takeMark(), hasSlot: () => this.#holder === job && !this.#home.isClosed }
    this.#holder = job
    return job
  }

  #release(job: Job): void {
    if (this.#holder === job) this.#holder = undefined
  }
}
