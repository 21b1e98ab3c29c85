// The routes that a test fixture in another process calls around each test.
import { endpointsOf } from '../../../http/endpoint.ts'
import { oneOfTexts, optional, required } from '../../../http/fields.ts'
import type { Shape } from '../../../http/shape.ts'
import type { IdleService } from '../application/idleness.ts'
import type { Asking } from '../isolation/questions.ts'
import type { TestEnd } from '../isolation/remote-test-types.ts'
import type { RemoteTests } from '../isolation/remote-tests.ts'
import { ref } from './http-schemas.ts'

export interface WithTests {
  /** The console lacks this function, and does not serve these routes. */
  readonly tests?: () => Promise<RemoteTests>
}

const command = endpointsOf<WithTests, { readonly command: string }>()

const FAILED = optional('boolean', 'The test has failed.')

export const IDLE = optional(
  'string',
  'For the packages: the services, separated by commas, for which the caller answers questions.',
)

/** Returns the result of `work`, or its first question about the services of the field `idle`. */
export async function asking<Result extends object>(
  { tests }: WithTests,
  idle: string | undefined,
  work: (tests: RemoteTests, services: readonly IdleService[]) => Promise<Result>,
): Promise<Result | Asking> {
  if (tests === undefined) throw new RangeError('the console asks no service whether it is idle: use the controls')
  const remote = await tests()
  return remote.questions.start(idle?.split(',').filter(Boolean) ?? [], (services) => work(remote, services))
}

const END_OR_QUESTION: Shape<TestEnd | Asking> = { anyOf: [ref('TestEnd'), ref('Asking')] }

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
      idle: IDLE,
    },
    returns: ref('Asking'),
    run: (context, { services, between, idle, ...options }) =>
      asking(context, idle, async (tests, asked) => {
        const step = between === undefined ? undefined : oneOfTexts('between', between, ['clear', 'reset'])
        await tests.begin({ ...options, services: services?.split(',').filter(Boolean), between: step }, asked)
        return {}
      }),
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
      idle: IDLE,
    },
    returns: END_OR_QUESTION,
    run: (context, { idle, ...options }) => asking(context, idle, (tests, asked) => tests.end(options, asked)),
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

export const ANSWER_ROUTE = endpointsOf<WithTests, unknown>()({
  method: 'POST',
  path: '/test/answer',
  doc: 'Says whether the service of a question is idle. Returns the next question, or the result of the call that has asked.',
  fields: {
    id: required('integer', 'That of the question.'),
    idle: optional('boolean', 'The answer. Without it and without error, the service has not answered in time.'),
    error: optional('string', 'Why the service could not be asked.'),
  },
  returns: END_OR_QUESTION,
  run: async ({ tests }, { id, ...answer }) => (await tests!()).questions.answer(id, answer),
})
