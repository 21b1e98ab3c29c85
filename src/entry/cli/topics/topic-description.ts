import type { Client } from '../../../tools/client/client.ts'
import {
  clusterInfo,
  type PartitionInfo,
  type Reassignment,
  reassignmentKey,
  reassignments,
  type TopicInfo,
  topicInfos,
} from '../../../tools/client/cluster-info.ts'
import { CONFIG_SOURCE, type Config, topicConfigs } from '../../../tools/client/configs.ts'
import { fromController } from '../common/with-client.ts'

const MIN_ISR = 'min.insync.replicas'

/**
 * Selects the partitions to show. The enabled conditions are combined with OR. If none is enabled, all partitions are
 * shown.
 */
interface PartitionFilter {
  readonly underReplicated: boolean
  readonly unavailable: boolean
  readonly underMinIsr: boolean
  readonly atMinIsr: boolean
}

interface Selection {
  readonly filter: PartitionFilter
  readonly internal: boolean | undefined
}

interface TopicDescription {
  readonly name: string
  readonly configs: readonly Config[]
  /**
   * Returns the topic's header line, given the topic's config overrides as text. With a filter such as
   * --under-replicated-partitions, only partition lines are printed, so the header is empty.
   */
  head(overrides: string): string
  /** The printed output for the topic's partitions, with one line for each partition. */
  readonly rows: string
}

/**
 * Returns the text that describes topics and their partitions, in the format of kafka-topics. With a partition filter,
 * the text has only the partition lines, and no topic headers.
 */
export async function describeTopics(
  client: Client,
  names: readonly string[] | null,
  selection: Selection,
): Promise<string> {
  return textOf(await topicDescriptions(client, names, selection))
}

const textOf = (topics: readonly TopicDescription[]): string =>
  topics.map(({ head, configs, rows }) => head(overridesText(configs)) + rows).join('')

export async function topicDescriptions(
  client: Client,
  names: readonly string[] | null,
  { filter, internal }: Selection,
): Promise<TopicDescription[]> {
  const filtered = Object.values(filter).some((asked) => asked)
  // The partition filters are for finding unhealthy partitions, which matter in internal topics too. So when a filter
  // is set, internal topics are included by default.
  const withInternal = names !== null || (internal ?? filtered)
  const topics = (await topicInfos(client, names)).filter(({ isInternal }) => withInternal || !isInternal)
  const { brokers } = await clusterInfo(client)
  const live = new Set(brokers.filter(({ isFenced }) => !isFenced).map(({ id }) => id))
  const configsByTopic = await topicConfigs(
    client,
    topics.map(({ name }) => name),
  )
  const describe = (moving: Map<string, Reassignment>, absent: readonly number[]) =>
    topics.map((topic) => {
      const configs = configsByTopic.get(topic.name) ?? []
      const minIsr = Number(configs.find(({ name }) => name === MIN_ISR)?.value ?? 1)
      const rows = topic.partitions.map((partition) => {
        const reassignment = moving.get(reassignmentKey({ topic: topic.name, ...partition }))
        const isShown = !filtered || matches({ partition, reassignment, live, absent, minIsr }, filter)
        if (!isShown) return ''
        const row = rowOf(topic.name, partition, reassignment)
        const missing = partition.replicaNodes.filter((id) => absent.includes(id))
        return missing.length === 0 ? row : row.replace(/\n$/, `\tNotAnswering: ${missing}\n`)
      })
      const head = (overrides: string) => (filtered ? '' : headOf(topic, moving, overrides))
      return { name: topic.name, configs, head, rows: rows.join('') }
    })
  const moves = await fromController(client, reassignments(client), ({ down, silent }) =>
    textOf(describe(new Map(), [...down, ...silent])),
  )
  return describe(new Map(moves.map((one) => [reassignmentKey(one), one])), [])
}

interface State {
  readonly partition: PartitionInfo
  readonly reassignment: Reassignment | undefined
  readonly live: ReadonlySet<number>
  /** The brokers that do not answer, but stay leaders and in the ISRs because no controller removes them. */
  readonly absent: readonly number[]
  readonly minIsr: number
}

function matches({ partition, reassignment, live, absent, minIsr }: State, filter: PartitionFilter): boolean {
  const inSync = partition.isrNodes.filter((id) => !absent.includes(id)).length
  return (
    (filter.underReplicated && inSync < factorOf(partition, reassignment)) ||
    (filter.unavailable && (!live.has(partition.leaderId) || absent.includes(partition.leaderId))) ||
    (filter.underMinIsr && inSync < minIsr) ||
    (filter.atMinIsr && inSync === minIsr)
  )
}

/** Returns the replication factor, without replicas that are still being added. */
function factorOf({ replicaNodes }: PartitionInfo, reassignment: Reassignment | undefined): number {
  return replicaNodes.length - (reassignment?.addingReplicas.length ?? 0)
}

function headOf({ name, topicId, partitions }: TopicInfo, moving: ReadonlyMap<string, Reassignment>, configs: string) {
  const [first] = partitions
  const factor = first ? factorOf(first, moving.get(reassignmentKey({ topic: name, ...first }))) : 0
  return `Topic: ${name}\tTopicId: ${topicId}\tPartitionCount: ${partitions.length}\tReplicationFactor: ${factor}\tConfigs: ${configs}\n`
}

function rowOf(topic: string, partition: PartitionInfo, reassignment: Reassignment | undefined): string {
  const { partitionIndex, leaderId, replicaNodes, isrNodes, eligibleLeaderReplicas, lastKnownElr } = partition
  const cells = [
    `Topic: ${topic}`,
    `Partition: ${partitionIndex}`,
    `Leader: ${leaderId < 0 ? 'none' : leaderId}`,
    `Replicas: ${replicaNodes.join()}`,
    `Isr: ${isrNodes.join()}`,
    ...(reassignment === undefined
      ? []
      : [
          `Adding Replicas: ${reassignment.addingReplicas.join()}`,
          `Removing Replicas: ${reassignment.removingReplicas.join()}`,
        ]),
    `Elr: ${eligibleLeaderReplicas?.join() ?? 'N/A'}`,
    `LastKnownElr: ${lastKnownElr?.join() ?? 'N/A'}`,
  ]
  return `\t${cells.join('\t')}\n`
}

/**
 * Formats a topic's non-default configs. As in kafka-topics, these include values inherited from the broker's
 * configuration.
 */
export const overridesText = (configs: readonly Config[]): string =>
  configs
    .filter(({ configSource }) => configSource !== CONFIG_SOURCE.DEFAULT_CONFIG)
    .map(({ name, value }) => `${name}=${value}`)
    .join()
