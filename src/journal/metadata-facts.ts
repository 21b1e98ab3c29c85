import type { Fact } from '../../protocol/journal.ts'
import type { MetadataDelta } from '../metadata/delta.ts'
import { NO_LEADER } from '../metadata/image.ts'

/** Every broker notes the topics that come and go. Only its leader notes a change of a partition, if it has one. */
export function* metadataFacts({ topics }: MetadataDelta, nodeId: number): Iterable<Fact & { topic: string }> {
  for (const { name: topic, id: topicId } of topics.deleted.values()) yield { kind: 'topic-deleted', topic, topicId }
  for (const { name: topic, id: topicId, created, before, partitions: changed } of topics.changed.values()) {
    let partitions = before.partitions.size
    for (const { index: partition, partitionEpoch, leader, isr } of changed.values()) {
      const old = before.partitions.get(partition)
      if (old === undefined) partitions++
      else if ((leader === nodeId || leader === NO_LEADER) && (old.leader !== leader || `${old.isr}` !== `${isr}`))
        yield { kind: 'replicas', topic, partition, topicId, partitionEpoch, leader, formerLeader: old.leader, isr }
    }
    if (partitions > before.partitions.size)
      yield { kind: created ? 'topic-created' : 'topic-grown', topic, topicId, partitions }
  }
}
