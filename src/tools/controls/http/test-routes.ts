// The routes that a test fixture in another process calls around each test.
import { endpointsOf } from '../../../http/endpoint.ts'
import { oneOfTexts, optional } from '../../../http/fields.ts'
import type { RemoteTests } from '../isolation/remote-tests.ts'
import { ref } from './http-schemas.ts'

export interface WithTests {
  /** The console lacks this function, and does not serve these routes. */
  readonly tests?: () => Promise<RemoteTests>
}

const command = endpointsOf<WithTests, { readonly command: string }>()

const FAILED = optional('boolean', 'The test has failed.')

export const TEST_ROUTES = [
  command({
    command: 'claim-data',
    method: 'POST',
    path: '/test/claim',
    doc: 'Says that a fixture will remove data. It is refused if the data directory had records, and no fixture has created it.',
    returns: ref('Nothing'),
    run: async ({ tests }) => {
      ;(await tests!()).claimData()
      return {}
    },
  }),
  command({
    command: 'begin-test',
    method: 'POST',
    path: '/test/begin',
    doc: 'Waits until the declared services are ready, and empties the topics or resets the broker.',
    fields: {
      title: optional('string', 'Name of the test, for messages.'),
      services: optional('string', 'Groups to declare as services, separated by commas.'),
      timeoutMs: optional(
        'integer',
        'Milliseconds to wait for a service; default 10,000, and 60,000 for its first join.',
      ),
      between: optional(
        'string',
        'clear or reset; default clear if there are services, and otherwise reset. By default each test gets the seeds.',
      ),
      strict: optional(
        'boolean',
        'A warning that tests may affect each other fails this test; default true if there are services.',
      ),
    },
    returns: ref('Nothing'),
    run: async ({ tests }, { services, between, ...options }) => {
      await (await tests!()).begin({
        ...options,
        services: services?.split(',').filter(Boolean),
        between: between === undefined ? undefined : oneOfTexts('between', between, ['clear', 'reset']),
      })
      return {}
    },
  }),
  command({
    command: 'end-test',
    method: 'POST',
    path: '/test/end',
    doc: 'Ends the faults, waits until the services of the test have finished, and returns those that have crashed.',
    fields: {
      failed: FAILED,
      quietMs: optional(
        'integer',
        'Milliseconds without writes after the last commit; default 100, and 0 after a reset without services.',
      ),
    },
    returns: ref('TestEnd'),
    run: async ({ tests }, options) => (await tests!()).end(options),
  }),
  command({
    command: 'test-summary',
    method: 'POST',
    path: '/test/summary',
    doc: 'Returns the new warnings, and the report if a failed test has used the broker.',
    fields: { failed: FAILED },
    returns: ref('TestSummary'),
    run: async ({ tests }, { failed = false }) => (await tests!()).summary(failed),
  }),
]
