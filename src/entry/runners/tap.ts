import { errorOf } from './failures.ts'
import type { EndTest, Fixture } from './fixture.ts'

type Define = (...args: unknown[]) => unknown

/** The part of a test of tap that is used. */
interface Test extends Record<'test' | 'only' | 'skip' | 'todo', Define> {
  readonly name: string
  readonly options: { readonly timeout?: number; readonly cb?: unknown }
  passing(): boolean
  setTimeout(limitMs: number): void
  before(work: () => unknown): void
  beforeEach(work: (t: Test) => unknown): void
  afterEach(work: (t: Test) => unknown): void
  teardown(work: () => unknown): void
  comment(text: string): void
}

/** The hooks do all the work, so that a test may end in any of tap's ways: by a promise, a plan or `t.end()`. */
export function tapTest(fixture: Fixture, { t: root }: { readonly t: Test }): unknown {
  const bodies = new Set<unknown>()
  const ends = new WeakMap<Test, EndTest>()
  root.before(() => fixture.open())
  root.teardown(() => fixture.close())
  root.beforeEach(async (t) => {
    const isOwn = bodies.has(t.options.cb)
    ends.set(t, isOwn ? (await fixture.begin(() => t.options.timeout)).end : await fixture.enter())
    if (fixture.isInTest) Object.assign(t, fixture.context)
  })
  root.afterEach(async (t) => {
    // tap would count the wait for the services as time of the test.
    t.setTimeout(0)
    const verdict = await ends.get(t)?.(!t.passing(), t.name)
    if (verdict?.crash) throw errorOf(verdict)
    if (verdict) t.comment(verdict.report)
  })
  const adapt =
    (name: 'test' | 'only' | 'skip' | 'todo'): Define =>
    (...args) => {
      for (const body of args) if (typeof body === 'function') bodies.add(body)
      return root[name](...args)
    }
  return Object.assign(adapt('test'), { only: adapt('only'), skip: adapt('skip'), todo: adapt('todo') })
}
