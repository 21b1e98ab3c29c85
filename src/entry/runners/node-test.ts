import type * as NodeTest from 'node:test'
import { Script } from 'node:vm'
import { attach, errorOf } from './failures.ts'
import { type Fixture, HOOK_TIMEOUT_MS } from './fixture.ts'

type Define = (...args: unknown[]) => unknown
type Context = NodeTest.TestContext & { readonly error?: (Error & { cause?: unknown }) | null }
type Body = (context: Context, done?: (error?: unknown) => void) => unknown

const HOOK = { timeout: HOOK_TIMEOUT_MS }

/** The limit of `--test-timeout`. Before Node 24 that holds for a whole file. */
function defaultLimitMs(): number | undefined {
  if (Number.parseInt(process.versions.node, 10) < 24) return undefined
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

export function nodeTest(fixture: Fixture, { test, before, beforeEach, after }: typeof NodeTest): unknown {
  before(() => fixture.open(), HOOK)
  beforeEach(() => fixture.prepare(), HOOK)
  after(() => fixture.close(), HOOK)

  const wrap = (body: Body, limitMs: number | undefined) => async (t: Context) => {
    let isOver = false
    const { context, end } = await fixture.begin(() => (isOver ? undefined : (limitMs ?? defaultLimitMs())))
    // This hook also runs when the runner has ended the test.
    t.after(async () => {
      const { error } = t
      const verdict = await end(Boolean(error))
      if (verdict === undefined) return
      if (!error) throw errorOf(verdict)
      if (!attach(error.cause, verdict)) error.cause = errorOf({ ...verdict, crash: error.message })
    }, HOOK)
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
  const adapted = Object.assign(adapt(test as Define), Object.fromEntries(variants))
  return Object.defineProperty(adapted, fixture.name, { get: () => fixture.running })
}
