import type { Timers } from '../base/time.ts'
import type { WaitOptions } from './controls.ts'

/** What was waited for did not happen in time. */
export class WaitTimeout extends Error {
  override readonly name = 'WaitTimeout'
}

/** Refuses unknown options, so that a misspelt one is not ignored. */
export function checkWaitOptions(options: object, known: readonly string[] = ['timeoutMs']): void {
  const unknown = Object.keys(options).find((name) => !known.includes(name))
  if (unknown !== undefined) throw new TypeError(`there is no option ${unknown}: ${known.join(', ')}`)
}

const DEFAULT_TIMEOUT_MS = 10_000
const LOOK_AGAIN_MS = 5

/**
 * Looks again until there is something, and returns it.
 *
 * @param seen says what there is instead, for the error
 */
export async function waitFor<T>(
  timers: Timers,
  look: () => T | undefined | Promise<T | undefined>,
  seen: () => string,
  { timeoutMs = DEFAULT_TIMEOUT_MS }: WaitOptions,
): Promise<T> {
  let isLate = false
  const limit = timers.after(timeoutMs, () => {
    isLate = true
  })
  try {
    for (;;) {
      const found = await look()
      if (found !== undefined) return found
      if (isLate) throw new WaitTimeout(`${seen()} after ${timeoutMs} ms`)
      await new Promise<void>((resolve) => timers.after(LOOK_AGAIN_MS, resolve))
    }
  } finally {
    limit.cancel()
  }
}
