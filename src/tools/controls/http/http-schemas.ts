// The JSON Schemas of the HTTP requests and responses through which a test controls the broker.

import { schemaRef } from '../../../http/openapi.ts'
import {
  boolean,
  doc,
  integer,
  list,
  number,
  object,
  oneOf,
  orNull,
  type Shape,
  type TypeOf,
  text,
} from '../../../http/shape.ts'
import { FINDING_KINDS } from '../../findings/finding.ts'
import { PLAIN_FORMATS } from '../../records/stated-formats.ts'

/** The schema of a date, which JSON represents as an ISO 8601 string. */
const TIME: Shape<Date> = { type: 'string', format: 'date-time' }
const NULLABLE_TEXT: Shape<string | null> = { type: ['string', 'null'] }
const NULLABLE_INTEGER: Shape<number | null> = { type: ['integer', 'null'] }
const ENCODING = { const: 'base64', description: 'Marks a field that has base64 instead of text.' }
const SUBJECT = doc(text, 'Encodes JSON by the latest schema of this subject.')
const VERSION = doc(integer, 'The version of the subject; by default the latest.')
const FORMAT = doc(
  oneOf(...PLAIN_FORMATS, 'file'),
  'Encodes JSON in this format; file stands for the file of the topic.',
)
const BASE64S = doc(list(text), 'The strings in the JSON that are Base64, which Avro and MessagePack write as bytes.')
const ORIGINAL = doc(
  object({ topic: text, base64: text, isChanged: boolean }),
  'For a copy of a record: what was stored, so that the copy keeps its bytes or its schema.',
)
const NEW_ENCODING = { enum: ['base64', 'json'], description: 'Marks a string that has base64, or finished JSON.' }
const MESSAGE = doc(text, 'The Protobuf message; by default the first of the schema.')

const PLACE = { topic: text, partition: integer, offset: integer }
const ENCODINGS = { keyEncoding: ENCODING, valueEncoding: ENCODING }
const HEADERS = list(object({ key: text, value: NULLABLE_TEXT }, { valueEncoding: ENCODING }))
const PRODUCER = { producerId: integer, epoch: integer }
const CHAOS_FAILURE = { kind: text, text, atMs: number }
const QUESTION = doc(
  object({ id: integer, service: text, withinMs: integer }),
  'Only with the field idle: the call goes on when POST /test/answer has said whether this service is idle.',
)

const TEST_SUMMARY = {
  warnings: doc(list(text), 'The warnings that no earlier request has returned.'),
  report: doc(NULLABLE_TEXT, 'Null unless the test has failed, and has used the broker.'),
}
const VERDICT = object({
  kind: oneOf('lost', 'doubled', 'reordered', 'skipped', 'gave up', 'stalled', 'exited', 'missing', 'twice', 'aborted'),
  text,
  remedy: text,
  clientId: NULLABLE_TEXT,
  library: NULLABLE_TEXT,
  groupId: NULLABLE_TEXT,
  atMs: orNull(number),
  cause: orNull(object(CHAOS_FAILURE)),
  count: integer,
  records: list(object({ ...PLACE, offset: NULLABLE_INTEGER, key: NULLABLE_TEXT, atMs: orNull(number) })),
})

export const SCHEMAS = {
  Nothing: object({}),
  Asking: object({}, { question: QUESTION }),
  Error: object({ error: text }),
  Fault: object({ id: integer, description: text, hits: integer }),
  Report: object({ text }),
  TestSummary: object(TEST_SUMMARY),
  TestEnd: object({
    failure: doc(
      NULLABLE_TEXT,
      'The message with which the test must fail, if a service has crashed, or a strict test is in doubt.',
    ),
    crashed: list(text),
    unfinished: doc(list(text), 'The services whose work may reach into the next test.'),
    needsRestart: doc(boolean, 'Whether a caller that can restart the services should do so.'),
    ...TEST_SUMMARY,
  }),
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
    { ...PLACE, timestamp: integer, key: NULLABLE_TEXT, value: NULLABLE_TEXT, headers: HEADERS },
    {
      ...ENCODINGS,
      parts: doc({ type: 'object' }, 'In the formats with parts: the JSON text of a decoded key and value.'),
      decoded: doc(
        text,
        'In the formats that end with -records: key and value as a JSON list, with {"$bigint":"DIGITS"} for a large integer.',
      ),
    },
  ),
  Columns: object(
    {
      topic: text,
      partitions: list(integer),
      offsets: list(integer),
      timestamps: list(integer),
      keySizes: doc(list(integer), 'In bytes; -1 stands for null.'),
      valueSizes: list(integer),
      headers: doc(
        list({ type: 'array' }),
        'For each header: the index of its record, its key, and the size of its value.',
      ),
      base64: doc(text, 'The bytes of all keys, then of all values, then of the values of all headers.'),
    },
    { parts: doc(list({ type: 'object' }), 'In the format decoded-columns: the parts of each record.') },
  ),
  NewRecord: object(
    { value: { description: 'Text, null for a tombstone, or any other value, which is written as JSON.' } },
    {
      key: {},
      headers: { oneOf: [HEADERS, { type: 'object' }] },
      timestamp: { oneOf: [integer, TIME] },
      partition: integer,
      keyEncoding: NEW_ENCODING,
      valueEncoding: NEW_ENCODING,
      keySubject: SUBJECT,
      valueSubject: SUBJECT,
      keyVersion: VERSION,
      valueVersion: VERSION,
      keyFormat: FORMAT,
      valueFormat: FORMAT,
      keyOriginal: ORIGINAL,
      valueOriginal: ORIGINAL,
      keyBase64s: BASE64S,
      valueBase64s: BASE64S,
      keyMessage: MESSAGE,
      valueMessage: MESSAGE,
      typed: doc(
        boolean,
        'Writes the value as JSON, also a string, and encodes by the subjects of the topic if it has any.',
      ),
    },
  ),
  ProducedRecord: object({ partition: integer, offset: integer }),
  Group: object({ groupId: text, state: text, members: list(object({ memberId: text, clientId: text })) }),
  CommittedOffset: object(PLACE),
  Request: object({
    at: TIME,
    clientId: text,
    api: text,
    version: integer,
    bytes: integer,
    tookMs: number,
    error: NULLABLE_TEXT,
  }),
  Client: object({ clientId: text, address: text, software: NULLABLE_TEXT }),
  Finding: object(
    {
      kind: oneOf(...FINDING_KINDS),
      severity: oneOf('error', 'warning'),
      summary: text,
      evidence: list(text),
      advice: text,
    },
    { nodeId: integer, topic: text, partition: integer, groupId: text, clientId: text, transactionalId: text },
  ),
  Event: doc(
    object({ kind: text, atMs: number, nodeId: integer, text }),
    'Each kind has further fields, such as topic, partition, start and end.',
  ),
  GroupEvent: object({ at: TIME, groupId: text, event: oneOf('join', 'rebalance'), reason: text }),
  Producer: object({
    topic: text,
    partition: integer,
    ...PRODUCER,
    lastSequence: integer,
    lastTimestamp: TIME,
    openSinceOffset: NULLABLE_INTEGER,
  }),
  Transaction: object({ transactionalId: text, state: text, ...PRODUCER, partitions: list(text) }),
  Node: object({
    id: integer,
    roles: list(oneOf('broker', 'controller')),
    port: integer,
    bootstrapServers: NULLABLE_TEXT,
    isRunning: boolean,
    isStalled: boolean,
  }),
  Partition: object({
    topic: text,
    partition: integer,
    leader: doc(integer, '-1 if the partition has no leader.'),
    leaderEpoch: integer,
    replicas: list(integer),
    isr: list(integer),
  }),
  ChaosSeed: object({ seed: integer }),
  ProcessedRecord: { oneOf: [object(PLACE), object({ topic: text, key: text })] },
  ChaosReport: object({
    seed: integer,
    verdicts: doc(list(VERDICT), 'Empty if nothing was found.'),
    allowed: doc(list(VERDICT), 'The verdicts that the option allow accepts.'),
    checks: list(
      object({
        kind: oneOf('expectation', 'effects', 'group', 'feed', 'producers', 'exactly-once'),
        name: text,
        records: integer,
        failures: integer,
        provedNothing: boolean,
        text,
      }),
    ),
    provedNothing: doc(boolean, 'True if no failure met any traffic, or if a check covered nothing.'),
    notes: list(text),
    failures: list(object({ ...CHAOS_FAILURE, endMs: orNull(number), metTraffic: boolean })),
    counts: object({
      sent: integer,
      acknowledged: integer,
      stored: integer,
      fed: integer,
      delivered: integer,
      redelivered: integer,
      processed: integer,
    }),
    text: doc(text, 'The report as odradek chaos prints it.'),
  }),
}

export const ref = <Name extends keyof typeof SCHEMAS>(name: Name): Shape<TypeOf<(typeof SCHEMAS)[Name]>> =>
  schemaRef(name)
