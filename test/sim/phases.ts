import { Violation } from './violation.ts'
import type { World } from './world.ts'

/**
 * The time within which the cluster must become healthy when no faults are being injected. `findUnhealthy` defines what
 * healthy means.
 */
const PROGRESS_WITHIN_MS = 60_000
const LOOK_EVERY_MS = 250
const STALLING_MS = 3000

/**
 * Advances the simulation until `missing`, which lists unmet conditions, returns an empty list. Fails the run if that
 * takes longer than `withinMs`.
 */
export async function until(
  world: World,
  what: string,
  missing: () => string[],
  withinMs = PROGRESS_WITHIN_MS,
): Promise<void> {
  const limitMs = world.time.monotonicMs() + withinMs
  for (let left = missing(); left.length > 0; left = missing()) {
    if (world.violation !== undefined) return
    if (world.time.monotonicMs() > limitMs) {
      world.fail(new Violation('no progress', `${what}: not done after ${withinMs} ms: ${left.join('; ')}`))
      return
    }
    await world.run(LOOK_EVERY_MS)
  }
  world.trace.note('simulation', `${what}: done`)
}

/** Like `finished`, but syncs and reads may stall at first. Later they do not, since the work may wait for progress. */
export async function finishedWithStalls(world: World, what: string, work: Promise<void>): Promise<void> {
  const calm = (): void => {
    world.mayStall = false
  }
  world.mayStall = true
  const timer = world.time.after(STALLING_MS, calm)
  await finished(world, what, work)
  timer.cancel()
  calm()
}

/**
 * Advances the simulation until the promise `work` has settled. Returns false if the run has failed in the meantime.
 */
export async function finished(world: World, what: string, work: Promise<void>, withinMs?: number): Promise<boolean> {
  let isDone = false
  work.then(
    () => {
      isDone = true
    },
    (error) => world.fail(error),
  )
  await until(world, what, () => (isDone ? [] : [what]), withinMs)
  return world.violation === undefined
}
