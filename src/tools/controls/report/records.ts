// The part of the report that shows what the topics hold.
import { readRecords } from '../../../../protocol/records/record.ts'
import { count, listed, withCommas } from '../../../base/words.ts'
import type { Partition } from '../../../replica/partition.ts'
import { isInternal } from '../../client/internal-topics.ts'
import { canDecode, decodedParts } from '../../local-cluster/cluster-records.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import { messageOf } from '../../records/messages.ts'
import type { StoredMessage } from '../controls.ts'
import { committedBatches, countCommitted, wholeLogs } from '../messages.ts'
import { safeLine, shownData } from './lines.ts'

const MAX_TOPICS = 6
/** The topics share this many lines of records. */
const MAX_RECORDS = 8
const MAX_COUNTED = 10_000
const MAX_READ_PARTITIONS = 50
const [KEY_LENGTH, VALUE_LENGTH] = [30, 70]

export interface TopicContent {
  readonly name: string
  /** The leaders of the partitions that have records. */
  readonly filled: readonly Partition[]
  readonly hasLeaders: boolean
}

export function contentsOf(view: ClusterView): TopicContent[] {
  const ofUser = view.topics.filter(({ name }) => !isInternal({ name, isInternal: false }))
  return ofUser.map(({ name, partitions }) => {
    const leaders = [...partitions.keys()].flatMap((index) => view.findLeader(name, index)?.partition ?? [])
    const filled = leaders.filter(({ log }) => log.logStartOffset < log.logEndOffset)
    return { name, filled, hasLeaders: leaders.length === partitions.size }
  })
}

export async function recordLines(
  view: ClusterView,
  contents: readonly TopicContent[],
  writersOf: (topic: string) => string[],
): Promise<string[]> {
  const written = contents.filter(({ filled }) => filled.length > 0)
  const shown = written.slice(0, MAX_TOPICS)
  const lines: string[] = []
  for (const { name, filled } of shown) {
    const found = await countCommitted(wholeLogs(filled), MAX_COUNTED)
    const last = await lastMessages(filled, Math.max(1, Math.floor(MAX_RECORDS / shown.length)))
    const amount = found >= MAX_COUNTED ? `${withCommas(MAX_COUNTED)} or more records` : count(found, 'record')
    const writers = writersOf(name)
    const by = writers.length > 0 ? `, by ${listed(writers)}` : ''
    lines.push(`${name}: ${amount}${by}${last.length < found ? `; the last ${last.length}` : ''}`)
    for (const message of last) lines.push(`  ${await messageLine(view, message)}`)
  }
  const named = (what: string, topics: readonly TopicContent[]): string[] =>
    topics.length > 0 ? [`${what}: ${listed(topics.map(({ name }) => name))}`] : []
  const empty = contents.filter(({ filled, hasLeaders }) => filled.length === 0 && hasLeaders)
  const leaderless = contents.filter(({ hasLeaders }) => !hasLeaders)
  return [
    ...lines,
    ...named('left out, with records', written.slice(MAX_TOPICS)),
    ...named('empty', empty),
    ...named('not read in full, for lack of a leader', leaderless),
  ]
}

async function lastMessages(partitions: readonly Partition[], wanted: number): Promise<StoredMessage[]> {
  const messages: StoredMessage[] = []
  for (const partition of partitions.slice(0, MAX_READ_PARTITIONS)) {
    // Each record may be followed by the marker of its transaction.
    const from = Math.max(partition.log.logStartOffset, partition.lastStableOffset - 2 * wanted)
    for await (const batch of committedBatches(partition, { from }))
      for (const record of batch.isControl ? [] : readRecords(batch))
        if (record.offset >= from) messages.push(messageOf(partition, record))
  }
  return messages.sort((one, other) => one.timestamp.getTime() - other.timestamp.getTime()).slice(-wanted)
}

async function messageLine(view: ClusterView, message: StoredMessage): Promise<string> {
  const [parts] = canDecode(view, message.topic) ? await decodedParts(view, 'schemas', [message]).catch(() => []) : []
  const shown = (part: 'key' | 'value', maxLength: number): string => {
    const read = parts?.[part]
    if (message.bytes[part] === null) return part === 'key' ? '(none)' : '(tombstone)'
    return read === undefined || read.by === 'bytes'
      ? shownData(message.bytes[part]!, maxLength)
      : safeLine(read.json, maxLength)
  }
  const { topic, partition, offset } = message
  return `${topic}-${partition} offset ${offset}  key ${shown('key', KEY_LENGTH)}  value ${shown('value', VALUE_LENGTH)}`
}
