import type { StreamsGroupTopologyValue } from '../../../../protocol/group/streams-group-topology.ts'

/**
 * A subtopology is a part of a Kafka Streams topology. Each subtopology has its own input topics, and one task for each
 * partition number of those topics.
 */
export type Subtopology = StreamsGroupTopologyValue['subtopologies'][number]

/** A repartition or changelog topic. If its number of partitions or replicas is 0, the broker chooses the number. */
export type InternalTopic = Subtopology['stateChangelogTopics'][number]

/**
 * Limits on the size of a topology, so that a client cannot cause unbounded work for the coordinator. The topologies of
 * real applications are far below these limits.
 */
export const TOPOLOGY_LIMITS = { subtopologies: 1000, entries: 20_000, tasks: 100_000 } as const

export const namesOf = (topics: readonly InternalTopic[]): string[] => topics.map(({ name }) => name)

/** Returns the topics that the tasks of a subtopology read. */
export const inputsOf = ({ sourceTopics, repartitionSourceTopics }: Subtopology): string[] => [
  ...sourceTopics,
  ...namesOf(repartitionSourceTopics),
]

export const internalTopicsOf = (subtopology: Subtopology): InternalTopic[] => [
  ...subtopology.repartitionSourceTopics,
  ...subtopology.stateChangelogTopics,
]

/**
 * Validates a topology and returns an error message if it is invalid. Checks that depend on the topics in the cluster
 * are not made here.
 */
export function problemOfTopology({ epoch, subtopologies }: StreamsGroupTopologyValue): string | undefined {
  if (epoch < 0) return 'Topology epoch must be non-negative.'
  if (subtopologies.length > TOPOLOGY_LIMITS.subtopologies) {
    return `The topology has more than ${TOPOLOGY_LIMITS.subtopologies} subtopologies.`
  }
  if (subtopologies.reduce((sum, one) => sum + entriesOf(one), 0) > TOPOLOGY_LIMITS.entries) {
    return `The topology names topics more than ${TOPOLOGY_LIMITS.entries} times.`
  }
  const ids = new Set<string>()
  for (const subtopology of subtopologies) {
    const problem = ids.has(subtopology.subtopologyId)
      ? `Subtopology ${subtopology.subtopologyId} is defined twice.`
      : problemOfSubtopology(subtopology)
    if (problem) return problem
    ids.add(subtopology.subtopologyId)
  }
  return undefined
}

const entriesOf = (subtopology: Subtopology): number =>
  subtopology.copartitionGroups.reduce(
    (sum, group) => sum + 1 + group.sourceTopics.length + group.repartitionSourceTopics.length,
    subtopology.sourceTopics.length + subtopology.repartitionSinkTopics.length + internalTopicsOf(subtopology).length,
  )

function problemOfSubtopology(subtopology: Subtopology): string | undefined {
  const changelog = subtopology.stateChangelogTopics.find(({ partitions }) => partitions !== 0)
  if (changelog) {
    return `Changelog topic ${changelog.name} must have an undefined partition count, but it is set to ${changelog.partitions}.`
  }
  const negative = subtopology.repartitionSourceTopics.find(({ partitions }) => partitions < 0)
  if (negative) return `Repartition topic ${negative.name} cannot have ${negative.partitions} partitions.`
  const unclear = internalTopicsOf(subtopology).find(
    ({ topicConfigs }) => new Set(topicConfigs.map(({ key }) => key)).size < topicConfigs.length,
  )
  if (unclear) return `Topic ${unclear.name} has a config twice.`
  const isResolved = subtopology.copartitionGroups.every((group) =>
    (['sourceTopics', 'repartitionSourceTopics'] as const).every((list) =>
      group[list].every((index) => subtopology[list][index] !== undefined),
    ),
  )
  if (isResolved) return undefined
  return `A copartition group of subtopology ${subtopology.subtopologyId} refers to a topic that the subtopology lacks.`
}
