import { gauge, type Metric } from '../../../base/metrics.ts'
import type { System } from '../../../base/ports.ts'
import { Slices } from '../../../base/scheduling/slices.ts'
import { SLICE_MS } from '../../../base/scheduling/turn-times.ts'
import { keyOf } from '../../../coordinator/group/offsets/committed-offset.ts'
import { formatHostPort } from '../../../net/listener.ts'
import type { NodeComponents } from '../../node-components.ts'
import { isFenced } from '../probes.ts'
import { groupPartitionRows, groupTotalRows, uncommittedOf, uncommittedRows } from './group-rows.ts'
import { emptyOf, highWatermarks, type TopicPartition } from './high-watermarks.ts'
import { LimitedSeries } from './series.ts'
import { topicRows } from './topic-rows.ts'

/**
 * Returns this broker's share of what kafka_exporter reports for a cluster: the groups that it coordinates, and the
 * partitions that it leads. So each series exists once, and sums over all nodes are right.
 */
export async function exporterMetrics(
  { broker, quorum, loader: { image } }: NodeComponents,
  maxSeries: number,
  time: Pick<System, 'clock' | 'timers'>,
): Promise<Metric[]> {
  if (broker === undefined || maxSeries === 0) return []
  const { nodeId, groups, server, offsetsClient: client } = broker
  // Other brokers may have taken over from one that is cut off, and its old values would be added to theirs.
  if (quorum.contact.isLost || isFenced(nodeId, image)) return []
  const slices = new Slices(time, SLICE_MS.exporter)
  const each = async <Item>(items: Iterable<Item>, visit: (item: Item) => void) => {
    for (const item of items) {
      visit(item)
      if (slices.isOver) await slices.rest()
    }
  }

  const wanted = new Map<string, TopicPartition>()
  const uncommitted = new Map<string, TopicPartition>()
  await each(groups.positions(), (group) => {
    for (const commit of group.offsets) wanted.set(keyOf(commit.topic, commit.partition), commit)
    for (const one of uncommittedOf(group, image)) uncommitted.set(keyOf(one.topic, one.partition), one)
  })
  const ofTopics = [...new Set(wanted.values().map(({ topic }) => topic))].flatMap((topic) =>
    Array.from(image.topics.byName.get(topic)?.partitions.values() ?? [], ({ index }) => ({ topic, partition: index })),
  )
  const asker = { client, image, timers: time.timers }
  const ends = await highWatermarks(ofTopics, asker)
  const empty = await emptyOf(uncommitted, ends, asker)

  // The series are added in the order of their importance, because the limit drops the last ones.
  const series = new LimitedSeries(maxSeries)
  for (const { advertised } of server.listeners.slice(0, 1))
    series.add([
      { labels: { id: String(nodeId), address: formatHostPort(advertised) }, values: { kafka_broker_info: 1 } },
    ])
  await each(groups.positions(), (group) => series.add(groupTotalRows(group, ends, empty, image)))
  // The alert for stuck groups needs the lags of single partitions, and many of these must not displace the topics.
  const forTopics = series.room / 2
  const postponed = new Set<string>()
  await each(groups.positions(), (group) => {
    if (!series.tryToAdd(groupPartitionRows(group, ends), forTopics)) postponed.add(group.groupId)
  })
  const isFirstBroker = [...image.cluster.brokers.values()].every(({ id, fenced }) => fenced || id >= nodeId)
  await each(image.topics.byId.values(), (topic) => series.add(topicRows(topic, broker, isFirstBroker)))
  await each(groups.positions(), (group) => {
    if (postponed.has(group.groupId)) series.add(groupPartitionRows(group, ends))
  })
  await each(groups.positions(), (group) => series.add(uncommittedRows(group, image)))
  return [
    ...series.metrics(),
    gauge(
      'odradek_metrics_unknown_lag_partitions',
      'Partitions without a lag, because no leader has told their high watermark.',
      [...wanted.keys()].filter((key) => !ends.has(key)).length,
    ),
  ]
}
