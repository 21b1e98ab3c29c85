// Defines the HTTP routes that control a chaos run, which is a test that injects failures. The implementation is in
// src/tools/chaos, which is imported at the first request.
import { endpointsOf } from '../../http/endpoint.ts'
import { type InputOf, optional, required } from '../../http/fields.ts'
import { type TypeOf, text } from '../../http/shape.ts'
import { ref, type SCHEMAS } from './http-schemas.ts'

const CHAOS_FIELDS = {
  seed: optional('integer', 'The number from which the failures are drawn; default: a random seed.'),
  duration: optional('string', 'About how long the failures go on; default 20s.'),
  expect: {
    ...optional(
      'array',
      'Pairs of input and output topics, such as orders:invoices. Each record key of the input must reach the output.',
    ),
    items: text,
  },
  exactlyOnce: optional('boolean', 'A key that reaches the output twice is a verdict.'),
  patience: optional('string', 'How long the application may make no progress before it is stalled; default 60s.'),
}

/**
 * The implementation behind the HTTP routes that control a chaos run (a test that injects failures). These methods must
 * validate the elements of array arguments, because the routes do not check them.
 */
export interface HttpChaos {
  chaos(options: Omit<InputOf<typeof CHAOS_FIELDS>, 'expect'>): Promise<{ seed: number }>
  verdict(): Promise<TypeOf<typeof SCHEMAS.ChaosReport>>
  processed(records: readonly unknown[]): Promise<void>
}

interface WithChaos {
  readonly chaos?: HttpChaos | undefined
}

function chaosOf({ chaos }: WithChaos): HttpChaos {
  if (chaos !== undefined) return chaos
  throw new RangeError('chaos needs a cluster in one process: use --brokers 3 or startCluster')
}

const endpoint = endpointsOf<WithChaos, unknown>()

export const CHAOS_ROUTES = [
  endpoint({
    method: 'POST',
    path: '/chaos',
    doc: 'Begins a chaos run, and returns at once. The failures begin with the first traffic of a client.',
    fields: CHAOS_FIELDS,
    returns: ref('ChaosSeed'),
    run: (controlled, options) => chaosOf(controlled).chaos(options),
  }),
  endpoint({
    method: 'GET',
    path: '/verdict',
    doc: 'Waits until the failures are over and the application has caught up, and returns the report of the chaos run.',
    returns: ref('ChaosReport'),
    run: (controlled) => chaosOf(controlled).verdict(),
  }),
  endpoint({
    method: 'POST',
    path: '/processed',
    doc: 'Reports input records that the application has processed with an effect outside of Kafka.',
    fields: {
      records: { ...required('array', 'Such as [{"topic":"orders","key":"17"}].'), items: ref('ProcessedRecord') },
    },
    maxBodyBytes: 4 * 1024 * 1024,
    returns: ref('Nothing'),
    run: async (controlled, { records }) => {
      await chaosOf(controlled).processed(records)
      return {}
    },
  }),
]
