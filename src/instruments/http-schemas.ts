/** JSON Schemas of what the routes of the controls take and return, for their description in OpenAPI. */
import { FINDING_KINDS } from '../findings/finding.ts'

export type Schema = Readonly<Record<string, unknown>>

const TEXT = { type: 'string' }
const INTEGER = { type: 'integer' }
const TIME = { type: 'string', format: 'date-time' }
const NULLABLE_TEXT = { type: ['string', 'null'] }
const ENCODING = { const: 'base64', description: 'Marks a field that has base64 instead of text.' }
const SUBJECT = { type: 'string', description: 'Encodes JSON by the latest schema of this subject.' }
const MESSAGE = { type: 'string', description: 'The Protobuf message; by default the first of the schema.' }

const object = (required: Record<string, Schema>, optional: Record<string, Schema> = {}): Schema => ({
  type: 'object',
  required: Object.keys(required),
  properties: { ...required, ...optional },
})

export const listOf = (items: Schema): Schema => ({ type: 'array', items })

const PLACE = { topic: TEXT, partition: INTEGER, offset: INTEGER }
const ENCODINGS = { keyEncoding: ENCODING, valueEncoding: ENCODING }
const HEADERS = listOf(object({ key: TEXT, value: NULLABLE_TEXT }, { valueEncoding: ENCODING }))
const PRODUCER = { producerId: INTEGER, epoch: INTEGER }

export const SCHEMAS = {
  Nothing: object({}),
  Error: object({ error: TEXT }),
  Fault: object({ id: INTEGER, description: TEXT, hits: INTEGER }),
  Clock: object({ now: TIME }),
  Message: object({
    ...PLACE,
    timestamp: TIME,
    key: NULLABLE_TEXT,
    value: NULLABLE_TEXT,
    headers: { type: 'object', additionalProperties: NULLABLE_TEXT },
  }),
  DecodedMessage: object({ ...PLACE, timestamp: TIME, key: {}, value: {}, headers: { type: 'object' } }),
  Record: object(
    { ...PLACE, timestamp: INTEGER, key: NULLABLE_TEXT, value: NULLABLE_TEXT, headers: HEADERS },
    ENCODINGS,
  ),
  NewRecord: object(
    { value: { description: 'Text, null for a tombstone, or any other value, which is written as JSON.' } },
    {
      key: {},
      headers: { oneOf: [HEADERS, { type: 'object' }] },
      timestamp: { oneOf: [INTEGER, TIME] },
      partition: INTEGER,
      ...ENCODINGS,
      keySubject: SUBJECT,
      valueSubject: SUBJECT,
      keyMessage: MESSAGE,
      valueMessage: MESSAGE,
    },
  ),
  ProducedRecord: object({ partition: INTEGER, offset: INTEGER }),
  Group: object({ groupId: TEXT, state: TEXT, members: listOf(object({ memberId: TEXT, clientId: TEXT })) }),
  CommittedOffset: object(PLACE),
  Request: object({
    at: TIME,
    clientId: TEXT,
    api: TEXT,
    version: INTEGER,
    bytes: INTEGER,
    tookMs: { type: 'number' },
    error: NULLABLE_TEXT,
  }),
  Client: object({ clientId: TEXT, address: TEXT, software: NULLABLE_TEXT }),
  Finding: object(
    {
      kind: { enum: FINDING_KINDS },
      severity: { enum: ['error', 'warning'] },
      summary: TEXT,
      evidence: listOf(TEXT),
      advice: TEXT,
    },
    { topic: TEXT, partition: INTEGER, groupId: TEXT, clientId: TEXT, transactionalId: TEXT },
  ),
  GroupEvent: object({ at: TIME, groupId: TEXT, event: { enum: ['join', 'rebalance'] }, reason: TEXT }),
  Producer: object({
    topic: TEXT,
    partition: INTEGER,
    ...PRODUCER,
    lastSequence: INTEGER,
    lastTimestamp: TIME,
    openSinceOffset: { type: ['integer', 'null'] },
  }),
  Transaction: object({ transactionalId: TEXT, state: TEXT, ...PRODUCER, partitions: listOf(TEXT) }),
  Node: object({ id: INTEGER, port: INTEGER, bootstrapServers: TEXT, isRunning: { type: 'boolean' } }),
}

export const ref = (name: keyof typeof SCHEMAS): Schema => ({ $ref: `#/components/schemas/${name}` })
