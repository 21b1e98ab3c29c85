import { errorOf } from './failures.ts'
import { type Fixture, HOOK_TIMEOUT_MS } from './fixture.ts'

type Use = (value: unknown) => Promise<void>

interface TestInfo {
  readonly title: string
  readonly timeout: number
  readonly status?: string
  readonly expectedStatus: string
}

/** The part of the module `@playwright/test` that is used. */
export interface Playwright {
  readonly test: { extend(fixtures: object): unknown }
}

/** Each worker gets a broker. Playwright reads from the source of these functions which fixtures they need. */
export function playwrightTest(fixture: Fixture, { test }: Playwright): unknown {
  // biome-ignore lint/correctness/noEmptyPattern: Playwright demands the pattern
  const ofWorker = async ({}, use: Use): Promise<void> => {
    await fixture.open()
    await use(fixture)
    await fixture.close()
  }
  const ofTest = async ({ odradekWorker }: { odradekWorker: Fixture }, use: Use, info: TestInfo): Promise<void> => {
    const { context, end } = await odradekWorker.begin(() => info.timeout)
    await use(context)
    const verdict = await end(info.status === 'failed' || info.status === 'timedOut', info.title)
    if (verdict && (verdict.crash || info.status !== info.expectedStatus)) throw errorOf(verdict)
  }
  // A `beforeAll` hook finds the topics empty, and leaves them so.
  // biome-ignore lint/correctness/noEmptyPattern: Playwright demands the pattern
  const ofHook = async ({}, use: Use): Promise<void> => {
    const end = await fixture.enter()
    await use(undefined)
    const verdict = await end(false)
    if (verdict) throw errorOf(verdict)
  }
  const member = (name: string) => [
    ({ odradekWorker }: { odradekWorker: Fixture }, use: Use) => use(odradekWorker.context[name]),
    { scope: 'worker' },
  ]
  const hidden = { box: true, timeout: HOOK_TIMEOUT_MS }
  return test.extend({
    odradekWorker: [ofWorker, { ...hidden, scope: 'worker' }],
    odradekHook: [ofHook, { ...hidden, auto: 'all-hooks-included' }],
    odradek: [ofTest, { ...hidden, auto: true }],
    [fixture.name]: member(fixture.name),
    services: member('services'),
  })
}
