import { DecodeError } from '../../../../protocol/errors.ts'
import { Reader } from '../../../../protocol/wire/reader.ts'
import { MAX_TOPIC_NAMES } from '../limits.ts'

/**
 * Parses the members' subscription metadata and returns the topics that they subscribe to. In every version of
 * ConsumerProtocolSubscription, the bytes start with an int16 version and a list of topic names. Returns undefined if
 * any member's metadata has another format, or if there are more than MAX_TOPIC_NAMES topics. The group then counts as
 * subscribed to all topics.
 */
export function subscribedTopics(subscriptions: readonly Buffer[]): ReadonlySet<string> | undefined {
  const topics = new Set<string>()
  try {
    for (const subscription of subscriptions) {
      const reader = new Reader(subscription)
      if (reader.int16() < 0) return undefined
      const count = reader.int32()
      if (count < 0 || count > MAX_TOPIC_NAMES) return undefined
      for (let i = 0; i < count; i++) topics.add(reader.string())
      if (topics.size > MAX_TOPIC_NAMES) return undefined
    }
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
  return topics
}
