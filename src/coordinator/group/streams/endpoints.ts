import { mergeOwned, type OwnedPartitions, withoutEpochs } from '../modern/partitions.ts'
import type { StreamsChange } from './change.ts'
import { toTaskList } from './member.ts'
import { inputsOf } from './subtopology.ts'
import type { Topology } from './topology.ts'

/**
 * Returns the partitions served by each member that advertises an endpoint. Kafka Streams uses this to route
 * interactive queries.
 */
export function partitionsByEndpoint({ members, env }: StreamsChange, topology: Topology) {
  const partitionsOf = (tasks: OwnedPartitions) =>
    toTaskList(withoutEpochs(tasks)).flatMap(({ subtopologyId, partitions: numbers }) => {
      const subtopology = topology.subtopologies.get(subtopologyId)
      return [...new Set(subtopology && inputsOf(subtopology))].flatMap((topic) => {
        // Task N reads partition N of each input topic. The topics can have different partition counts, so skip the
        // partitions that do not exist in this topic.
        const count = env.topics.partitionCountOf(topic)
        const partitions = numbers.filter((partition) => partition < count)
        return partitions.length > 0 ? [{ topic, partitions }] : []
      })
    })
  return [...members.toMap().values()].flatMap(({ metadata: { userEndpoint }, current: { assigned } }) =>
    userEndpoint
      ? {
          userEndpoint,
          activePartitions: partitionsOf(assigned.activeTasks),
          standbyPartitions: partitionsOf(mergeOwned(assigned.standbyTasks, assigned.warmupTasks)),
        }
      : [],
  )
}
