// This file reads the records that a feed repeats, and puts the running number into them.
import { isInternalTopic } from '../../api/internal-topics.ts'
import { isObject } from '../../base/json/value.ts'
import { withTopicNames } from '../../base/topic-name.ts'
import { readRecordText } from '../initial-data/seeds.ts'
import { checkOptionNames } from '../local-cluster/waits.ts'
import { recordsToWrite } from '../records/given-records.ts'
import { RecordJsonError } from '../records/json-text.ts'
import { type PlacedRecord, parseRecordFile } from '../records/record-file.ts'
import type { ChaosFeed } from './controls.ts'

export const PLACEHOLDER = '{{n}}'
/** Replaces the placeholder while a text is parsed, so that the placeholder can also stand for a JSON number. */
const STAND_IN = '918273645506172'
const NUMBER_PLACES = new RegExp(`\\{\\{n\\}\\}|${STAND_IN}`, 'g')
export const NUMBER_HEADER = 'odradek-feed'

export interface FeedSource {
  readonly topic: string
  /** Undefined if the feed makes up its records. */
  readonly records: readonly PlacedRecord[] | undefined
}

/** Reads and checks one feed. The error for an invalid record names its line. */
export function feedSource(option: string, given: ChaosFeed): FeedSource {
  const feed = withTopicNames(given)
  if (!isObject(feed as unknown) || typeof feed.topic !== 'string')
    throw new TypeError(`each ${option} needs a topic, as in { topic: 'orders' }`)
  checkOptionNames(feed, ['topic', 'file', 'records'])
  const { topic, file, records: listed } = feed
  if (!/^[\w.-]{1,249}$/.test(topic) || isInternalTopic(topic))
    throw new TypeError(`${option} ${topic}: this is not the name of a topic that clients can write to`)
  if (file === undefined && listed === undefined) return { topic, records: undefined }
  if (file !== undefined && listed !== undefined) throw new TypeError(`${option} ${topic}: give either file or records`)
  const source = file ?? `the feed of ${topic}`
  const content = file === undefined ? listed : readRecordText(String(file), 'feed')
  const records = typeof content === 'string' ? parse(content, source) : recordsToWrite(content, source)
  if (records.length > 0) return { topic, records }
  throw new TypeError(`${source} has no records: write one in each line, such as {"key":"${PLACEHOLDER}","value":"a"}`)
}

function parse(text: string, source: string): PlacedRecord[] {
  const parseWith = (number: string) => parseRecordFile(Buffer.from(text.replaceAll(PLACEHOLDER, number)), source)
  try {
    // A number as wide as the placeholder keeps the columns of an error message right.
    parseWith('1'.repeat(PLACEHOLDER.length))
    return parseWith(STAND_IN)
  } catch (cause) {
    throw cause instanceof RecordJsonError
      ? new TypeError(cause.message.replaceAll(STAND_IN, PLACEHOLDER), { cause })
      : cause
  }
}

/** Returns a record with its running number in place of each placeholder and in a header, and without its timestamp. */
export function numbered(record: PlacedRecord, number: number): PlacedRecord {
  const fill = (bytes: Buffer | null) =>
    bytes && Buffer.from(bytes.toString('latin1').replace(NUMBER_PLACES, `${number}`), 'latin1')
  const headers = record.headers
    .filter(({ key }) => key !== NUMBER_HEADER)
    .map(({ key, value }) => ({ key, value: fill(value) }))
  headers.push({ key: NUMBER_HEADER, value: Buffer.from(`${number}`) })
  return { ...record, key: fill(record.key), value: fill(record.value), headers, timestamp: undefined }
}
