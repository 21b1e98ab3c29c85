import type { CreateTopicsResponse } from '../../protocol/api/19-create-topics.ts'
import { API_KEY, apiByKey } from '../../protocol/api/index.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { decodeResponse, encodeRequest } from '../../protocol/frame.ts'
import type { InternalTopic } from '../coordinator/group/streams/subtopology.ts'
import { topicAccess } from './authorize.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

const CREATE_TOPICS_VERSION = 7
const CREATION_TIMEOUT_MS = 30_000
/**
 * If creating a streams group's topics fails, the broker keeps the error so that the next heartbeat response can report
 * it. This constant is how long the error is kept after the retry backoff ends.
 */
const KEEP_FAILURE_MS = 60_000
const FRAME_SIZE_BYTES = 4

interface Named {
  readonly subtopologies?:
    | readonly {
        readonly sourceTopics: readonly string[]
        readonly repartitionSinkTopics: readonly string[]
        readonly repartitionSourceTopics: readonly { readonly name: string }[]
        readonly stateChangelogTopics: readonly { readonly name: string }[]
      }[]
    | null
    | undefined
}

/** Returns the names of all topics that a Kafka Streams topology refers to, without duplicates. */
export const topicsOfTopology = (topology: Named | null | undefined): string[] => [
  ...new Set(
    topology?.subtopologies?.flatMap((one) => [
      ...one.sourceTopics,
      ...one.repartitionSinkTopics,
      ...[...one.repartitionSourceTopics, ...one.stateChangelogTopics].map(({ name }) => name),
    ]),
  ),
]

interface Attempt {
  /** Each topic that could not be created, with the reason. */
  failures: readonly string[]
  /** The earliest time, on the monotonic clock, at which the broker may try again to create the topics. */
  retryAtMs: number
}

/**
 * Creates the repartition and changelog topics of streams groups when a member's heartbeat finds them missing. The
 * CreateTopics request goes to the controller on behalf of that member, so the member's ACLs and quota apply. The
 * heartbeat does not wait for the creation; a later heartbeat finds that the topics exist.
 */
export class StreamsTopics {
  readonly #services: Services
  /** The latest attempt to create the missing topics of each group, by group id. */
  readonly #attempts = new Map<string, Attempt>()

  constructor(services: Services) {
    this.#services = services
  }

  /**
   * Starts creating a streams group's missing internal topics in the background. Attempts run one at a time, with a
   * pause of `pauseMs` after a failure. If something is known to prevent the creation, returns an explanation for the
   * group member.
   */
  create(
    groupId: string,
    topics: readonly InternalTopic[],
    context: RequestContext,
    pauseMs: number,
  ): string | undefined {
    const { clock, logger } = this.#services
    const { mayCreate } = topicAccess(this.#services, context)
    const forbidden = topics.map(({ name }) => name).filter((name) => !mayCreate(name))
    if (forbidden.length > 0) return `Unauthorized to CREATE on topics ${forbidden.join(', ')}.`

    const nowMs = clock.monotonicMs()
    const last = this.#attempts.get(groupId)
    if (!last || last.retryAtMs <= nowMs) {
      for (const [id, { retryAtMs }] of this.#attempts) {
        if (retryAtMs + KEEP_FAILURE_MS <= nowMs) this.#attempts.delete(id)
      }
      const attempt = { failures: last?.failures ?? [], retryAtMs: Number.POSITIVE_INFINITY }
      this.#attempts.set(groupId, attempt)
      void this.#send(topics, context).then((failures) => {
        Object.assign(attempt, { failures, retryAtMs: clock.monotonicMs() + pauseMs })
        if (failures.length === 0) this.#attempts.delete(groupId)
        else if (failures[0] !== last?.failures[0]) {
          logger.warn(`cannot create an internal topic of streams group ${groupId}: ${failures[0]}`)
        }
      })
    }
    return last?.failures.length ? `Creation failed: ${last.failures.join(', ')}.` : undefined
  }

  async #send(missing: readonly InternalTopic[], { clientId, connection }: RequestContext): Promise<string[]> {
    const topics = missing.map(({ name, partitions, replicationFactor, topicConfigs }) => ({
      name,
      numPartitions: partitions,
      replicationFactor: replicationFactor || -1,
      assignments: [],
      configs: topicConfigs.map(({ key, value }) => ({ name: key, value })),
    }))
    const api = apiByKey(API_KEY.CREATE_TOPICS)!
    const request = { topics, timeoutMs: CREATION_TIMEOUT_MS, validateOnly: false }
    const frame = Buffer.concat(encodeRequest(api, CREATE_TOPICS_VERSION, 0, clientId, request))
    const outcome = await this.#services.forward(frame.subarray(FRAME_SIZE_BYTES), connection)
    const results =
      typeof outcome !== 'number'
        ? (decodeResponse(api, CREATE_TOPICS_VERSION, outcome.response).body as CreateTopicsResponse).topics
        : topics.map(({ name }) => ({ name, errorCode: outcome, errorMessage: null }))
    return results
      .filter(({ errorCode }) => errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS)
      .map((result) => `${result.name} (${result.errorMessage || errorMessage(result.errorCode as ErrorCode)})`)
  }
}
