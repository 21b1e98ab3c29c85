import { attach, errorOf } from './failures.ts'
import { type Fixture, HOOK_TIMEOUT_MS, type RunningTest } from './fixture.ts'

type Hook = (work: () => Promise<void>, timeoutMs: number) => void
type Use = (value: unknown) => Promise<void>

interface Task {
  readonly timeout?: number
  readonly concurrent?: boolean
  readonly result?: { readonly hooks?: Readonly<Record<string, string>>; readonly errors?: readonly unknown[] }
}

/** The part of the module `vitest` that is used. */
export interface Vitest {
  readonly test: { extend(fixtures: object): unknown }
  readonly beforeAll: Hook
  readonly beforeEach: Hook
  readonly afterAll: Hook
}

export function vitestTest(fixture: Fixture, { test, beforeAll, beforeEach, afterAll }: Vitest): unknown {
  beforeAll(() => fixture.open(), HOOK_TIMEOUT_MS)
  beforeEach(() => fixture.prepare(), HOOK_TIMEOUT_MS)
  afterAll(() => fixture.close(), HOOK_TIMEOUT_MS)
  // Vitest reads from the source of these functions which fixtures they need.
  const odradek = async ({ task }: { task: Task }, use: Use): Promise<void> => {
    if (task.concurrent) fixture.refuseConcurrency()
    const earlierErrors = task.result?.errors?.length ?? 0
    const isInHook = (): boolean => Object.values(task.result?.hooks ?? {}).includes('run')
    const running = await fixture.begin(() => (isInHook() ? undefined : task.timeout))
    await use(running)
    const error = task.result?.errors?.[earlierErrors]
    const verdict = await running.end(error !== undefined)
    if (verdict && !attach(error, verdict)) throw errorOf(verdict)
  }
  const member =
    (name: string) =>
    ({ odradek }: { odradek: RunningTest }, use: Use): Promise<void> => {
      odradek.noteStart()
      return use(odradek.context[name])
    }
  return test.extend({
    odradek: [odradek, { auto: true }],
    [fixture.name]: member(fixture.name),
    services: member('services'),
  })
}
