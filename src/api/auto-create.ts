import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { BoundedMap } from '../base/bounded.ts'
import { type Right, topicAccess } from './authorize.ts'
import type { RequestContext } from './handler.ts'
import { internalTopic } from './internal-topics.ts'
import type { Services } from './services.ts'
import { isLegalTopicName } from './topics.ts'

interface NewTopic {
  name: string
  numPartitions: number
  replicationFactor: number
  configs: { name: string; value: string }[]
}

export const errorOfMissing = (name: string): ErrorCode =>
  isLegalTopicName(name) ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.INVALID_TOPIC_EXCEPTION

/**
 * Auto-creates missing topics, and returns a map from topic name to error code (NONE on success). Existing topics are
 * skipped, and so are topics that the client is not authorized to describe.
 */
export async function createMissingTopics(
  services: Services,
  names: readonly string[],
  maySee: Right,
  context: RequestContext,
): Promise<ReadonlyMap<string, ErrorCode>> {
  const outcomeOf = async (name: string) => {
    if (!topicAccess(services, context).mayCreate(name)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
    if (!isLegalTopicName(name)) return errorOfMissing(name)
    if (context.usage?.admitMutation(services.config['num.partitions'], true) === false) return errorOfMissing(name)
    const outcome = await createMissingTopic(services, name)
    if (outcome === ErrorCode.NONE) services.witness?.autoCreated(context.connection, name)
    return outcome
  }
  const missing = names.filter((name) => !services.image().topics.byName.has(name) && maySee(name))
  // Create the topics in parallel. Otherwise, if no controller is available, the client would wait for one timeout per
  // topic.
  return new Map(await Promise.all(missing.map(async (name) => [name, await outcomeOf(name)] as const)))
}

/** librdkafka sends two requests at once, and Apache Kafka answers both before the topic exists. */
const WITHHELD_MS = 100
const MAX_WITHHELD = 1000

/**
 * Returns a function for each Metadata request, which takes the topics that the request may create, and the outcomes.
 * Its result names those that the response calls unknown under `odradek.auto.create.topics.answer=unknown`.
 */
export function withheldTopics(services: Services) {
  const createdMs = new BoundedMap<string, number>(MAX_WITHHELD)
  return (names: readonly string[], outcomes: ReadonlyMap<string, ErrorCode>): ReadonlySet<string> | undefined => {
    if (services.config['odradek.auto.create.topics.answer'] !== 'unknown') return undefined
    const nowMs = services.clock.monotonicMs()
    const isNew = (name: string): boolean => {
      if (outcomes.get(name) === ErrorCode.NONE) createdMs.set(name, nowMs)
      return Math.abs(nowMs - (createdMs.get(name) ?? Infinity)) < WITHHELD_MS
    }
    return new Set(names.filter(isNew))
  }
}

/**
 * Returns a function for each JoinGroup. It warns once of a kafkajs consumer whose subscription has created its topic,
 * since that consumer fails on Apache Kafka (ADR 4).
 */
export function subscriptionWarning(services: Services): (context: RequestContext) => void {
  let hasWarned = false
  return ({ connection, clientId }) => {
    if (hasWarned || connection.library !== 'kafkajs') return
    const topic = services.clients?.createdTopicOf(connection)
    if (topic === undefined) return
    if (services.config['odradek.auto.create.topics.answer'] !== 'warn') return
    hasWarned = true
    services.logger.warn(
      'a kafkajs consumer has subscribed to a topic that did not exist. On Apache Kafka subscribe() fails there with ' +
        'UNKNOWN_TOPIC_OR_PARTITION, so create the topic first. odradek.auto.create.topics.answer=unknown gives that answer',
      { topic, client: clientId },
    )
  }
}

/**
 * Auto-creates a topic with the broker's defaults, and waits until this broker knows the topic and has set up its local
 * replicas. Returns NONE on success, or if another request has created the topic in the meantime. Returns
 * INVALID_TOPIC_EXCEPTION if the name collides with another topic. Any other failure is reported as
 * UNKNOWN_TOPIC_OR_PARTITION, as in Apache Kafka.
 */
export async function createMissingTopic(services: Services, name: string): Promise<ErrorCode> {
  const { errorCode, errorMessage } = await create(services, name)
  switch (errorCode) {
    case ErrorCode.NONE:
    case ErrorCode.TOPIC_ALREADY_EXISTS:
      return ErrorCode.NONE
    case ErrorCode.INVALID_TOPIC_EXCEPTION:
      return errorCode
    default:
      // The node has said once that the topic waits for brokers.
      if (errorCode === ErrorCode.INVALID_REPLICATION_FACTOR && internalTopic(name)) return errorOfMissing(name)
      services.logger.warn(`cannot auto-create topic ${name}`, {
        errorCode,
        ...(errorMessage && { reason: errorMessage }),
      })
      return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  }
}

/**
 * Creates a topic. The controller's errors are returned rather than thrown, so that the request's other topics can
 * still succeed.
 * If the cluster has too few brokers for an internal topic, this retries with a lower replication factor where that is
 * allowed. The factor cannot be lowered in advance, because this node may not know all brokers yet.
 */
async function create(
  services: Services,
  name: string,
): Promise<{ errorCode: ErrorCode; errorMessage?: string | null }> {
  const topic = newTopic(services, name)
  const fewest = services.fewestReplicas(name)
  try {
    for (let { replicationFactor } = topic; ;) {
      const result = await services.createTopic({ ...topic, replicationFactor })
      if (result.errorCode !== ErrorCode.INVALID_REPLICATION_FACTOR || replicationFactor <= fewest) return result
      replicationFactor = Math.max(fewest, Math.min(services.image().cluster.brokers.size, replicationFactor - 1))
    }
  } catch (error) {
    if (error instanceof ProtocolError) return { errorCode: error.code }
    throw error
  }
}

function newTopic({ config }: Services, name: string): NewTopic {
  const internal = internalTopic(name)
  if (!internal) return { name, numPartitions: -1, replicationFactor: -1, configs: [] }
  const settings = internal.settings(config)
  const configs = Object.entries(settings.configs).map(([key, value]) => ({ name: key, value: String(value) }))
  return { name, ...settings, replicationFactor: config[internal.factorKey], configs }
}
