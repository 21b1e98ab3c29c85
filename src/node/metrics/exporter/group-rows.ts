import type { GroupPosition } from '../../../coordinator/group/group-coordinator.ts'
import { type CommittedOffset, keyOf } from '../../../coordinator/group/offsets/committed-offset.ts'
import type { MetadataImage } from '../../../metadata/image.ts'
import type { TopicPartition } from './high-watermarks.ts'
import type { Row } from './series.ts'

type HighWatermarks = ReadonlyMap<string, number>

/** Returns undefined if the leader has not answered. A commit can be newer than that answer, and then has no lag. */
function lagOf({ topic, partition, offset }: CommittedOffset, ends: HighWatermarks): number | undefined {
  const end = ends.get(keyOf(topic, partition))
  return end === undefined ? undefined : Math.max(0, end - Number(offset))
}

const sumIfKnown = (values: readonly (number | undefined)[]): number | undefined =>
  values.reduce((sum, value) => (sum === undefined || value === undefined ? undefined : sum + value), 0)

/** Returns the partitions of a topic in which a group has no commit. */
function uncommittedIn(topic: string, commits: readonly CommittedOffset[], { topics }: MetadataImage): number[] {
  const committed = new Set(commits.map(({ partition }) => partition))
  return [...(topics.byName.get(topic)?.partitions.values() ?? [])].flatMap(({ index }) =>
    committed.has(index) ? [] : index,
  )
}

export const uncommittedOf = ({ offsets }: GroupPosition, image: MetadataImage): TopicPartition[] =>
  [...Map.groupBy(offsets, ({ topic }) => topic)].flatMap(([topic, commits]) =>
    uncommittedIn(topic, commits, image).map((partition) => ({ topic, partition })),
  )

export const groupTotalRows = (
  { groupId, members, offsets, hasLeft }: GroupPosition,
  ends: HighWatermarks,
  empty: ReadonlySet<string>,
  image: MetadataImage,
): Row[] => [
  { labels: { consumergroup: groupId }, values: { kafka_consumergroup_members: members } },
  ...Array.from(
    Map.groupBy(offsets, ({ topic }) => topic),
    ([topic, commits]) => {
      const lag = sumIfKnown(commits.map((commit) => lagOf(commit, ends)))
      // Without a commit, any number of a partition's records may be waiting, unless it has none.
      const isWhole = uncommittedIn(topic, commits, image).every((index) => empty.has(keyOf(topic, index)))
      return {
        labels: { consumergroup: groupId, topic },
        values: {
          kafka_consumergroup_current_offset_sum: sumIfKnown(commits.map(({ offset }) => Number(offset))),
          kafka_consumergroup_lag_sum: isWhole ? lag : undefined,
          odradek_consumergroup_least_lag: isWhole ? undefined : lag,
          odradek_consumergroup_unsubscribed: hasLeft(topic) ? 1 : undefined,
        },
      }
    },
  ),
]

export const groupPartitionRows = ({ groupId, offsets }: GroupPosition, ends: HighWatermarks): Row[] =>
  offsets.map((commit) => ({
    labels: { consumergroup: groupId, topic: commit.topic, partition: String(commit.partition) },
    values: { kafka_consumergroup_current_offset: Number(commit.offset), kafka_consumergroup_lag: lagOf(commit, ends) },
  }))

/** As in kafka_exporter, a partition without a commit has -1, but only if the group has a commit in the same topic. */
export function uncommittedRows({ groupId, members, offsets, hasLeft }: GroupPosition, image: MetadataImage): Row[] {
  if (members === 0) return []
  return [...Map.groupBy(offsets, ({ topic }) => topic)].flatMap(([topic, commits]) => {
    if (hasLeft(topic)) return []
    return uncommittedIn(topic, commits, image).map((index) => ({
      labels: { consumergroup: groupId, topic, partition: String(index) },
      values: { kafka_consumergroup_current_offset: -1, kafka_consumergroup_lag: -1 },
    }))
  })
}
