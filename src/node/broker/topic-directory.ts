import type { TopicDirectory } from '../../coordinator/group/group-coordinator.ts'
import { topicHash } from '../../coordinator/group/metadata-hash.ts'
import type { EffectiveConfig } from '../../metadata/effective-config.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'

/** Returns the object through which the group coordinator looks up topics in the current metadata image. */
export function topicDirectory(image: () => MetadataImage, configs: EffectiveConfig): TopicDirectory {
  // The topics and brokers as of the last check. A new metadata image reuses the objects that have not changed, so
  // comparing with `===` detects a change.
  let seen: Partial<Pick<MetadataImage, 'topics' | 'cluster'>> = {}
  let hashes = new WeakMap<TopicImage, bigint>()
  let changes = 0
  const revision = () => {
    const { topics, cluster } = image()
    if (topics === seen.topics && cluster === seen.cluster) return changes
    // Drop the cached topic hashes only if the racks of the brokers have changed. Other broker changes, such as
    // fencing, are far more frequent and do not affect the hashes.
    if (!seen.cluster || racksOfBrokers(cluster) !== racksOfBrokers(seen.cluster)) hashes = new WeakMap()
    seen = { topics, cluster }
    return ++changes
  }
  return {
    topicIdOf: (name) => image().topics.byName.get(name)?.id,
    topicNameOf: (topicId) => image().topics.byId.get(topicId)?.name,
    partitionCountOf: (name) => image().topics.byName.get(name)?.partitions.size ?? 0,
    names: () => image().topics.byName.keys(),
    offset: () => image().offset,
    configsOfGroup: (groupId) => configs.groupConfigs(image(), groupId),
    revision,
    hashOf(name) {
      revision()
      const topic = image().topics.byName.get(name)
      if (topic && !hashes.has(topic)) hashes.set(topic, topicHash(topic.id, name, racksOf(image(), topic)))
      return topic && hashes.get(topic)
    },
  }
}

const racksOfBrokers = ({ brokers }: MetadataImage['cluster']): string =>
  JSON.stringify([...brokers].flatMap(([id, { rack }]) => (rack === null ? [] : [id, rack])))

const racksOf = ({ cluster }: MetadataImage, { partitions }: TopicImage): string[][] =>
  Array.from({ length: partitions.size }, (_, index) =>
    (partitions.get(index)?.replicas ?? []).flatMap((id) => cluster.brokers.get(id)?.rack ?? []),
  )
