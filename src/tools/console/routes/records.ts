import { ErrorCode } from '../../../../protocol/errors.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { partitionOfKey } from '../../../../protocol/records/partitioner.ts'
import { ownLoopTurn } from '../../../base/system/loop-turns.ts'
import { checkEmbeddedJson } from '../../../http/body.ts'
import { oneOfTexts, optional, required } from '../../../http/fields.ts'
import { schemaRef } from '../../../http/openapi.ts'
import { HttpError } from '../../../http/routes.ts'
import { list, text as textShape } from '../../../http/shape.ts'
import { check, type TopicMetadata } from '../../client/client.ts'
import { checkAll } from '../../client/outcomes.ts'
import { ACKS, produceBatch } from '../../client/produce.ts'
import { type LedPartition, ledPartitions, NO_LEADER, partitionText } from '../../client/topic-partitions.ts'
import { parseWithRecords } from '../../records/record-file.ts'
import { AS_TEXT, fromRecordJson, type NewRecord, type RecordJson, toRecordJson } from '../../records/record-json.ts'
import { Serdes } from '../../records/serdes.ts'
import { NO_FORMATS } from '../../records/stated-formats.ts'
import { Found, ShownRecord, Written } from '../answers.ts'
import { type Call, endpoint, registryOf } from '../endpoint.ts'
import { BatchReader } from '../records/batch-reader.ts'
import { onePlace, unpacked } from '../records/cursor.ts'
import { Contents } from '../records/filter/contents.ts'
import { filterOf } from '../records/filter/filter.ts'
import { parseColumns } from '../records/filter/parse.ts'
import { kept, shown, VIEWS } from '../records/kept.ts'
import { checkSize, type FoundRecord, recordsAt, wholeRecord } from '../records/lookup.ts'
import { paceOf } from '../records/pace.ts'
import { search } from '../records/search.ts'
import { topicOf } from './topics.ts'

const DEFAULT_LIMIT = 50
const MAX_LIMIT = 200
const MAX_HEADER_COLUMNS = 10
const MAX_DOWNLOAD_RECORDS = 1000
/** Downloads are split into responses of about this size. The last record of a response may go over the limit. */
const MAX_DOWNLOAD_BYTES = 4 * 1024 * 1024
/** The overhead per record header that is assumed when estimating the size of a download. */
const HEADER_BYTES = 100
const MAX_RECORD_BODY_BYTES = 16 * 1024 * 1024

const PLACE = required('string', 'Partition and offset, such as 0:42.')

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

async function withRecord<T>(call: Call, place: string, use: (found: FoundRecord) => Promise<T>): Promise<T> {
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

/**
 * Encodes a record's key and value with schemas from the schema registry. `record.given` says which subject to use
 * for the key and which for the value.
 */
async function encoded(call: Call, record: NewRecord): Promise<NewRecord> {
  const parts = (['key', 'value'] as const).filter((part) => record.given?.[part]?.subject && record[part])
  if (parts.length === 0) return record
  for (const part of parts) await checkEmbeddedJson(`a ${part} with a subject`, record[part]!)
  return (
    await new Serdes(NO_FORMATS, registryOf(call).lookup).encodeRecords([{ ...record, place: 'Nothing was written' }])
  )[0]!
}

async function write(
  { client, clock }: Call,
  name: string,
  record: Omit<NewRecord, 'topic'>,
  acks: number = ACKS.ALL,
): Promise<Written> {
  const topic = await topicOf({ client, topic: name })
  const { key, value, headers, timestamp = clock.wallMs() } = record
  const count = topic.partitions.length
  const chosen =
    record.partition ?? (key ? partitionOfKey(key, count) : client.system.random.bytes(4).readUInt32BE() % count)
  const to = partitionOf(topic, chosen)
  if (to.leaderId === NO_LEADER) check(ErrorCode.LEADER_NOT_AVAILABLE, partitionText(to))
  await ownLoopTurn()
  const batch = { ...to, records: buildBatch({ records: [{ timestamp, key, value, headers }] }) }
  // Give the broker only half of the client's timeout, so that a timeout error from the broker arrives before the
  // client gives up.
  const timeoutMs = Math.ceil(client.timeoutMs / 2)
  const outcome = await produceBatch(await client.broker(to.leaderId), batch, { acks, timeoutMs })
  checkAll([outcome])
  return { topic: name, partition: chosen, offset: outcome.baseOffset }
}

export const RECORDS = [
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/search',
    doc: 'Returns the next records that match, also aborted ones. Ask again with the cursor until it is null.',
    onlyReads: true,
    readsAll: true,
    fields: {
      from: optional('string', 'newest (the default; reads backward), oldest, offset or time.'),
      at: optional('integer', 'The offset, or the time in milliseconds since 1970.'),
      partition: optional('integer', 'Default: all.'),
      key: optional('string', 'The whole key, as it is stored or as it is decoded.'),
      text: optional('string', 'A part of the key, the value or a header, in any case.'),
      where: optional('string', 'A filter by field, such as: status = SHIPPED and cents > 10000.'),
      headers: { ...optional('array', 'Names of the headers to return with each record.'), items: textShape },
      columns: optional('string', 'Fields to return with each record, named as in `where`, such as: type, data.cents.'),
      limit: optional('integer', `At most so many records, up to ${MAX_LIMIT}; default ${DEFAULT_LIMIT}.`),
      cursor: optional('string', 'From the last answer.'),
      after: optional('string', 'The `ends` of an earlier answer: only later records.'),
    },
    returns: Found,
    run: async (call, { from = 'newest', at = 0, partition, limit = DEFAULT_LIMIT, cursor, after, ...rest }) => {
      if (limit < 1 || limit > MAX_LIMIT) throw new HttpError(400, `limit must be from 1 to ${MAX_LIMIT}.`)
      const start = oneOfTexts('from', from, ['newest', 'oldest', 'offset', 'time'])
      const headers = headerNamesOf(rest.headers)
      const columns = parseColumns(rest.columns ?? '')
      const filter = filterOf(rest, new Contents(call.registry?.codec, call.client.system.clock))
      const topic = await topicOf(call)
      const partitions = partition === undefined ? ledPartitions([topic]) : [partitionOf(topic, partition)]
      return search(call, partitions, { from: start, at, filter, limit, cursor, after, headers, columns })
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
    },
    returns: ShownRecord,
    run: (call, { place, view: name = 'record' }) => {
      const view = VIEWS[oneOfTexts('view', name, ['record', 'all'])]
      return withRecord(call, place, (found) => {
        if (view === VIEWS.all) checkSize(found)
        return shown(kept(found, view), call.registry, view)
      })
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/download',
    doc: 'Returns whole records as `odradek produce --json` reads them; only the first ones if they are many or large.',
    onlyReads: true,
    fields: { places: required('string', 'Partitions and offsets, such as 0:42,1:7.') },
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
      record: required('object', 'As a line for `odradek produce --json`, also with keySubject and valueSubject.'),
      acks: optional('string', 'all (the default) or leader.'),
      subject: optional('string', 'Encodes the value, which is JSON, by the latest schema of this subject.'),
    },
    maxBodyBytes: MAX_RECORD_BODY_BYTES,
    parse: parseWithRecords,
    returns: Written,
    run: async (call, { record, acks = 'all', subject }) => {
      await ownLoopTurn()
      const level = oneOfTexts('acks', acks, ['all', 'leader']) === 'all' ? ACKS.ALL : ACKS.LEADER
      const given = fromRecordJson(record)
      const value = subject ? { ...(given.given?.value ?? AS_TEXT), subject } : given.given?.value
      return write(call, call.topic, await encoded(call, { ...given, given: { ...given.given, value } }), level)
    },
  }),
  endpoint({
    method: 'POST',
    path: '/api/topics/{topic}/replay',
    doc: 'Writes the key, value and headers of a record again, with the current time.',
    fields: { place: PLACE, to: optional('string', 'Another topic. Default: the same topic and partition.') },
    returns: Written,
    run: (call, { place, to = call.topic }) =>
      withRecord(call, place, async (found) => {
        const partition = to === call.topic ? found.partition : undefined
        await ownLoopTurn()
        return write(call, to, { ...wholeRecord(found), timestamp: undefined, partition })
      }),
  }),
]
