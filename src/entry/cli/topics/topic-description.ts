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
import { jsonLine } from '../common/json.ts'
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
  readonly json?: boolean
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
  /** What --json prints. It is undefined if the filter leaves no partition. */
  readonly data: object | undefined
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
  return textOf(await topicDescriptions(client, names, selection), selection)
}

const textOf = (topics: readonly TopicDescription[], { json }: Selection): string =>
  json
    ? jsonLine(topics.flatMap(({ data }) => data ?? []))
    : topics.map(({ head, configs, rows }) => head(overridesText(configs)) + rows).join('')

export async function topicDescriptions(
  client: Client,
  names: readonly string[] | null,
  selection: Selection,
): Promise<TopicDescription[]> {
  const { filter, internal } = selection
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
      const shown = topic.partitions.flatMap((partition) => {
        const reassignment = moving.get(reassignmentKey({ topic: topic.name, ...partition }))
        const state = { partition, reassignment, live, absent, minIsr }
        return !filtered || matches(state, filter) ? state : []
      })
      const head = (overrides: string) => (filtered ? '' : headOf(topic, moving, overrides))
      const data = {
        topic: topic.name,
        topicId: topic.topicId,
        partitionCount: topic.partitions.length,
        replicationFactor: topicFactor(topic, moving),
        configs: Object.fromEntries(overridesOf(configs).map(({ name, value }) => [name, value])),
        partitions: shown.map(partitionData),
      }
      const rows = shown.map((state) => rowOf(topic.name, state)).join('')
      return { name: topic.name, configs, head, rows, data: shown.length > 0 ? data : undefined }
    })
  const moves = await fromController(client, reassignments(client), ({ down, silent }) =>
    textOf(describe(new Map(), [...down, ...silent]), selection),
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

function topicFactor({ name, partitions: [first] }: TopicInfo, moving: ReadonlyMap<string, Reassignment>): number {
  return first ? factorOf(first, moving.get(reassignmentKey({ topic: name, ...first }))) : 0
}

function headOf(topic: TopicInfo, moving: ReadonlyMap<string, Reassignment>, configs: string): string {
  const { name, topicId, partitions } = topic
  return `Topic: ${name}\tTopicId: ${topicId}\tPartitionCount: ${partitions.length}\tReplicationFactor: ${topicFactor(topic, moving)}\tConfigs: ${configs}\n`
}

const partitionData = ({ partition, reassignment, absent }: State) => ({
  partition: partition.partitionIndex,
  leader: partition.leaderId < 0 ? null : partition.leaderId,
  replicas: partition.replicaNodes,
  isr: partition.isrNodes,
  addingReplicas: reassignment?.addingReplicas ?? [],
  removingReplicas: reassignment?.removingReplicas ?? [],
  elr: partition.eligibleLeaderReplicas,
  lastKnownElr: partition.lastKnownElr,
  notAnswering: partition.replicaNodes.filter((id) => absent.includes(id)),
})

function rowOf(topic: string, state: State): string {
  const { partition, leader, replicas, isr, addingReplicas, removingReplicas, elr, lastKnownElr, notAnswering } =
    partitionData(state)
  const cells = [
    `Topic: ${topic}`,
    `Partition: ${partition}`,
    `Leader: ${leader ?? 'none'}`,
    `Replicas: ${replicas}`,
    `Isr: ${isr}`,
    ...(state.reassignment ? [`Adding Replicas: ${addingReplicas}`, `Removing Replicas: ${removingReplicas}`] : []),
    `Elr: ${elr ?? 'N/A'}`,
    `LastKnownElr: ${lastKnownElr ?? 'N/A'}`,
    ...(notAnswering.length > 0 ? [`NotAnswering: ${notAnswering}`] : []),
  ]
  return `\t${cells.join('\t')}\n`
}

const overridesOf = (configs: readonly Config[]): Config[] =>
  configs.filter(({ configSource }) => configSource !== CONFIG_SOURCE.DEFAULT_CONFIG)

/**
 * Formats a topic's non-default configs. As in kafka-topics, these include values inherited from the broker's
 * configuration.
 */
export const overridesText = (configs: readonly Config[]): string =>
  overridesOf(configs)
    .map(({ name, value }) => `${name}=${value}`)
    .join()
