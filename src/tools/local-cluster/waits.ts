import { ExpectedError } from '../../../protocol/expected-error.ts'
import { fromTemporal } from '../../base/temporal.ts'
import type { Timers } from '../../base/time.ts'
import { pause } from '../../base/time.ts'
import { noSuch } from '../../base/words.ts'
import type { WaitOptions } from './types.ts'

/** The error that a method such as `waitForMessages` rejects with when it times out. */
export class WaitTimeout extends ExpectedError {
  override readonly name = 'WaitTimeout'
}

/** What was being read has lost its node or its log. */
export class Interrupted extends Error {}

/** Lets an interrupted read count as one that has found nothing. */
export function unlessInterrupted(error: unknown): undefined {
  if (!(error instanceof Interrupted)) throw error
}

/** The options that every wait takes. */
export const WAIT_OPTIONS = ['timeoutMs', 'signal'] as const

/** Throws the reason of a signal that is aborted already. */
export function checkSignal({ signal }: WaitOptions): void {
  if (signal !== undefined && typeof signal?.throwIfAborted !== 'function')
    throw new TypeError(`signal must be an AbortSignal, got ${signal}`)
  signal?.throwIfAborted()
}

/** Refuses unknown options, so that a misspelt one is not ignored. */
export function checkOptionNames(options: object, known: readonly string[]): void {
  if (options === null || typeof options === 'string' || (Array.isArray(options) && options.length > 0))
    throw new TypeError(`the options are an object with any of ${known.join(', ')}`)
  const unknown = Object.keys(options).find((name) => !known.includes(name))
  if (unknown !== undefined) throw new TypeError(noSuch('option', unknown, known))
}

/** Refuses an option that is given, but is no list of names. */
export function checkNames(option: string, names: unknown, example: string, { mayBeEmpty = false } = {}): void {
  if (names === undefined) return
  if (!(Array.isArray(names) && (mayBeEmpty || names.length > 0) && names.every((name) => typeof name === 'string')))
    throw new TypeError(`${option} must be a list of names, such as ['${example}']`)
}

export const DEFAULT_TIMEOUT_MS = 10_000
/**
 * How long a call such as `waitForMessages` waits before it logs a warning. The warning must appear before Vitest or
 * Jest ends the test, which by default happens after 5 seconds. Calls with their own `timeoutMs` log no warning.
 */
const REPORT_AFTER_MS = 4000
const LOOK_AGAIN_MS = 5
/** A shorter time limit does not cut off the first look, so that a wait whose condition holds succeeds. */
const FIRST_LOOK_MS = 2000
/** What a wait gets even at the very end of its test. */
const LEAST_LEFT_MS = 100
/** A wait that has looked this often, as for a client's commit interval, goes on at a slower pace. */
const SLOW = { afterLooks: 50, lookAgainMs: 20 }

/**
 * Describes how far a wait such as `waitForMessages` has got, and optionally why it is stuck. The text goes into
 * warnings and errors about the wait.
 */
type Progress = () => string | readonly [state: string, cause: string | undefined]

/** Says why a wait goes on. It is a function if the words cost too much for each look. */
export type Cause = string | (() => string)

export const wordsOf = (cause: Cause): string => (typeof cause === 'string' ? cause : cause())

export type Subject = { readonly topic: string } | { readonly groupId: string }
/** A wait for several groups knows only as it goes which of them it is about. */
type SubjectOf = Subject | (() => Subject | undefined)

type Tell = (text: string, history?: readonly string[]) => void

interface PendingWait {
  report(): void
  abort(when: string): void
  fail(cause: string): void
}

/**
 * Tracks calls such as `waitForMessages`, and warns when one is slow or still pending at a broker reset or stop.
 * Without the warning, a test that hits the test runner's timeout would give no clue about what it was waiting for.
 */
export class Waits {
  /** Returns the lines that end the message of a wait that is slow or has timed out. */
  historyOf: (subject: Subject) => Promise<string[]> = async () => []
  /** Returns the time that the running test has left for its waits, if that is known. */
  leftMs: () => number | undefined = () => undefined
  /** Returns why no wait can succeed any more, such as the exit of a service. */
  failure: () => string | undefined = () => undefined
  readonly #timers: Timers
  readonly #report: Tell
  readonly #untilMs: number
  readonly #pending = new Set<PendingWait>()
  #outage: Promise<unknown> | undefined

  /**
   * @param report logs a warning about a call such as `waitForMessages` that is taking long, or that is interrupted by
   *   a broker reset or stop. Each call gets at most one warning.
   * @param untilMs the default time limit of `until`
   */
  constructor(timers: Timers, report: Tell, untilMs = DEFAULT_TIMEOUT_MS) {
    this.#untilMs = untilMs
    this.#timers = timers
    this.#report = report
  }

  /** Calls `look` until it returns a value. Rejects with WaitTimeout, by default after 10 seconds. */
  async until<T>(
    look: () => T | undefined | Promise<T | undefined>,
    progress: Progress,
    options: WaitOptions = {},
    subject?: SubjectOf,
    defaultMs = this.#untilMs,
  ) {
    checkSignal(options)
    let hasEnded = false
    const looked = Promise.withResolvers<void>()
    const poll = async (): Promise<T> => {
      let found = await this.outsideOutage(look)
      if (found === undefined) looked.resolve()
      for (let looks = 0; found === undefined && !hasEnded; looks++) {
        if (looks > 0) await pause(this.#timers, looks < SLOW.afterLooks ? LOOK_AGAIN_MS : SLOW.lookAgainMs)
        if (!hasEnded) found = await this.outsideOutage(look)
      }
      return found as T
    }
    try {
      return await this.for(poll(), progress, options, defaultMs, subject, looked.promise)
    } finally {
      hasEnded = true
    }
  }

  /** Waits until `obstacle` returns undefined. A warning or a timeout has `state` and the last obstacle. */
  async untilNo(
    obstacle: () => Cause | undefined | Promise<Cause | undefined>,
    state: string,
    options: WaitOptions = {},
    defaultMs = this.#untilMs,
    subject?: SubjectOf,
  ): Promise<void> {
    let cause: Cause | undefined
    const look = async (): Promise<true | undefined> => {
      cause = await obstacle()
      return cause === undefined || undefined
    }
    await this.until(look, () => [state, cause && wordsOf(cause)], options, subject, defaultMs)
  }

  /** Like `untilNo`, for a cluster that a test may keep from settling on purpose: it warns, but does not time out. */
  async patiently(limitMs: number, obstacle: () => string | undefined): Promise<void> {
    await this.untilNo(obstacle, 'the cluster has not settled', {}, limitMs).catch((error) => {
      if (!(error instanceof WaitTimeout)) throw error
    })
  }

  /** Resolves when a condition holds, or at the latest after `limitMs`. A timeout does not cause a rejection. */
  async atMost(limitMs: number, holds: () => boolean): Promise<void> {
    for (let waitedMs = 0; waitedMs < limitMs && !holds(); waitedMs += LOOK_AGAIN_MS)
      await pause(this.#timers, LOOK_AGAIN_MS)
  }

  /** Like `atMost`, and resolves with the obstacle that is left. A stop of the broker neither rejects nor reports it. */
  async obstacleAfter(limitMs: number, obstacle: () => string | undefined): Promise<string | undefined> {
    let isOver = false
    const timer = this.#timers.after(limitMs, () => {
      isOver = true
    })
    try {
      for (; ; await pause(this.#timers, LOOK_AGAIN_MS)) {
        const left = obstacle()
        if (left === undefined || isOver) return left
      }
    } finally {
      timer.cancel()
    }
  }

  /**
   * Returns the outcome of `work`, but rejects with Interrupted if `isLost` holds while it is pending, or when it fails.
   * What a killed node has begun never settles.
   */
  unless<T>(isLost: () => boolean, work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const look = (): void => {
        if (isLost()) reject(new Interrupted())
        else timer = this.#timers.after(SLOW.lookAgainMs, look)
      }
      let timer = this.#timers.after(SLOW.lookAgainMs, look)
      void work.then(resolve, (error) => reject(isLost() ? new Interrupted() : error)).finally(() => timer.cancel())
    })
  }

  /**
   * Returns the outcome of `result`, but rejects if the time limit expires or the broker stops before `result` settles.
   * @param looked resolves when the first look has found nothing
   */
  for<T>(
    result: Promise<T>,
    progress: Progress,
    options: WaitOptions,
    defaultMs = Infinity,
    subjectOf?: SubjectOf,
    looked?: Promise<void>,
  ): Promise<T> {
    const { timeoutMs: own = defaultMs, signal } = options
    const ownMs = fromTemporal('timeoutMs', 'duration', own)
    const leftMs = Math.max(Math.round(this.leftMs() ?? Infinity), LEAST_LEFT_MS)
    const timeoutMs = Math.min(ownMs, leftMs)
    const limit = ` after ${timeoutMs} ms${leftMs < ownMs ? ', near the time limit of the test' : ''}`
    const stateNow = () => (this.#outage ? ['the wait has not ended', 'the broker is restarting'] : [progress()].flat())
    const describe = (when: string) => {
      const [state, cause] = stateNow()
      return `${state}${when}${cause === undefined ? '' : `: ${cause}`}`
    }
    const tell = (when: string, use: Tell) => {
      const text = describe(when)
      const subject = typeof subjectOf === 'function' ? subjectOf() : subjectOf
      if (subject === undefined) return use(text)
      this.historyOf(subject).then(
        (history) => use(text, history),
        () => use(text),
      )
    }
    return new Promise<T>((resolve, reject) => {
      let isReported = false
      const report: Tell = (...told) => {
        if (!isReported) this.#report(...told)
        isReported = true
      }
      let looking = looked
      void looked?.then(() => (looking = undefined))
      const afterLook = (act: () => void): void =>
        looking ? void looking.then(() => this.#pending.has(wait) && act()) : act()
      const wait: PendingWait = {
        report: () => afterLook(() => report(describe(''))),
        abort: (when) => end(reject)(new Error(describe(when))),
        fail: (cause) => afterLook(() => end(reject)(new Error(`${stateNow()[0]}: ${cause}`))),
      }
      const fail: Tell = (text, history = []) => reject(new WaitTimeout([text, ...history].join('\n')))
      const timeOut = () => end((when: string) => tell(when, fail))(limit)
      const cancel = () => end(reject)(signal!.reason)
      const firstMs = looked ? Math.min(FIRST_LOOK_MS, leftMs) : 0
      const timers = [this.#timers.after(Math.max(timeoutMs, firstMs), timeOut)]
      if (timeoutMs < firstMs) timers.push(this.#timers.after(timeoutMs, () => afterLook(timeOut)))
      if (options.timeoutMs === undefined && leftMs === Infinity)
        timers.push(this.#timers.after(REPORT_AFTER_MS, () => tell('', report)))
      const end =
        <Outcome>(settle: (outcome: Outcome) => void) =>
        (outcome: Outcome) => {
          this.#pending.delete(wait)
          for (const timer of timers) timer.cancel()
          signal?.removeEventListener('abort', cancel)
          settle(outcome)
        }
      this.#pending.add(wait)
      result.then(end(resolve), end(reject))
      signal?.addEventListener('abort', cancel)
      if (!(timeoutMs >= 0))
        end(reject)(new RangeError(`timeoutMs must be a number of milliseconds, 0 or more, got ${ownMs}`))
      this.checkFailure()
    })
  }

  /** Makes the waits look again only after `work`, during which no broker runs. Their time limits run on. */
  async suspendedDuring(work: () => Promise<void>): Promise<void> {
    const done = work().finally(() => {
      this.#outage = undefined
    })
    this.#outage = done.catch(() => {})
    await done
  }

  /** Calls `look` when no restart is under way, and again if one makes it fail. */
  async outsideOutage<T>(look: () => T | Promise<T>): Promise<T> {
    for (;;) {
      if (this.#outage) await this.#outage
      try {
        return await look()
      } catch (error) {
        if (!this.#outage) throw error
      }
    }
  }

  /** Rejects the pending waits if there is a `failure`. */
  checkFailure(): void {
    const cause = this.failure()
    if (cause !== undefined) for (const wait of this.#pending) wait.fail(cause)
  }

  reportPending(): void {
    for (const wait of this.#pending) wait.report()
  }

  /** Rejects all pending calls that wait for a condition, such as `waitForMessages`. */
  abort(): void {
    for (const wait of this.#pending) wait.abort(' at the stop of the broker')
  }

  /** Returns a function that rejects the waits that have begun since this call, and are still pending. */
  scope(when: string): () => void {
    const earlier = new Set(this.#pending)
    return () => {
      for (const wait of this.#pending) if (!earlier.has(wait)) wait.abort(when)
    }
  }
}
