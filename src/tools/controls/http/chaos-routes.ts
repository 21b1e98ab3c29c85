// Defines the HTTP routes that control a chaos run, which is a test that injects failures. The implementation is in
// src/tools/chaos, which is imported at the first request.
import { endpointsOf } from '../../../http/endpoint.ts'
import { type InputOf, optional, required } from '../../../http/fields.ts'
import { object, type TypeOf, text } from '../../../http/shape.ts'
import { ref, type SCHEMAS } from './http-schemas.ts'

const MAX_BODY_BYTES = 4 * 1024 * 1024

const CHAOS_FIELDS = {
  seed: optional('integer', 'The number from which the failures are drawn; default: a random seed.'),
  duration: optional('string', 'About how long the failures go on; default 20s.'),
  expect: {
    ...optional(
      'array',
      'Pairs of input and output topics, such as orders:invoices,orders.DLT. Each record key of the input must reach one of the outputs; with orders:lines=3, three times.',
    ),
    items: text,
  },
  eachRecord: optional(
    'boolean',
    'A key needs as many results as it has input records. False declares an aggregation.',
  ),
  match: optional(
    'string',
    'What an output shares with its input: key, header:NAME, field:PATH, or two as in key=field:id.',
  ),
  feed: {
    ...optional('array', 'The topics that get steady input.'),
    items: object(
      { topic: text },
      { records: { description: 'A list of records, or a text with one in each line. {{n}} is a running number.' } },
    ),
  },
  feedRate: optional('integer', 'The records per second of each feed; default 20.'),
  allow: { ...optional('array', 'The kinds of verdict to accept, such as doubled.'), items: text },
  strict: optional('boolean', 'GET /verdict fails if the run proved nothing; default true.'),
  exactlyOnce: optional('boolean', 'A key that reaches the output twice is a verdict.'),
  patience: optional('string', 'How long the application may make no progress before it is stalled; default 60s.'),
}

/**
 * The implementation behind the HTTP routes that control a chaos run (a test that injects failures). These methods must
 * validate the elements of array arguments, because the routes do not check them.
 */
export interface HttpChaos {
  chaos(options: Omit<InputOf<typeof CHAOS_FIELDS>, 'expect' | 'feed' | 'allow'>): Promise<{ seed: number }>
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
    doc: 'Begins a chaos run, and returns at once. The failures begin when the application is at work.',
    fields: CHAOS_FIELDS,
    maxBodyBytes: MAX_BODY_BYTES,
    returns: ref('ChaosSeed'),
    run: (controlled, options) => {
      // An HTTP client must not be able to read the files of the broker's machine.
      if (options.feed?.some((feed) => Object.hasOwn(Object(feed), 'file')))
        throw new TypeError('a feed over HTTP has no file: send the text of the file as records')
      return chaosOf(controlled).chaos(options)
    },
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
    maxBodyBytes: MAX_BODY_BYTES,
    returns: ref('Nothing'),
    run: async (controlled, { records }) => {
      await chaosOf(controlled).processed(records)
      return {}
    },
  }),
]
