import type { MetadataImage } from './image.ts'
import { collidingName } from './topics-delta.ts'

/** The topic name of the metadata log. Clients can neither create nor see this topic. */
export const METADATA_TOPIC = '__cluster_metadata'
/** Lists the segments in tiered storage. To clients it is an ordinary topic, as in Apache Kafka. */
export const REMOTE_METADATA_TOPIC = '__remote_log_metadata'

export const MAX_NAME_LENGTH = 249
const LEGAL = /^[a-zA-Z0-9._-]+$/

/** Returns a message that says why a topic name is invalid, or undefined if the name is valid. */
export function problemOfTopicName(name: string): string | undefined {
  if (name === '') return 'the topic name is empty'
  if (name === '.' || name === '..') return `a topic cannot be named ${name}`
  if (name.length > MAX_NAME_LENGTH) return `the topic name is longer than ${MAX_NAME_LENGTH} characters`
  return LEGAL.test(name)
    ? undefined
    : `topic name ${name} contains characters other than a-z, A-Z, 0-9, '.', '_' and '-'`
}

/**
 * Finds an existing topic whose name collides with `name`, as `a.b` does with `a_b`. Apache Kafka forbids such pairs,
 * because their metrics would have the same names.
 */
export function collidingTopic(image: MetadataImage, name: string): string | undefined {
  return similarTopics(image, name).find((other) => other.replaceAll('.', '_') === name.replaceAll('.', '_'))
}

/** Returns a topic whose name differs from `name` only in case. */
export function topicInOtherCase(image: MetadataImage, name: string): string | undefined {
  const lower = name.toLowerCase()
  if (lower === METADATA_TOPIC || image.topics.byName.has(lower)) return lower
  return similarTopics(image, name).find((other) => other.toLowerCase() === lower)
}

const similarTopics = ({ topics }: MetadataImage, name: string): readonly string[] =>
  topics.byCollidingName.get(collidingName(name) ?? name) ?? []
