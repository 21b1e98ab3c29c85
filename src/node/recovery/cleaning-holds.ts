// A hold keeps retention and compaction from a partition, and leaves the configs of its topic as they are (ADR 30).
// Its note has one bit for each partition, in hex, so that it fits into a config value.
import type { DamageEvidence } from '../../../protocol/observations.ts'
import { LONG_MAX } from '../../base/config.ts'
import type { TopicConfig } from '../../log/topic-config.ts'
import { type MetadataImage, RESOURCE } from '../../metadata/image.ts'
import { holdNoteOf } from '../../metadata/tiered-topics.ts'

/** Compaction is put off instead of turned off, since `cleanup.policy` also decides which records are valid. */
const KEEP_ALL = {
  'retention.ms': -1,
  'retention.bytes': -1,
  'min.compaction.lag.ms': LONG_MAX,
  'max.compaction.lag.ms': LONG_MAX,
}

function heldBits({ configs }: MetadataImage, topicId = ''): bigint {
  const text = configs.of(RESOURCE.BROKER, '').get(holdNoteOf(topicId))
  return text !== undefined && /^[\da-f]+$/.test(text) ? BigInt(`0x${text}`) : 0n
}

const has = (bits: bigint, partition: number): boolean => ((bits >> BigInt(partition)) & 1n) === 1n

/** Returns the note that holds these partitions too. */
export const holdText = (image: MetadataImage, topicId: string, partitions: Iterable<number>): string =>
  [...partitions].reduce((bits, index) => bits | (1n << BigInt(index)), heldBits(image, topicId)).toString(16)

/** Turns the config of a topic into that by which the log of one partition works. */
export const withHolds =
  (configOf: (image: MetadataImage, topic: string) => TopicConfig) =>
  (image: MetadataImage, topic: string, partition: number): TopicConfig => {
    const config = configOf(image, topic)
    return has(heldBits(image, image.topics.byName.get(topic)?.id), partition) ? { ...config, ...KEEP_ALL } : config
  }

export const heldTopics = (image: MetadataImage): DamageEvidence['held'] =>
  [...image.topics.byId.values()].flatMap(({ id, name: topic, partitions }) => {
    const bits = heldBits(image, id)
    return bits === 0n ? [] : { topic, partitions: [...partitions.keys()].filter((index) => has(bits, index)) }
  })
