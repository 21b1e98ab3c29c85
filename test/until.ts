import { setTimeout as pause } from 'node:timers/promises'

const LIMIT_MS = 120_000
const POLL_MS = 10

/** Calls `look` until it returns a truthy value, and returns that value. */
export async function until<T>(look: () => T | Promise<T>, pollMs = POLL_MS): Promise<Exclude<NonNullable<T>, false>> {
  for (const deadline = performance.now() + LIMIT_MS; performance.now() < deadline; await pause(pollMs)) {
    const found = await look()
    if (found) return found as Exclude<NonNullable<T>, false>
  }
  throw new Error(`never true: ${look}`)
}

/** Repeats a request until `isWanted` accepts its result. Like a client, it also retries after an error. */
export async function eventually<T>(ask: () => Promise<T>, isWanted: (answer: T) => boolean): Promise<T> {
  const { answer } = await until(() =>
    ask().then(
      (answer) => isWanted(answer) && { answer },
      () => false as const,
    ),
  )
  return answer
}
