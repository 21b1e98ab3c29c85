import { optional } from '../../../http/fields.ts'
import { HttpError } from '../../../http/routes.ts'
import { Trace } from '../answers.ts'
import { endpoint } from '../endpoint.ts'
import { onePlace } from '../records/cursor.ts'
import { trace, type Wanted } from '../trace/trace.ts'

const DEFAULT_MS = 3000
const MAX_MS = 30_000

type Given = Partial<Record<'key' | 'header' | 'value' | 'text' | 'where' | 'topic' | 'place', string | undefined>>

function wantedOf({ key, header, value, text, where, topic, place }: Given): Wanted {
  const wanted: Wanted[] = []
  if (key !== undefined) wanted.push({ key })
  if (header !== undefined) wanted.push({ header: { name: header, value } })
  if (text || where?.trim()) wanted.push({ text, where })
  if (topic !== undefined && place !== undefined) wanted.push({ topic, ...onePlace(place) })
  if (wanted.length === 1) return wanted[0]!
  throw new HttpError(400, 'Give either a key, or a header, or a text or a filter, or a topic with a place.')
}

export const TRACE = [
  endpoint({
    method: 'GET',
    path: '/api/trace',
    doc: 'Searches all topics for a key, a header, a text or a field, and returns each record with its writer and its state in each group.',
    fields: {
      key: optional('string', 'The whole key, as it is stored or as it is decoded.'),
      header: optional('string', 'The name of a header.'),
      value: optional(
        'string',
        'The whole value of that header. A traceparent matches by its trace id. Default: any value.',
      ),
      text: optional('string', 'A text in the key, the value or a header, in any case.'),
      where: optional('string', 'A filter on fields, such as orderId = order-17.'),
      topic: optional('string', 'The topic of a record, whose key is searched for.'),
      place: optional('string', 'Partition and offset of that record, such as 0:42.'),
      maxMs: optional(
        'integer',
        `How long to search from the newest records back, up to ${MAX_MS}; default ${DEFAULT_MS}.`,
      ),
    },
    readsAll: true,
    returns: Trace,
    run: ({ client, serdes }, { maxMs = DEFAULT_MS, ...given }) => {
      if (maxMs < 1 || maxMs > MAX_MS) throw new HttpError(400, `maxMs must be from 1 to ${MAX_MS}.`)
      return trace(client, wantedOf(given), { serdes, maxMs })
    },
  }),
]
