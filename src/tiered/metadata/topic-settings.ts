import { type ConfigOf, configTable, int, long } from '../../base/config.ts'
import { isCompacted, type TopicConfig } from '../../log/topic-config.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import type { NewTopic } from '../ports.ts'

/** The keys that follow `rlmm.config.`. */
export const topicSettings = configTable({
  'remote.log.metadata.topic.num.partitions': int({ default: 50, min: 1, doc: 'Partitions of the topic.' }),
  'remote.log.metadata.topic.replication.factor': int({
    default: null,
    min: 1,
    doc: 'Unset: one on each broker, up to 3, and no fewer than the offsets topic gets.',
  }),
  'remote.log.metadata.topic.min.isr': int({ default: null, min: 1, doc: 'Unset: 2 from 3 replicas on, else 1.' }),
  'remote.log.metadata.topic.retention.ms': long({
    default: -1,
    doc: 'Must exceed the retention of all tiered topics.',
  }),
})

export type TopicSettings = ConfigOf<typeof topicSettings>

export const USUAL_REPLICAS = 3

export function topicToCreate(settings: TopicSettings, brokerCount: number): NewTopic {
  const replicationFactor =
    settings['remote.log.metadata.topic.replication.factor'] ?? Math.min(USUAL_REPLICAS, brokerCount)
  const configs = {
    'cleanup.policy': 'delete',
    'retention.ms': settings['remote.log.metadata.topic.retention.ms'],
    'retention.bytes': -1,
    'remote.storage.enable': false,
    'min.insync.replicas':
      settings['remote.log.metadata.topic.min.isr'] ?? (replicationFactor < USUAL_REPLICAS ? 1 : 2),
    'unclean.leader.election.enable': false,
    // Local segments are removed on the word of one record, so no power failure may take it back.
    'flush.messages': 1,
  }
  return {
    name: REMOTE_METADATA_TOPIC,
    numPartitions: settings['remote.log.metadata.topic.num.partitions'],
    replicationFactor,
    configs: Object.entries(configs).map(([name, value]) => ({ name, value: String(value) })),
  }
}

/** A client may have created the topic with the defaults, whose retention would make uploaded segments unreachable. */
export function problemOfRetention(metadata: TopicConfig, tiered: TopicConfig): string | undefined {
  const keptMs = ({ 'retention.ms': ms }: TopicConfig) => (ms < 0 ? Number.POSITIVE_INFINITY : ms)
  const lasts = metadata['retention.ms'] < 0 || keptMs(metadata) > keptMs(tiered)
  if (lasts && metadata['retention.bytes'] < 0 && !isCompacted(metadata)) return undefined
  return `${REMOTE_METADATA_TOPIC} would forget uploaded segments: give it cleanup.policy=delete, retention.ms=-1 and retention.bytes=-1`
}
