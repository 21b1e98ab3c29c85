import { attach, errorOf } from './failures.ts'
import { type EndTest, type Fixture, HOOK_TIMEOUT_MS } from './fixture.ts'

type Hook = (work: (context: never) => Promise<void>, timeoutMs: number) => void
type Use = (value: unknown) => Promise<void>

interface Task {
  readonly name: string
  readonly context: object
  readonly timeout?: number
  readonly concurrent?: boolean
  readonly result?: { readonly hooks?: Readonly<Record<string, string>>; readonly errors?: readonly unknown[] }
}

interface Extendable {
  extend(...args: unknown[]): Extendable
}

/** The part of the module `vitest` that is used. */
export interface Vitest {
  readonly test: Extendable
  readonly beforeAll: Hook
  readonly beforeEach: Hook
  readonly afterAll: Hook
}

interface TestContext {
  readonly task: Task
  onTestFinished(work: () => Promise<void>, timeoutMs: number): void
}

/** Before Vitest 4.1, the fixtures of all `test` functions of a file share one namespace. */
let fixtures = 0

/** Returns what ends the attempt that begins now. */
function endOf(task: Task, end: EndTest): () => Promise<void> {
  const earlierErrors = task.result?.errors?.length ?? 0
  return async () => {
    const error = task.result?.errors?.[earlierErrors]
    const verdict = await end(error !== undefined, task.name)
    if (verdict && !attach(error, verdict)) throw errorOf(verdict)
  }
}

/** Vitest does not tell when the function of a test begins, but that function first reads its context. */
function onRead(context: object, name: string, listener: () => void): void {
  let value: unknown = Reflect.get(context, name)
  Object.defineProperty(context, name, {
    configurable: true,
    enumerable: true,
    get() {
      listener()
      return value
    },
    set(next) {
      value = next
    },
  })
}

/** A user's fixture with one of these names would inherit their file scope. So it extends `ofTestScope()` instead. */
function withOverrides(test: Extendable, names: readonly string[], ofTestScope: () => Extendable): Extendable {
  const extend = test.extend.bind(test)
  test.extend = (...args) => {
    const other = (): Extendable => ofTestScope().extend(...args)
    const overrides = names.some((name) => args[0] === name || name in Object(args[0]))
    return overrides ? other() : withOverrides(extend(...args), names, other)
  }
  return test
}

// Vitest reads from the source of hooks and fixtures which fixtures they need.
export function vitestTest(fixture: Fixture, { test, beforeAll, beforeEach, afterAll }: Vitest): unknown {
  let isInDescribe = false
  beforeAll(function () {
    // biome-ignore lint/complexity/noArguments: the place of the suite depends on the version, and Vitest refuses a rest parameter
    isInDescribe = ![...arguments].some((suite) => suite?.filepath)
    return fixture.open()
  }, HOOK_TIMEOUT_MS)
  beforeEach(async ({ task, onTestFinished }: TestContext) => {
    onTestFinished(endOf(task, await fixture.enter()), HOOK_TIMEOUT_MS)
  }, HOOK_TIMEOUT_MS)
  afterAll(() => fixture.stopServices().then(() => fixture.close()), HOOK_TIMEOUT_MS)

  // This outlasts the user's fixtures of file scope. With `isolate: false`, it also serves the files that import `test`
  // later, and so lack the hooks above.
  // biome-ignore lint/correctness/noEmptyPattern: Vitest demands the pattern
  const ofFile = async ({}, use: Use): Promise<void> => {
    if (isInDescribe) return use(fixture)
    try {
      await fixture.open()
      await use(fixture)
    } finally {
      await fixture.close()
    }
  }
  const names = [fixture.name, 'services']
  const ofTest = async ({ task }: TestContext, use: Use): Promise<void> => {
    if (task.concurrent) fixture.refuseConcurrency()
    const isInHook = (): boolean => Object.values(task.result?.hooks ?? {}).includes('run')
    const running = await fixture.begin(() => (isInHook() ? undefined : task.timeout))
    const end = endOf(task, running.end)
    for (const name of names) onRead(task.context, name, running.noteStart)
    await use(running)
    await end()
  }
  const file = { [`odradekFile${++fixtures}`]: [ofFile, { scope: 'file', auto: true }] }
  const withScope = (scope: 'test' | 'file'): object => {
    // biome-ignore lint/correctness/noEmptyPattern: Vitest demands the pattern
    const members = names.map((name) => [name, [({}, use: Use) => use(fixture.context[name]), { scope, auto: false }]])
    return { odradek: [ofTest, { auto: true }], ...Object.fromEntries(members) }
  }
  const extended = (scope: 'test' | 'file'): Extendable => {
    try {
      return test.extend({ ...file, ...withScope(scope) })
    } catch {
      // Since 4.1, Vitest refuses file scope in a `describe`.
      return test.extend(withScope('test'))
    }
  }
  // Since Vitest 4.1, which has `aroundAll`, `test.beforeAll` gets the fixtures of file scope.
  return 'aroundAll' in test ? withOverrides(extended('file'), names, () => extended('test')) : extended('test')
}
