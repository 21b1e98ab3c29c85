import { Violation } from './violation.ts'
import type { World } from './world.ts'

/**
 * The time within which the cluster must become healthy when no faults are being injected. `findUnhealthy` defines what
 * healthy means.
 */
const PROGRESS_WITHIN_MS = 60_000
const LOOK_EVERY_MS = 250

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
