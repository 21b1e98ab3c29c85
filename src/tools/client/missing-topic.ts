import { ErrorCode } from '../../../protocol/errors.ts'
import { nearestName } from '../../base/nearest-name.ts'
import type { Client, TopicMetadata } from './client.ts'
import { ClientError } from './client-error.ts'
import { isPassingForTopic, NoProgress, retrying } from './retry.ts'

/** Matches the sentence with which `errorText` reports a missing topic. */
const MISSING = /There is no topic (\S+)\.(?= \()/g
/** The maximum number of "Did you mean ...?" suggestions in one error message about missing topics. */
const MAX_SUGGESTIONS = 10

/**
 * Extends an error about a missing topic with a suggestion: the existing topic with the most similar name. Any other
 * error is returned unchanged. This function fetches the list of all topics, so call it only for an error that a user
 * will read.
 */
export async function withNearestTopic(client: Client, error: unknown): Promise<unknown> {
  if (!(error instanceof ClientError) || error.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return error
  const topics = await client.topics(null).catch(() => [])
  const names = new Map(topics.map(({ name }) => [name.toLowerCase(), name]))
  let suggestions = 0
  const message = error.message.replace(MISSING, (sentence, missing: string) => {
    const nearest = suggestions++ < MAX_SUGGESTIONS && names.get(nearestName(names.keys(), missing) ?? '')
    return nearest && nearest !== missing ? `${sentence} Did you mean ${nearest}?` : sentence
  })
  return new ClientError(message, error.errorCode, error.brokerMessage)
}

/**
 * Waits until a topic exists and returns its metadata, or undefined if `patienceMs` passes first. With `create`, the
 * broker is asked to auto-create the topic.
 */
export async function awaitTopic(
  client: Client,
  name: string,
  { patienceMs, create }: { patienceMs: number; create: boolean },
): Promise<TopicMetadata | undefined> {
  try {
    const options = { forMs: patienceMs, passes: isPassingForTopic }
    return (await retrying(client, () => client.topics([name], { create }), options))[0]
  } catch (error) {
    if (error instanceof NoProgress && error.errorCode !== undefined) return undefined
    throw error
  }
}
