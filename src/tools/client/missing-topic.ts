import { ErrorCode } from '../../../protocol/errors.ts'
import { nearestName } from '../../base/nearest-name.ts'
import { RESOURCE } from '../../metadata/image.ts'
import { type Client, noSuchTopic, type TopicMetadata } from './client.ts'
import { ClientError } from './client-error.ts'
import { describeConfigs } from './configs.ts'
import { errorCodeOf, isPassingForTopic, NoProgress, retrying } from './retry.ts'

/** The maximum number of "Did you mean ...?" suggestions in one error message about missing topics. */
const MAX_SUGGESTIONS = 10
/** How long a client that may not read the broker's configs waits for a topic that the broker may be creating. */
const UNSURE_CREATION_MS = 3000

/**
 * Extends an error about a missing topic with a suggestion: the existing topic with the most similar name. Any other
 * error is returned unchanged. This function fetches the list of all topics, so call it only for an error that a user
 * will read.
 */
export async function withNearestTopic(client: Client, error: unknown): Promise<unknown> {
  if (!(error instanceof ClientError) || error.missingTopics.length === 0) return error
  const topics = await client.topics(null).catch(() => [])
  const names = new Map(topics.map(({ name }) => [name.toLowerCase(), name]))
  let { message } = error
  for (const missing of new Set(error.missingTopics.slice(0, MAX_SUGGESTIONS))) {
    const nearest = names.get(nearestName(names.keys(), missing) ?? '')
    // The space keeps the sentence about `orders` apart from that about `orders.eu`.
    const sentence = `${noSuchTopic(missing)} `
    if (nearest && nearest !== missing) message = message.split(sentence).join(`${sentence}Did you mean ${nearest}? `)
  }
  return new ClientError(message, error.errorCode, error.brokerMessage, error.missingTopics)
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

/**
 * Apache Kafka answers the request that creates a topic as it does if it creates none. This waits for the topic after
 * that answer, unless the broker's configs say that it will not come. Returns whether the topic exists.
 */
export async function awaitCreation(client: Client, name: string, error: unknown): Promise<boolean> {
  if (errorCodeOf(error) !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return false
  const [nodeId] = client.brokers.keys()
  const broker = { resourceType: RESOURCE.BROKER, resourceName: String(nodeId) }
  const configs = await describeConfigs(client, broker).catch(() => [])
  const creates = configs.find((one) => one.name === 'auto.create.topics.enable')?.value?.toLowerCase()
  if (creates === 'false') return false
  const patienceMs = creates === 'true' ? client.timeoutMs : UNSURE_CREATION_MS
  return (await awaitTopic(client, name, { patienceMs, create: true })) !== undefined
}
