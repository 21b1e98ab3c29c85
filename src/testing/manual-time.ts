import { reactionsDone } from '../base/system/time.ts'
import type { Clock, Timer, Timers } from '../base/time.ts'

/** Default start time: 2026-01-01T00:00:00Z. */
const START_MS = 1767225600000

interface Scheduled extends Timer {
  atMs: number
  order: number
  task: (() => void) | undefined
}

/**
 * A clock that moves only when a test advances it. Timers run in the order of their due times. Timers with equal due
 * times run in the order in which they were set. While a timer runs, the clock shows that timer's due time. `advance`
 * is synchronous, so no promise callback runs during a call of `advance`. Use `run` or `settle` to let promise
 * callbacks run.
 */
export class ManualTime implements Clock, Timers {
  #elapsedMs = 0
  #startMs: number
  #order = 0
  readonly #heap: Scheduled[] = []
  #soon: (() => void)[] = []

  constructor(startMs: number = START_MS) {
    this.#startMs = startMs
  }

  wallMs(): number {
    return this.#startMs + this.#elapsedMs
  }

  monotonicMs(): number {
    return this.#elapsedMs
  }

  /** Changes only the wall clock, as an operator or NTP does. */
  setWallMs(wallMs: number): void {
    this.#startMs = wallMs - this.#elapsedMs
  }

  after(delayMs: number, task: () => void): Timer {
    const scheduled: Scheduled = {
      atMs: this.#elapsedMs + Math.max(0, delayMs),
      order: this.#order++,
      task,
      cancel() {
        this.task = undefined
      },
    }
    push(this.#heap, scheduled)
    return scheduled
  }

  soon(task: () => void): void {
    this.#soon.push(task)
  }

  /** Number of pending timers. */
  get pending(): number {
    return this.#heap.reduce((count, { task }) => (task === undefined ? count : count + 1), 0)
  }

  /** Monotonic time of the next timer; undefined if there is none. */
  get nextMs(): number | undefined {
    while (this.#heap.length > 0 && this.#heap[0]!.task === undefined) pop(this.#heap)
    return this.#heap[0]?.atMs
  }

  /**
   * Advances the clock by `ms`, and runs the timers that become due. Tasks queued with `soon` run before the timers.
   * Promise callbacks do not run in between.
   */
  advance(ms: number): void {
    const untilMs = this.#elapsedMs + ms
    this.#drainSoon()
    while (this.#runNext(untilMs)) this.#drainSoon()
    this.#elapsedMs = untilMs
  }

  /**
   * Moves the clock forward by `ms` and runs the timers that become due. Unlike `advance`, it also runs pending promise
   * callbacks after each timer.
   */
  async run(ms: number): Promise<void> {
    const untilMs = this.#elapsedMs + ms
    await this.settle()
    while (await this.step(untilMs));
    this.#elapsedMs = untilMs
  }

  /**
   * Runs the next timer that is due by `untilMs`, and then the tasks and promise callbacks that the timer has
   * triggered. Returns false if no timer is due.
   */
  async step(untilMs: number): Promise<boolean> {
    if (!this.#runNext(untilMs)) return false
    await this.settle()
    return true
  }

  /**
   * Runs the tasks that were scheduled with `soon`, and pending promise callbacks, until none is left. The clock does
   * not move.
   */
  async settle(): Promise<void> {
    do {
      this.#drainSoon()
      await reactionsDone()
    } while (this.#soon.length > 0)
  }

  #runNext(untilMs: number): boolean {
    const nextMs = this.nextMs
    if (nextMs === undefined || nextMs > untilMs) return false
    const { task } = pop(this.#heap)!
    this.#elapsedMs = nextMs
    task!()
    return true
  }

  #drainSoon(): void {
    while (this.#soon.length > 0) {
      const tasks = this.#soon
      this.#soon = []
      for (const task of tasks) task()
    }
  }
}

function before(a: Scheduled, b: Scheduled): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order)
}

function push(heap: Scheduled[], item: Scheduled): void {
  let at = heap.push(item) - 1
  while (at > 0) {
    const parent = (at - 1) >> 1
    if (!before(item, heap[parent]!)) break
    heap[at] = heap[parent]!
    at = parent
  }
  heap[at] = item
}

function pop(heap: Scheduled[]): Scheduled | undefined {
  const first = heap[0]
  const last = heap.pop()
  if (first === undefined || last === undefined || heap.length === 0) return first
  let at = 0
  for (;;) {
    let child = 2 * at + 1
    if (child >= heap.length) break
    if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child++
    if (!before(heap[child]!, last)) break
    heap[at] = heap[child]!
    at = child
  }
  heap[at] = last
  return first
}
