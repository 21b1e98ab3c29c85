// The entry of the modules `odradek/vitest` and the like, which scripts/runner-entries.js writes.
import { Fixture, type Options, type Starter } from './fixture.ts'
import { jestTest } from './jest.ts'
import { nodeTest } from './node-test.ts'
import { playwrightTest } from './playwright.ts'
import { tapTest } from './tap.ts'
import { vitestTest } from './vitest.ts'

const ADAPTERS = { vitest: vitestTest, jest: jestTest, 'node-test': nodeTest, playwright: playwrightTest, tap: tapTest }

type With = (options?: Options) => unknown

function testOf(name: keyof typeof ADAPTERS, fixture: Fixture, runner: never): unknown {
  try {
    return ADAPTERS[name](fixture, runner)
  } catch (cause) {
    if (!process.versions.bun || name === 'node-test') throw cause
    throw new Error(`odradek/${name} does not work in this version of bun test: use odradek/node-test`, { cause })
  }
}

/**
 * @param library the package's exports, whose functions also store the compile cache
 * @param runner the module of the runner, from the user's project
 */
export function fixturesFor(
  name: keyof typeof ADAPTERS,
  library: Record<'startBroker' | 'startCluster', Starter['start']>,
  runner: never,
): Record<'withBroker' | 'withCluster', With> {
  const using =
    (starter: Starter): With =>
    (options) => {
      const fixture = new Fixture(starter, options)
      return Object.defineProperties(testOf(name, fixture, runner), {
        [starter.name]: { get: () => fixture.running },
        services: { get: () => fixture.context.services },
        started: { value: () => fixture.started() },
      })
    }
  return {
    withBroker: using({ name: 'broker', start: library.startBroker }),
    withCluster: using({ name: 'cluster', start: library.startCluster }),
  }
}
