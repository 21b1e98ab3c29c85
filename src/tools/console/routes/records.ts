import { ErrorCode } from '../../../../protocol/errors.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { ownLoopTurn } from '../../../base/system/loop-turns.ts'
import { checkEmbeddedJson } from '../../../http/body.ts'
import { type InputOf, oneOfTexts, optional, required } from '../../../http/fields.ts'
import { schemaRef } from '../../../http/openapi.ts'
import { HttpError } from '../../../http/routes.ts'
import { list, text as textShape } from '../../../http/shape.ts'
import { check, type TopicMetadata } from '../../client/client.ts'
import { checkAll } from '../../client/outcomes.ts'
import { PartitionChooser } from '../../client/partition-chooser.ts'
import { ACKS, produceBatch } from '../../client/produce.ts'
import { type LedPartition, ledPartitions, NO_LEADER, partitionText } from '../../client/topic-partitions.ts'
import { type PlacedRecord, parseWithRecords } from '../../records/record-file.ts'
import { AS_TEXT, fromRecordJson, type NewRecord, type RecordJson, toRecordJson } from '../../records/record-json.ts'
import { PARTS, PLAIN_FORMATS } from '../../records/stated-formats.ts'
import { Found, Latest, Matches, Placement, ShownRecord, Written } from '../answers.ts'
import { originsOf, partitionOfCopy } from '../dead-letters.ts'
import { type Call, endpoint, registryOf } from '../endpoint.ts'
import { checkShown, shownField, TOPIC_ID, topicOf } from '../outdated.ts'
import { BatchReader } from '../records/batch-reader.ts'
import { onePlace, unpacked } from '../records/cursor.ts'
import { Contents } from '../records/filter/contents.ts'
import { filterOf } from '../records/filter/filter.ts'
import { parseColumns } from '../records/filter/parse.ts'
import { kept, VIEWS } from '../records/kept.ts'
import { holdersOf } from '../records/key-holders.ts'
import { latestOffsets, readLatest } from '../records/latest.ts'
import { checkSize, type FoundRecord, recordsAt, wholeRecord } from '../records/lookup.ts'
import { nextMatches } from '../records/matches.ts'
import { paceOf } from '../records/pace.ts'
import { search } from '../records/search.ts'
import { shown } from '../records/shown.ts'
import { checkReadable } from '../schema-rights.ts'
import { viewedAs } from '../serdes.ts'

const DEFAULT_LIMIT = 50
const MAX_LIMIT = 200
const MAX_HEADER_COLUMNS = 10
const MAX_DOWNLOAD_RECORDS = 1000
const MAX_COPIES = 50_000
/** Downloads are split into responses of about this size. The last record of a response may go over the limit. */
const MAX_DOWNLOAD_BYTES = 4 * 1024 * 1024
/** The overhead per record header that is assumed when estimating the size of a download. */
const HEADER_BYTES = 100
const MAX_RECORD_BODY_BYTES = 16 * 1024 * 1024

const PLACE = required('string', 'Partition and offset, such as 0:42.')
const PLACES = required('string', 'Partitions and offsets, such as 0:42,1:7.')

const VIEW_FORMATS = {
  keyFormat: optional('string', `Reads the keys as ${PLAIN_FORMATS.join(', ')}, whatever is stated for the topic.`),
  valueFormat: optional('string', 'The same for the values.'),
}

function viewing(call: Call, chosen: { keyFormat?: string | undefined; valueFormat?: string | undefined }): Call {
  const [key, value] = (['keyFormat', 'valueFormat'] as const).map((name) =>
    chosen[name] === undefined ? undefined : oneOfTexts(name, chosen[name], PLAIN_FORMATS),
  )
  return { ...call, serdes: viewedAs(call.serdes, call.topic, key, value) }
}

const CRITERIA = {
  from: optional('string', 'newest (the default; a search reads backward), oldest, offset or time.'),
  at: optional('integer', 'The offset, or the time in milliseconds since 1970.'),
  partition: optional('integer', 'Default: all.'),
  key: optional('string', 'The whole key, as it is stored or as it is decoded.'),
  text: optional('string', 'A part of the key, the value or a header, in any case.'),
  where: optional('string', 'A filter by field, such as: status = SHIPPED and cents > 10000.'),
  latest: optional('string', 'The `id` from the route /latest: only the latest record of each key.'),
  cursor: optional('string', 'From the last answer.'),
  ...VIEW_FORMATS,
  ...TOPIC_ID,
}

async function scopeOf(call: Call, criteria: InputOf<typeof CRITERIA>) {
  const { from = 'newest', at = 0, partition, cursor, latest } = criteria
  const start = oneOfTexts('from', from, ['newest', 'oldest', 'offset', 'time'])
  const viewed = viewing(call, criteria)
  const filter = filterOf(criteria, new Contents(viewed.serdes, call.client.system.clock))
  const topic = await topicOf(call)
  const partitions = partition === undefined ? ledPartitions([topic]) : [partitionOf(topic, partition)]
  const scope = {
    from: start,
    at,
    filter,
    cursor,
    latest: latest === undefined ? undefined : latestOffsets(call, topic, latest),
  }
  return { viewed, partitions, scope }
}

function partitionOf(topic: TopicMetadata, index: number): LedPartition {
  const found = topic.partitions.find(({ partitionIndex }) => partitionIndex === index)
  if (found !== undefined) return { topic: topic.name, partition: index, leaderId: found.leaderId }
  throw new HttpError(404, `Topic ${topic.name} has no partition ${index}; it has ${topic.partitions.length}.`)
}

/**
 * Reads the records at the given partitions and offsets, and passes them to the callback `use`. The records are valid
 * only until the callback finishes.
 */
async function withRecords<T>(
  call: Call,
  places: readonly (readonly number[])[],
  use: (records: AsyncGenerator<FoundRecord>) => Promise<T>,
): Promise<T> {
  const { client } = call
  const topic = await topicOf(call)
  const led = places.map(([partition, offset]) => ({ ...partitionOf(topic, partition!), offset: offset! }))
  return BatchReader.use(paceOf(client.system, client.isBesideBroker), (reader) => use(recordsAt(client, reader, led)))
}

export async function withRecord<T>(call: Call, place: string, use: (found: FoundRecord) => Promise<T>): Promise<T> {
  const { partition, offset } = onePlace(place)
  return withRecords(call, [[partition, offset]], async (records) => use((await records.next()).value))
}

async function download(topic: string, records: AsyncIterable<FoundRecord>): Promise<RecordJson[]> {
  const downloaded: RecordJson[] = []
  let bytes = 0
  for await (const found of records) {
    await ownLoopTurn()
    downloaded.push(toRecordJson(topic, found.partition, wholeRecord(found)))
    bytes += found.record.sizeInBytes + found.record.headerCount * HEADER_BYTES
    if (bytes > MAX_DOWNLOAD_BYTES) break
  }
  return downloaded
}

function headerNamesOf(names: readonly unknown[] = []): readonly string[] {
  if (names.length <= MAX_HEADER_COLUMNS && names.every((name) => typeof name === 'string')) return names
  throw new HttpError(400, `headers must be a list of at most ${MAX_HEADER_COLUMNS} names.`)
}

/** Encodes a record's key and value as the record says, or else by the formats of the topic. */
async function encoded(call: Call, record: NewRecord): Promise<PlacedRecord> {
  for (const part of PARTS) {
    const [given, bytes] = [record.given?.[part], record[part]]
    if (given === undefined || bytes === null) continue
    const hasSubject = given.subject !== undefined
    if (hasSubject) registryOf(call)
    // The errors of an encoding tell the fields of a schema. An edited record has shown them already.
    if (hasSubject && !given.original) await checkReadable(call, given.subject)
    const format = given.format ?? call.serdes.formatOf(call.topic, part)
    if (hasSubject || given.original || (format !== undefined && format !== 'text' && format !== 'bytes'))
      await checkEmbeddedJson(`a ${part} with a ${hasSubject ? 'subject' : 'format'}`, bytes)
  }
  return (await call.serdes.encodeRecords([{ ...record, place: 'Nothing was written' }], call.topic))[0]!
}

type Keyed = Pick<NewRecord, 'partition' | 'key'>

const partitionFor = ({ serdes }: Call, topic: TopicMetadata, { partition, key }: Keyed) =>
  partition ?? (key ? serdes.partitionOf(topic.name, key, topic.partitions.length) : undefined)

async function placementsOf(call: Call, topic: TopicMetadata, records: readonly Keyed[]): Promise<Placement[]> {
  const keys = records.map(({ key }) => key)
  const found = await holdersOf(call, ledPartitions([topic]), keys)
  return records.map((record, at) => ({ partition: partitionFor(call, topic, record) ?? null, ...found[at]! }))
}

function copyOf({ topic }: Call, found: FoundRecord, { name, partitions }: TopicMetadata): Omit<NewRecord, 'topic'> {
  const record = wholeRecord(found)
  const source = { topic, partition: found.partition, origins: originsOf(record.headers) }
  const partition = partitionOfCopy(source, { name, partitions: partitions.length })
  return { ...record, timestamp: undefined, partition }
}

async function write(
  call: Call,
  topic: TopicMetadata,
  record: Omit<NewRecord, 'topic'>,
  acks: number = ACKS.ALL,
): Promise<Written> {
  const { client, clock } = call
  const { key, value, headers, timestamp = clock.wallMs() } = record
  const chosen = partitionFor(call, topic, record) ?? new PartitionChooser(client.system.random, 0).choose(topic, 0)
  const to = partitionOf(topic, chosen)
  if (to.leaderId === NO_LEADER) check(ErrorCode.LEADER_NOT_AVAILABLE, partitionText(to))
  await ownLoopTurn()
  const batch = { ...to, records: buildBatch({ records: [{ timestamp, key, value, headers }] }) }
  // Give the broker only half of the client's timeout, so that a timeout error from the broker arrives before the
  // client gives up.
  const timeoutMs = Math.ceil(client.timeoutMs / 2)
  const outcome = await produceBatch(await client.broker(to.leaderId), batch, { acks, timeoutMs })
  checkAll([outcome])
  return { topic: topic.name, partition: chosen, offset: outcome.baseOffset }
}

export const RECORDS = [
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/search',
    doc: 'Returns the next records that match, also aborted ones. Ask again with the cursor until it is null.',
    onlyReads: true,
    readsAll: true,
    fields: {
      ...CRITERIA,
      headers: { ...optional('array', 'Names of the headers to return with each record.'), items: textShape },
      columns: optional('string', 'Fields to return with each record, named as in `where`, such as: type, data.cents.'),
      limit: optional('integer', `At most so many records, up to ${MAX_LIMIT}; default ${DEFAULT_LIMIT}.`),
      after: optional('string', 'The `ends` of an earlier answer: only later records.'),
    },
    returns: Found,
    run: async (call, { limit = DEFAULT_LIMIT, after, ...rest }) => {
      if (limit < 1 || limit > MAX_LIMIT) throw new HttpError(400, `limit must be from 1 to ${MAX_LIMIT}.`)
      const headers = headerNamesOf(rest.headers)
      const columns = parseColumns(rest.columns ?? '')
      const { viewed, partitions, scope } = await scopeOf(call, rest)
      return search(viewed, partitions, { ...scope, limit, after, headers, columns })
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/matches',
    doc: 'Counts the next records that match, from the oldest on. Ask again with the cursor until it is null.',
    onlyReads: true,
    readsAll: true,
    fields: {
      ...CRITERIA,
      lines: optional('boolean', 'Also returns the committed ones whole, about 1 MiB at a time.'),
    },
    returns: Matches,
    run: async (call, { lines = false, ...criteria }) => {
      const { viewed, partitions, scope } = await scopeOf(call, criteria)
      return nextMatches(viewed, partitions, scope, lines)
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/latest',
    doc: 'Finds the latest committed record of each key in each partition, for a search. Ask again with the id until nothing remains.',
    onlyReads: true,
    readsAll: true,
    fields: { id: optional('string', 'From the last answer.'), ...TOPIC_ID },
    returns: Latest,
    run: async (call, { id }) => readLatest(call, await topicOf(call), id),
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/placement',
    doc: 'Returns the partition to which a record would go, and the partitions that have records with its key.',
    onlyReads: true,
    readsAll: true,
    fields: { record: required('object', 'As for a write.') },
    parse: parseWithRecords,
    returns: Placement,
    run: async (call, { record }) => {
      const [topic, ready] = [await topicOf(call), await encoded(call, fromRecordJson(record))]
      return (await placementsOf(call, topic, [ready]))[0]!
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/replay-placements',
    doc: 'Returns the same for the replay of each of some records.',
    onlyReads: true,
    readsAll: true,
    fields: { places: PLACES, to: required('string', 'The topic of the copies.'), ...TOPIC_ID },
    returns: list(Placement),
    run: async (call, { places, to }) => {
      const target = await topicOf({ client: call.client, topic: to, topicId: undefined })
      const copies = await withRecords(call, unpacked('places', places, 2, MAX_COPIES), (records) =>
        Array.fromAsync(records, (found) => {
          const { key, partition } = copyOf(call, found, target)
          return { key: key && Buffer.from(key), partition }
        }),
      )
      return placementsOf(call, target, copies)
    },
  }),
  endpoint({
    method: 'GET',
    path: '/api/topics/{topic}/record',
    doc: 'Returns one record with its headers, and up to 64 KiB of its key and its value.',
    readsAll: true,
    fields: {
      place: PLACE,
      view: optional('string', 'record (the default), or all for up to 1 MiB of the key, the value and each header.'),
      ...TOPIC_ID,
      ...VIEW_FORMATS,
    },
    returns: ShownRecord,
    run: (call, { place, view: name = 'record', ...formats }) => {
      const { serdes } = viewing(call, formats)
      const view = VIEWS[oneOfTexts('view', name, ['record', 'all'])]
      return withRecord(call, place, (found) => {
        if (view === VIEWS.all) checkSize(found)
        return shown(kept(found, view), serdes, call.topic, view)
      })
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/download',
    doc: 'Returns whole records as `odradek produce --json` reads them; only the first ones if they are many or large.',
    onlyReads: true,
    fields: { places: PLACES, ...TOPIC_ID },
    returns: list(schemaRef<RecordJson>('Record')),
    run: async (call, { places }) =>
      withRecords(call, unpacked('places', places, 2, MAX_DOWNLOAD_RECORDS), (records) =>
        download(call.topic, records),
      ),
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/records',
    doc: 'Writes one record.',
    fields: {
      record: required(
        'object',
        'As a line for `odradek produce --json`, also with valueSubject, valueFormat and the like.',
      ),
      acks: optional('string', 'all (the default) or leader.'),
      subject: optional('string', 'Encodes the value, which is JSON, by the latest schema of this subject.'),
      mayDrop: optional('boolean', 'Writes an edited copy although it drops data that its schema does not show.'),
      ...TOPIC_ID,
    },
    maxBodyBytes: MAX_RECORD_BODY_BYTES,
    parse: parseWithRecords,
    returns: Written,
    run: async (call, { record, acks = 'all', subject, mayDrop = false }) => {
      await ownLoopTurn()
      const level = oneOfTexts('acks', acks, ['all', 'leader']) === 'all' ? ACKS.ALL : ACKS.LEADER
      const read = fromRecordJson(record)
      const value = subject ? { ...(read.given?.value ?? AS_TEXT), subject } : read.given?.value
      const topic = await topicOf(call)
      const ready = await encoded(call, { ...read, given: { ...read.given, value } })
      if (ready.loss !== undefined && !mayDrop)
        throw new HttpError(
          409,
          `Nothing was written: ${ready.loss}. Undo that change, or allow the edit to drop data.`,
        )
      return write(call, topic, ready, level)
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/replay',
    doc: 'Writes the key, value and headers of a record again, with the current time. A dead letter that returns to its topic also returns to its partition.',
    fields: {
      place: PLACE,
      to: optional('string', 'Another topic. Default: the same topic and partition.'),
      partition: optional('integer', 'Another partition.'),
      ...TOPIC_ID,
      toId: shownField('string', 'The id of the topic `to`.'),
      timestamp: shownField('string', 'The timestamp of the record.'),
    },
    returns: Written,
    run: (call, { place, to = call.topic, partition, toId, timestamp }) =>
      withRecord(call, place, async (found) => {
        checkShown(
          timestamp,
          String(found.record.timestamp),
          `Topic ${call.topic} has another record at ${place} by now.`,
        )
        const target = await topicOf({ client: call.client, topic: to, topicId: toId })
        await ownLoopTurn()
        const copy = copyOf(call, found, target)
        return write(call, target, { ...copy, partition: partition ?? copy.partition })
      }),
  }),
]
