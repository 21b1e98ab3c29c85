// A group without members and commits tells no topic, so the user can choose any.
import type { Group, Topic, TopicSummary } from '../../answers.ts'
import { topicPath, useLoad } from '../api.ts'
import { Select } from '../parts/fields.tsx'

/** Returns the names of a group's topics, and those of all others that are not internal. */
export function useTopicNames({ partitions }: Group): { own: string[]; others: string[] } {
  const { data = [] } = useLoad<TopicSummary[]>('topics', { once: true })
  const own = new Set(partitions.map(({ topic }) => topic))
  return { own: [...own], others: data.flatMap(({ name, isInternal }) => (isInternal || own.has(name) ? [] : name)) }
}

/** Returns the rows of a group's partitions, and those of `topic` if the group has none there. */
export function usePartitionsWith({ partitions }: Group, topic: string): Group['partitions'] {
  const isOther = topic !== '' && !partitions.some((one) => one.topic === topic)
  const { data } = useLoad<Topic>(isOther ? topicPath(topic) : null)
  const others = (data?.partitions ?? []).map(({ partition, logStart, highWatermark: end }) => {
    return { topic, partition, committed: null, end, lag: null, isLagMissing: end === null || end !== logStart }
  })
  return [...partitions, ...others]
}

export function OtherTopic({ group, onChange }: { group: Group; onChange(topic: string): void }) {
  const { others } = useTopicNames(group)
  const options = { '': 'None', ...Object.fromEntries(others.map((name) => [name, name])) }
  if (others.length === 0) return null
  return (
    <div class="toolbar">
      <Select label="Also show the topic" name="other" options={options} initial="" onChange={onChange} />
    </div>
  )
}
