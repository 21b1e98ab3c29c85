import { AsyncResource } from 'node:async_hooks'
import type * as NodeTest from 'node:test'
import { Script } from 'node:vm'
import { attach, errorOf } from './failures.ts'
import { type EndTest, type Fixture, HOOK_TIMEOUT_MS } from './fixture.ts'

type Define = (...args: unknown[]) => unknown
type Context = NodeTest.TestContext & { readonly error?: (Error & { cause?: unknown }) | null }
type Body = (context: Context, done?: (error?: unknown) => void) => unknown

const HOOK = { timeout: HOOK_TIMEOUT_MS }
/** node:test skips the `after` hooks that follow a failed one, and an open broker would keep the process alive. */
const LAST_HOOKS_WITHIN_MS = 20_000
const LOOK_EVERY_MS = 100

/** The limit of `--test-timeout`. */
function defaultLimitMs(): number | undefined {
  return Number(/--test-timeout[= ](\d+)/.exec(process.execArgv.join(' '))?.[1]) || undefined
}

/** Calls a function from the place of `entry`'s caller: node:test takes that place for the location of the test. */
function callFromCallerOf(entry: Define, define: Define, args: unknown[]): unknown {
  const site: { stack?: string } = {}
  Error.captureStackTrace(site, entry)
  const [, filename, line, column] = /^ +at (?:.*? \()?(.+?):(\d+):(\d+)\)?$/m.exec(String(site.stack)) ?? []
  if (filename === undefined) return define(...args)
  const source = `(define, args) =>\n${' '.repeat(Number(column) - 1)}define(...args)`
  return new Script(source, { filename, lineOffset: Number(line) - 2 }).runInThisContext()(define, args)
}

/** This hook also runs when the runner has ended the test. */
function endAfter(t: Context, end: EndTest): void {
  t.after(async () => {
    const { error } = t
    const verdict = await end(Boolean(error), t.name)
    if (verdict === undefined) return
    if (!error) throw errorOf(verdict)
    if (!attach(error.cause, verdict)) error.cause = errorOf({ ...verdict, crash: error.message })
  }, HOOK)
}

/** `after` hooks run in the order of their definition. Returns a function that moves the broker's stop to their end. */
function closeLast(fixture: Fixture, after: typeof NodeTest.after): () => void {
  let timer: NodeJS.Timeout | undefined
  let moves = 0
  after(async (t) => {
    if (moves === 0) return fixture.close()
    await fixture.stopServices()
    let leftMs = LAST_HOOKS_WITHIN_MS
    timer = setInterval(() => {
      leftMs -= LOOK_EVERY_MS
      if (leftMs > 0 && !(t as Context).error && !t.signal.aborted) return
      clearTimeout(timer)
      void fixture.close()
    }, LOOK_EVERY_MS)
  }, HOOK)
  // node:test finds the suite of a hook by the asynchronous context.
  return AsyncResource.bind(() => {
    const move = ++moves
    after(async () => {
      if (move !== moves) return
      clearTimeout(timer)
      await fixture.close()
    }, HOOK)
  })
}

export function nodeTest(fixture: Fixture, { test, before, beforeEach, after }: typeof NodeTest): unknown {
  before(() => fixture.open(), HOOK)
  const moveClose = closeLast(fixture, after)
  beforeEach(async (t) => {
    // A failed start is reported by its own hook.
    await fixture.started().catch(() => {})
    // Bun would run the new hook after this test, and its older versions pass a hook no test.
    if (!process.versions.bun) moveClose()
    else if (!(t as Partial<Context> | undefined)?.after) return fixture.prepare()
    if (fixture.isInTest) Object.assign(t, fixture.context)
    endAfter(t as Context, await fixture.enter())
  }, HOOK)

  const wrap = (body: Body, limitMs: number | undefined) => async (t: Context) => {
    let isOver = false
    const { context, end } = await fixture.begin(() => (isOver ? undefined : (limitMs ?? defaultLimitMs())))
    endAfter(t, end)
    Object.assign(t, context)
    const withDone = (): Promise<void> =>
      new Promise((resolve, reject) => body.call(t, t, (error) => (error ? reject(error) : resolve())))
    try {
      await (body.length < 2 ? body.call(t, t) : withDone())
    } finally {
      isOver = true
    }
  }

  const adapt = (define: Define): Define =>
    function adapted(...args) {
      const options = args.find((one) => typeof one === 'object') as NodeTest.TestOptions | null | undefined
      const wrapped = args.map((one) =>
        typeof one === 'function'
          ? Object.defineProperty(wrap(one as Body, options?.timeout), 'name', { value: one.name })
          : one,
      )
      return callFromCallerOf(adapted, define, wrapped)
    }
  const variants = (['only', 'skip', 'todo'] as const).map((name) => [name, adapt(test[name] as Define)])
  return Object.assign(adapt(test as Define), Object.fromEntries(variants))
}
