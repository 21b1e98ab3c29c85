import tap, { type Test } from 'tap'
import { API_TABLE } from '../../protocol/api/index.ts'
import type { AnyMessage } from '../../protocol/schema/message.ts'
import { defaultOf, type FieldSpec, isPresent, type NamedField, type Type } from '../../protocol/schema/types.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import {
  type MessageFact as Fact,
  type FactField,
  kafkaFacts,
  kafkaMessages,
  MESSAGE_RELEASES,
} from '../fixtures/kafka/facts.ts'
import { allMessages } from './all-messages.ts'

// These tests compare our message definitions with those of Apache Kafka. Each version must have the same fields in the
// same order, with the same types, nullability and tags. Each field must have the same default and the same `ignorable`
// flag. For each message, the definition of the newest release wins.

/** Patterns for the messages of Apache Kafka that this project deliberately does not define. */
const LEFT_OUT = [
  // Apache Kafka 4.0 has removed these APIs.
  /^(LeaderAndIsr|StopReplica|UpdateMetadata|ControlledShutdown)(Request|Response)$/,
  // This API was renamed to ListConfigResources. Version 0 has the same wire format under both names.
  /^ListClientMetricsResources(Request|Response)$/,
  // These records belonged to the early-access version of share groups, and were never in a 4.x release.
  /^ShareGroupPartitionMetadata(Key|Value)$/,
  // AbortedTxn is an entry of a transaction index. The code in src/log reads and writes these entries without a message
  // definition.
  /^AbortedTxn$/,
  // QuorumStateData is the content of the quorum-state file. That file is JSON, so the code in protocol/checkpoint
  // reads and writes it without a message definition.
  /^QuorumStateData$/,
  // Kafka Streams clients put this message into the opaque user data of their subscription. No broker reads it.
  /^SubscriptionInfoData$/,
  // ControlRecordTypeSchema is the key of a control record. The code in protocol/records/control reads and writes these
  // keys without a message definition.
  /^ControlRecordTypeSchema$/,
]

/**
 * Matches the messages that are not compared with the definitions of older Kafka releases. In those releases, Vote,
 * TxnOffsetCommit and the streams messages have other field names, and the share group messages have early-access
 * layouts.
 */
const SUPERSEDED =
  /^(VoteRequest|TxnOffsetCommitRequest|StreamsGroupHeartbeatResponse|Share.*|ReadShareGroupStateSummaryResponse)$/

/** Tagged fields from this number on are Odradek's own; Apache Kafka skips them. */
const FIRST_OWN_TAG = 10_000

type Range = readonly [from: number, to: number]
const NONE: Range = [1, 0]

function range(text: string | undefined): Range {
  if (text === undefined || text === 'none') return NONE
  const [from, to] = text.replace('+', '-').split('-')
  return [Number(from), to === undefined ? Number(from) : to === '' ? Number.POSITIVE_INFINITY : Number(to)]
}

const within = ([from, to]: Range, version: number): boolean => from <= version && version <= to

const camel = (name: string): string => name[0]!.toLowerCase() + name.slice(1)

interface LayoutField {
  name: string
  type: string
  nullable: boolean
  tag: number | undefined
  compact: boolean
  fields: LayoutField[] | undefined
}

/** Returns the untagged fields in their order, followed by the tagged fields sorted by tag. */
const inWireOrder = (fields: LayoutField[]): LayoutField[] => [
  ...fields.filter(({ tag }) => tag === undefined),
  ...fields.filter(({ tag }) => tag !== undefined).sort((a, b) => a.tag! - b.tag!),
]

function factLayout(fields: FactField[], version: number): LayoutField[] {
  const present = fields.filter((field) => within(range(field.versions ?? field.taggedVersions), version))
  return inWireOrder(
    present.map((field) => {
      const inner = field.fields
      return {
        name: camel(field.name),
        type: field.type,
        nullable: within(range(field.nullableVersions), version),
        tag: within(range(field.taggedVersions), version) ? Number(field.tag) : undefined,
        compact: field.flexibleVersions !== 'none',
        fields: inner && factLayout(inner, version),
      }
    }),
  )
}

const KAFKA_TYPES: Record<string, string> = { boolean: 'bool', int53: 'int64', exactInt53: 'int64' }
const kafkaType = (type: Type): string =>
  type.kind === 'array' ? `[]${kafkaType(type.element)}` : (KAFKA_TYPES[type.kind] ?? type.kind)

const structFields = (type: Type): readonly NamedField[] | undefined =>
  type.kind === 'array' ? structFields(type.element) : type.kind === 'struct' ? type.fields : undefined

function ourLayout(fields: readonly NamedField[], version: number): LayoutField[] {
  const present = fields.filter(([, spec]) => isPresent(spec, version) && (spec.tag ?? 0) < FIRST_OWN_TAG)
  return inWireOrder(
    present.map(([name, spec]) => {
      const inner = structFields(spec.type)
      return {
        name,
        type: kafkaType(spec.type),
        nullable: spec.nullableSince <= version,
        tag: spec.tag,
        compact: !spec.neverCompact,
        fields: inner && ourLayout(inner, version),
      }
    }),
  )
}

/**
 * Prepares Odradek's fields for comparison with those of an older Kafka release (`fact`), by dropping the tagged fields
 * that the release lacks. These extra fields are not a mistake, because later releases can add tagged fields to an
 * existing message version.
 */
const withoutLaterTags = (ours: LayoutField[], fact: LayoutField[]): LayoutField[] =>
  ours.flatMap((field) => {
    const known = fact.find(({ name }) => name === field.name)
    if (!known && field.tag !== undefined) return []
    return { ...field, fields: field.fields && withoutLaterTags(field.fields, known?.fields ?? []) }
  })

/**
 * Returns the default value that Apache Kafka's definition gives to `field`, converted to the representation that our
 * definitions use.
 */
function factDefault(field: FactField, spec: FieldSpec): unknown {
  const { default: value } = field
  // Kafka's JSON definitions write a null default as either "null" or null. The exception is a tagged struct field,
  // where an unquoted null means a struct filled with defaults. This matters on the wire, because a tagged field is
  // omitted when it equals its default.
  if (value === 'null' || (value === null && (spec.tag === undefined || spec.type.kind !== 'struct'))) return null
  switch (spec.type.kind) {
    case 'array':
      return []
    case 'struct':
      return defaultOf({ ...spec, defaultValue: undefined })
    case 'bytes':
    case 'records':
      return Buffer.alloc(0)
    case 'string':
      return value ?? ''
    case 'uuid':
      return ZERO_UUID
    case 'boolean':
      return String(value) === 'true'
    case 'int64':
      return BigInt(value ?? 0)
    default:
      return Number(value ?? 0)
  }
}

/**
 * Compares the default value and the `ignorable` flag of every field that both our definition and Apache Kafka's have.
 * `parent` is the range of versions of the enclosing struct.
 */
function compareFields(t: Test, fields: FactField[], ours: readonly NamedField[], parent: Range, path: string) {
  for (const field of fields) {
    const spec = ours.find(([name]) => name === camel(field.name))?.[1]
    if (!spec || parent[0] > parent[1]) continue
    const where = `${path}.${field.name}`
    t.strictSame(defaultOf(spec), factDefault(field, spec), `default of ${where}`)
    const present: Range = [Math.max(spec.since, parent[0]), Math.min(spec.until, parent[1])]
    const isEverAbsent = present[0] > parent[0] || present[1] < parent[1]
    if (isEverAbsent) t.equal(spec.ignorable, String(field.ignorable) === 'true', `ignorability of ${where}`)
    const inner = field.fields
    if (inner) compareFields(t, inner, structFields(spec.type)!, present, where)
  }
}

/**
 * Returns the record type from an old-style definition of a coordinator record key, or undefined for other definitions.
 * Kafka used to put the type in `validVersions`: for GroupMetadataKey, "2" means record type 2.
 */
const keyType = (fact: Fact): number | undefined =>
  fact.name.endsWith('Key') && fact.type === 'data' ? range(fact.validVersions)[1] : undefined

function compareVersions(t: Test, fact: Fact, message: AnyMessage, isNewest: boolean) {
  const type = keyType(fact)
  const [from, to] = type === undefined ? range(fact.validVersions) : [0, 0]
  const flexible = range(fact.flexibleVersions)[0]
  for (let version = Math.max(from, message.oldest); version <= Math.min(to, message.newest); version++) {
    if (fact.latestVersionUnstable && version === to) continue
    const expected = factLayout(fact.fields, type ?? version)
    const ours = ourLayout(message.struct.fields, version)
    t.strictSame(isNewest ? ours : withoutLaterTags(ours, expected), expected, `layout of ${fact.name} v${version}`)
    const isFlexible = range(fact.flexibleVersions) !== NONE && version >= flexible
    t.equal(message.layout(version).flexible, isFlexible, `flexibility of ${fact.name} v${version}`)
  }
}

tap.test('every message definition agrees with that of Apache Kafka', async (t) => {
  const messages = await allMessages()
  const sources = MESSAGE_RELEASES.map(kafkaMessages)
  const names = new Set(sources.flatMap((facts) => [...facts.keys()]))
  for (const name of names) {
    if (LEFT_OUT.some((pattern) => pattern.test(name))) continue
    const message = messages.get(name)
    if (!message) {
      t.fail(`no definition of ${name}`)
      continue
    }
    const all = sources.map((facts) => facts.get(name))
    const known = all.filter((fact) => fact !== undefined)
    const newest = known.at(-1)!
    for (const fact of known) {
      if (fact !== newest && SUPERSEDED.test(name)) continue
      compareVersions(t, fact, message, fact === newest)
      const [from, to] = keyType(fact) === undefined ? range(fact.validVersions) : [0, 0]
      const covered: Range = [Math.max(message.oldest, from), Math.min(message.newest, to)]
      compareFields(t, fact.fields, message.struct.fields, covered, name)
    }
    const recordType = newest.apiKey ?? keyType(newest)
    if (recordType !== undefined && newest.type !== 'data') t.equal(message.key, recordType, `key of ${name}`)
    if (keyType(newest) !== undefined) t.equal(message.key, recordType, `type of ${name}`)
    if (keyType(newest) !== undefined) continue
    const stable = range(newest.validVersions)[1] - (newest.latestVersionUnstable ? 1 : 0)
    if (name !== 'InitProducerIdResponse') t.equal(message.newest, stable, `newest version of ${name}`)
    // Odradek must still support the old message versions that earlier Kafka releases accepted. The share group APIs
    // are an exception: their v0 was early access, and Kafka has since dropped it.
    const oldest = known.filter(({ name }) => !name.startsWith('Share')).map((fact) => range(fact.validVersions)[0])
    t.equal(message.oldest, Math.min(range(newest.validVersions)[0], ...oldest), `oldest version of ${name}`)
  }
  t.end()
})

tap.test('every message that is defined here also exists in Apache Kafka', async (t) => {
  const facts = new Set(MESSAGE_RELEASES.flatMap((source) => [...kafkaMessages(source).keys()]))
  for (const [name, { struct }] of await allMessages()) {
    t.ok(facts.has(name), `${name} exists`)
    t.ok(struct.fields, name)
  }
})

tap.test('the APIs in API_TABLE agree with the definitions of Apache Kafka', (t) => {
  type Versions = { min: number; max: number; unstable?: number }
  type Row = { key: number; message: string; listeners?: string[]; flexibleFrom?: number }
  const release = MESSAGE_RELEASES.at(-1)!
  const rows = kafkaFacts<Row & Record<string, Versions | null>>('api-versions')
  const served = rows.filter((row) => row[release])
  t.strictSame(
    API_TABLE.map(({ key, name, listeners, request, response }) => ({
      key,
      name,
      listeners: new Set<string>(listeners),
      newest: request.newest,
      flexible: request.flexible,
      names: [request.name, response.name],
      pair: [response.key, request.key, response.oldest, response.newest],
    })),
    served.map(({ key, message, listeners, flexibleFrom, ...releases }) => {
      const range = releases[release]
      const newest = range!.unstable === undefined ? range!.max : range!.unstable - 1
      const request = API_TABLE.find((api) => api.key === key)!.request
      return {
        key,
        name: message,
        listeners: new Set(listeners),
        newest,
        flexible: flexibleFrom ?? Number.POSITIVE_INFINITY,
        names: [`${message}Request`, `${message}Response`],
        pair: [key, key, request.oldest, newest],
      }
    }),
  )
  t.end()
})
