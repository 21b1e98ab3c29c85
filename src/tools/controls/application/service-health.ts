// Finds out at the end of a test how its services have fared.
import type { Clock, Timers } from '../../../base/time.ts'
import { pause } from '../../../base/time.ts'
import { findGroup } from '../../local-cluster/groups.ts'
import { wasExpelled } from './deliveries.ts'
import { GroupProgress, type GroupSources } from './group-progress.ts'

/** The time for a handler and its commit, from the end of the test. */
const COMMIT_MS = 1000
/** The time for the same after a record was delivered again. */
const RETRY_MS = 1500
/** The time for a service to come back, and the most that a test's end may take. */
const MAX_MS = 3000
/** The pause between two looks is this share of the time so far, since most services are about to commit. */
const PAUSE = { share: 0.1, leastMs: 1, mostMs: 20 }
/** Counting the deliveries reads the journals. */
const COUNT_EVERY_MS = 100

export interface ServiceHealth {
  /** False also if the test expects the crash. */
  readonly hasCrashed: boolean
  /** Whether the next test should get a new instance of the service. */
  readonly isSpent: boolean
}

/**
 * Gives the services a short time to finish their records. One has crashed if its client is gone, or if it keeps fetching
 * a record that it does not commit. After a failed test, each service that is behind is spent.
 */
export async function healthOf(
  sources: GroupSources,
  { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
  groupIds: readonly string[],
  hasTestFailed: boolean,
): Promise<ServiceHealth[]> {
  const startMs = clock.monotonicMs()
  const watches = groupIds.map((groupId) => new ServiceWatch(sources, groupId, hasTestFailed))
  const pauseMs = (): number => Math.min(PAUSE.mostMs, PAUSE.leastMs + PAUSE.share * (clock.monotonicMs() - startMs))
  for (; ; await pause(timers, pauseMs())) {
    const found: (ServiceHealth | undefined)[] = []
    for (const watch of watches) found.push(await watch.look(clock.monotonicMs() - startMs))
    if (found.every((health) => health !== undefined)) return found
  }
}

class ServiceWatch {
  readonly #sources: GroupSources
  readonly #groupId: string
  readonly #hasTestFailed: boolean
  #untilMs = COMMIT_MS
  #counted: { readonly atMs: number; readonly repeats: number } | undefined
  #isRepeating = false

  constructor(sources: GroupSources, groupId: string, hasTestFailed: boolean) {
    this.#sources = sources
    this.#groupId = groupId
    this.#hasTestFailed = hasTestFailed
  }

  /** Returns undefined while it is too early to say. */
  async look(atMs: number): Promise<ServiceHealth | undefined> {
    const { view, known } = this.#sources
    const groupId = this.#groupId
    if (known.isExcused(groupId)) return { hasCrashed: false, isSpent: true }
    const group = await findGroup(view, groupId)
    const progress = await GroupProgress.of(this.#sources, groupId, group)
    if (progress === undefined) return atMs < MAX_MS ? undefined : { hasCrashed: false, isSpent: true }
    if (known.goneSince(groupId, group) !== undefined) {
      // The coordinator has removed members whose clients run, as after `clock.advance` or `reset`.
      const wasRemoved = () => known.find(groupId)!.isEvicted || wasExpelled(this.#sources.journals, groupId)
      if (known.hasOpenLink(groupId) && wasRemoved()) return { hasCrashed: false, isSpent: true }
      return atMs < MAX_MS && !this.#hasTestFailed ? undefined : { hasCrashed: true, isSpent: true }
    }
    const lag = (await progress.unknownTopics()) ?? (await progress.lag(progress.topics))
    if (lag === undefined) return { hasCrashed: false, isSpent: false }
    if (!this.#hasTestFailed) await this.#count(progress, atMs)
    if (atMs < this.#untilMs) return undefined
    const isFailing = this.#isRepeating && (await progress.repeats()).isUnusual
    return { hasCrashed: isFailing, isSpent: this.#isRepeating || this.#hasTestFailed }
  }

  async #count(progress: GroupProgress, atMs: number): Promise<void> {
    const before = this.#counted
    if (atMs - (before?.atMs ?? 0) < COUNT_EVERY_MS) return
    const { repeats } = await progress.repeats()
    this.#counted = { atMs, repeats }
    if (before === undefined || repeats <= before.repeats) return
    this.#isRepeating = true
    this.#untilMs = Math.min(MAX_MS, atMs + RETRY_MS)
  }
}
