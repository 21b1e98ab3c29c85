// Lets the user choose the target topic when an existing record is produced again.
import { useEffect } from 'preact/hooks'
import type { ShownRecord, TopicSummary } from '../../answers.ts'
import { useLoad } from '../api.ts'
import { counted } from '../format.ts'
import { Input, Select } from '../parts/fields.tsx'
import { Notice } from '../parts/layout.tsx'
import { contentOf } from './bytes.ts'
import { isUncommitted } from './search.ts'

/**
 * Spring for Apache Kafka, Kafka Connect, Kafka Streams and Quarkus can send a failed record to a dead-letter topic.
 * They store the name of the record's original topic in one of these headers.
 */
const ORIGIN_HEADERS = [
  'kafka_dlt-original-topic',
  'kafka_original-topic',
  '__connect.errors.topic',
  '__streams.errors.topic',
  'dead-letter-topic',
]
const DEAD_LETTER_NAME =
  /[._-](?:dl[tq]|dead[._-]?letters?(?:[._-](?:topic|queue))?)$|^(?:dl[tq]|dead-letters?(?:-topic)?)[._-]/i

interface Origin {
  /**
   * The topic that is preselected when the user produces this record again. It is empty if the record comes from an
   * internal topic, or is a dead letter whose original topic is unknown.
   */
  readonly topic: string
  /** All topics that can be chosen, or undefined if they could not be listed. */
  readonly topics: readonly string[] | undefined
}

/**
 * Suggests a target topic when the user wants to produce an existing record again. For a dead-letter record, the
 * suggestion is the topic that the record originally came from. For other records, it is their current topic. Returns
 * undefined while data is loading.
 */
export function useOrigin(topic: string, record: ShownRecord | undefined): Origin | undefined {
  const { data, error } = useLoad<TopicSummary[]>('topics', { once: true })
  if (record === undefined || (data === undefined && error === undefined)) return undefined
  const topics = data?.filter(({ isInternal }) => !isInternal).map(({ name }) => name)
  const named = record.headers.flatMap(({ key, value }) =>
    value && ORIGIN_HEADERS.includes(key) ? contentOf(value).text : [],
  )
  const candidates = [...named, topic.replace(DEAD_LETTER_NAME, '')]
  const found = candidates.find((name) => topics?.includes(name) ?? true)
  return { topic: found === undefined || (found === topic && named.length > 0) ? '' : found, topics }
}

export function TargetTopic({ topic, topics, onChange }: Origin & { onChange(topic: string): void }) {
  // Focuses the field for the target topic. The dialog cannot set the focus itself, because this field does not exist
  // yet when the dialog opens.
  useEffect(() => document.querySelector<HTMLElement>('dialog [name=to]')?.focus(), [])
  const common = { label: 'To topic', name: 'to', initial: topic, onChange }
  if (topics === undefined) return <Input {...common} required />
  const choices = topics.map((name) => [name, name])
  return <Select {...common} options={Object.fromEntries(topic === '' ? [['', 'Choose…'], ...choices] : choices)} />
}

/** Returns the chosen topic. Throws an error if the user has not chosen a topic. */
export function targetOf(to: string | undefined): string {
  if (to === undefined) throw new Error('Choose the topic to write to.')
  return to
}

export function UncommittedNotice({ records }: { records: readonly ShownRecord[] }) {
  const count = records.filter(isUncommitted).length
  return count === 0 ? null : (
    <Notice>
      This includes {counted(count, 'record')} that read_committed consumers do not get. All consumers get the copy of
      such a record.
    </Notice>
  )
}
