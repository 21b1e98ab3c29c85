import { attach, errorOf } from './failures.ts'
import { type EndTest, type Fixture, HOOK_TIMEOUT_MS, type RunningTest } from './fixture.ts'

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

interface Block {
  readonly hooks: { readonly type: string; readonly fn: unknown }[]
}

interface State {
  readonly testTimeout?: number
  readonly currentDescribeBlock?: Block
  readonly currentlyRunningTest?: { readonly name: string; readonly errors: readonly unknown[] } | null
}

/**
 * Jest has no functions that tell this. Without its state, the waits keep their own limits, a plain test gets no report,
 * and the broker stops before the hooks below it.
 */
function jestState(): State {
  const key = Object.getOwnPropertySymbols(globalThis).find(({ description }) => description === 'JEST_STATE_SYMBOL')
  return (key && Reflect.get(globalThis, key)) ?? {}
}

/** Jest runs `afterAll` hooks in the order of their definition. It has listed them by now, so their contents move. */
function runLast(block: Block | undefined, work: unknown): void {
  const hooks = block?.hooks.filter(({ type }) => type === 'afterAll') ?? []
  const sorted = hooks
    .map((hook) => ({ ...hook }))
    .sort((one, other) => Number(one.fn === work) - Number(other.fn === work))
  for (const [at, hook] of hooks.entries()) Object.assign(hook, sorted[at])
}

async function finish({ test, outcome }: Attempt): Promise<void> {
  const verdict = await test.end(outcome !== 'passed', jestState().currentlyRunningTest?.name)
  const error = typeof outcome === 'object' ? outcome.error : undefined
  // Jest writes its own message for an error of node:assert.
  const isRewritten = (error as Error | undefined)?.name === 'AssertionError'
  if (verdict && (isRewritten || !attach(error, verdict))) throw errorOf(verdict)
}

export function jestTest(fixture: Fixture, { test, beforeAll, beforeEach, afterEach, afterAll }: Jest): unknown {
  const attempts: Attempt[] = []
  const entered: EndTest[] = []
  const block = jestState().currentDescribeBlock
  const close = (): Promise<void> => fixture.close()
  beforeAll(() => {
    runLast(block, close)
    return fixture.open()
  }, HOOK_TIMEOUT_MS)
  beforeEach(async () => void entered.push(await fixture.enter()), HOOK_TIMEOUT_MS)
  afterEach(async () => {
    const current = jestState().currentlyRunningTest
    const verdict = await entered.pop()?.(Boolean(current?.errors.length), current?.name)
    if (verdict) throw errorOf(verdict)
    for (const attempt of attempts.splice(0)) await finish(attempt)
  }, HOOK_TIMEOUT_MS)
  afterAll(() => fixture.stopServices(), HOOK_TIMEOUT_MS)
  afterAll(close, HOOK_TIMEOUT_MS)

  // The wrapper has no parameters, so Jest passes it no `done`, but the row of `each`.
  const wrap =
    (body: Body, timeoutMs: number | undefined, isConcurrent: boolean): Body =>
    async (...row) => {
      if (isConcurrent) fixture.refuseConcurrency()
      let isOver = false
      const attempt: Attempt = {
        test: await fixture.begin(() => (isOver ? undefined : (timeoutMs ?? jestState().testTimeout))),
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
  return adapt(test, false)
}
