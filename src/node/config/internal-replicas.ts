// An internal topic keeps the replicas with which it is created, so it waits for its brokers, as in Apache Kafka.
import { INTERNAL_TOPICS } from '../../api/internal-topics.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import type { MetadataQuorum } from '../../quorum/metadata-quorum.ts'
import { SCHEMAS_TOPIC } from '../../registry/config.ts'
import type { ResolvedConfig } from './config.ts'
import { PROFILE_KEY } from './profiles.ts'

const OFFSETS_KEY = 'offsets.topic.replication.factor'
const REMOTE_KEY = 'remote.log.metadata.topic.replication.factor'
const USUAL_REPLICAS = 3

/** The fewest replicas with which a topic may be created, and the key that sets them. */
interface FewestReplicas {
  readonly count: number
  readonly key: string
}

/** Returns undefined for a topic that is not internal. A topic without a key of its own follows the offsets topic. */
export function fewestReplicas(
  { values, given, ofRemoteMetadata }: ResolvedConfig,
  { voters, loader }: Pick<MetadataQuorum, 'voters' | 'loader'>,
  topic: string,
): FewestReplicas | undefined {
  if (topic === REMOTE_METADATA_TOPIC && REMOTE_KEY in ofRemoteMetadata)
    return {
      count: Number(ofRemoteMetadata[REMOTE_KEY]),
      key: values['remote.log.metadata.manager.impl.prefix'] + REMOTE_KEY,
    }
  const own = INTERNAL_TOPICS.find(({ name }) => name === topic)?.factorKey
  if (own === undefined && topic !== SCHEMAS_TOPIC && topic !== REMOTE_METADATA_TOPIC) return undefined
  const key = own ?? OFFSETS_KEY
  if (values[PROFILE_KEY] === 'development') return { count: 1, key }
  const nodes = [...voters.map(({ id }) => id), ...loader.image.cluster.brokers.keys()]
  const isAlone = nodes.every((id) => id === values['node.id'])
  if (!isAlone || given.has(key)) return { count: values[key], key }
  return { count: given.has(OFFSETS_KEY) ? Math.min(values[key], values[OFFSETS_KEY]) : 1, key: OFFSETS_KEY }
}

/** Returns the settings that fit the internal topics to a cluster whose number of brokers is known in advance. */
export const factorsFor = (brokers: number): Record<string, string> =>
  Object.fromEntries(INTERNAL_TOPICS.map(({ factorKey }) => [factorKey, String(Math.min(brokers, USUAL_REPLICAS))]))

export const waitsForBrokers = (topic: string, replicas: number, key: string): string =>
  `${topic} needs ${replicas} brokers for its replicas, so it is not created yet, and clients that need it wait. ` +
  `Start the other brokers. If the cluster is meant to be smaller, set ${key} to its number of brokers`
