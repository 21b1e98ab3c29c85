// Lets the user choose the target topic when an existing record is produced again.
import { useEffect } from 'preact/hooks'
import type { ShownRecord, TopicSummary } from '../../answers.ts'
import { homeOf, partitionOfCopy } from '../../dead-letters.ts'
import { useLoad } from '../api.ts'
import { counted } from '../format.ts'
import { Input, Select } from '../parts/fields.tsx'
import { Notice } from '../parts/layout.tsx'
import { isUncommitted } from './search.ts'

export interface Targets {
  /** All topics that can be chosen, or undefined if they could not be listed. */
  readonly topics: readonly string[] | undefined
  /**
   * The topic to propose for the copy of a record. It is empty if the record comes from an internal topic, or is a dead
   * letter whose original topic is unknown.
   */
  homeOf(record: ShownRecord): string
  partitionOf(record: ShownRecord, to: string): number | undefined
  idOf(name: string): string | undefined
}

/** Tells where the copies of records of `topic` can go. Returns undefined while the topics are loading. */
export function useTargets(topic: string): Targets | undefined {
  const { data, error } = useLoad<TopicSummary[]>('topics', { once: true })
  if (data === undefined && error === undefined) return undefined
  const sizes = data && new Map(data.flatMap((one) => (one.isInternal ? [] : [[one.name, one.partitions]])))
  return {
    idOf: (name) => data?.find((one) => one.name === name)?.id,
    topics: sizes && [...sizes.keys()],
    homeOf: ({ origins }) => homeOf(topic, origins, (name) => sizes?.has(name) ?? true) ?? '',
    partitionOf: (record, name) => partitionOfCopy({ ...record, topic }, { name, partitions: sizes?.get(name) ?? 0 }),
  }
}

/** Stands for the original topic of each record. No topic can have this name. */
export const EACH_HOME = '*'

interface TargetProps extends Pick<Targets, 'topics'> {
  readonly topic: string
  onChange(topic: string): void
}

export function TargetTopic({ topic, topics, onChange }: TargetProps) {
  // Focuses the field for the target topic. The dialog cannot set the focus itself, because this field does not exist
  // yet when the dialog opens.
  useEffect(() => document.querySelector<HTMLElement>('dialog [name=to]')?.focus(), [])
  const common = { label: 'To topic', name: 'to', initial: topic, onChange }
  if (topics === undefined) return <Input {...common} required />
  const first = {
    ...(topic === '' && { '': 'Choose…' }),
    ...(topic === EACH_HOME && { [topic]: 'Each to its original topic' }),
  }
  return <Select {...common} options={{ ...first, ...Object.fromEntries(topics.map((name) => [name, name])) }} />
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
