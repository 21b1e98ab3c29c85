import { attach, errorOf } from './failures.ts'
import { type Fixture, HOOK_TIMEOUT_MS, type RunningTest } from './fixture.ts'

type Hook = (work: () => Promise<void>, timeoutMs: number) => void
type Body = (...args: unknown[]) => unknown
type Define = (name: unknown, body?: Body, timeoutMs?: number) => unknown

/** The part of the module `@jest/globals` that is used. */
export interface Jest {
  readonly test: Define
  readonly beforeAll: Hook
  readonly beforeEach: Hook
  readonly afterEach: Hook
  readonly afterAll: Hook
}

interface Attempt {
  readonly test: RunningTest
  /** Undefined while the body runs, and so after Jest has ended it. */
  outcome?: { readonly error: unknown } | 'passed'
}

/** Jest has no function that tells its default time limit. Without its state, the waits keep their own limits. */
function defaultLimitMs(): number | undefined {
  const key = Object.getOwnPropertySymbols(globalThis).find(({ description }) => description === 'JEST_STATE_SYMBOL')
  return key && Reflect.get(globalThis, key)?.testTimeout
}

async function finish({ test, outcome }: Attempt): Promise<void> {
  const verdict = await test.end(outcome !== 'passed')
  const error = typeof outcome === 'object' ? outcome.error : undefined
  // Jest writes its own message for an error of node:assert.
  const isRewritten = (error as Error | undefined)?.name === 'AssertionError'
  if (verdict && (isRewritten || !attach(error, verdict))) throw errorOf(verdict)
}

export function jestTest(fixture: Fixture, { test, beforeAll, beforeEach, afterEach, afterAll }: Jest): unknown {
  const attempts: Attempt[] = []
  beforeAll(() => fixture.open(), HOOK_TIMEOUT_MS)
  beforeEach(() => fixture.prepare(), HOOK_TIMEOUT_MS)
  afterEach(async () => {
    for (const attempt of attempts.splice(0)) await finish(attempt)
  }, HOOK_TIMEOUT_MS)
  afterAll(() => fixture.close(), HOOK_TIMEOUT_MS)

  // The wrapper has no parameters, so Jest passes it no `done`, but the row of `each`.
  const wrap =
    (body: Body, timeoutMs: number | undefined, isConcurrent: boolean): Body =>
    async (...row) => {
      if (isConcurrent) fixture.refuseConcurrency()
      let isOver = false
      const attempt: Attempt = {
        test: await fixture.begin(() => (isOver ? undefined : (timeoutMs ?? defaultLimitMs()))),
      }
      if (!isConcurrent) attempts.push(attempt)
      try {
        await body(...row, attempt.test.context)
        attempt.outcome = 'passed'
      } catch (error) {
        attempt.outcome = { error }
        throw error
      } finally {
        isOver = true
        // Jest runs no hooks for a concurrent test.
        if (isConcurrent) await finish(attempt)
      }
    }

  const adapt = (define: Define, isConcurrent: boolean): Define => {
    const adapted: Define = (name, body, timeoutMs) =>
      typeof body === 'function' ? define(name, wrap(body, timeoutMs, isConcurrent), timeoutMs) : define(name, body)
    for (const [name, variant] of Object.entries(define)) {
      const each = (...table: unknown[]): Define => adapt(variant(...table), isConcurrent)
      const own =
        name === 'each' ? each : name === 'todo' ? variant : adapt(variant, isConcurrent || name === 'concurrent')
      Reflect.set(adapted, name, own)
    }
    return adapted
  }
  return Object.defineProperty(adapt(test, false), fixture.name, { get: () => fixture.running })
}
