import type { FetchRequest } from '../../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { isFromNode } from '../../base/request.ts'
import type { DecodedRequest, Respond } from '../dispatch/respond.ts'
import { fetcherOf } from '../of-cluster.ts'
import { firstError } from '../witness/first-error.ts'

/**
 * Makes the requests of clients wait while a test replaces all topics and groups. Otherwise a client could auto-create
 * a topic, write before the seed, or join a group whose offsets are not restored yet.
 */
export class ClientPause {
  #ended: Promise<void> | undefined
  readonly #creating = new Set<DecodedRequest>()

  /** Whether a request from before the pause may still create a topic. */
  get mayCreateTopics(): boolean {
    return this.#creating.size > 0
  }

  /** `replace` must remove the members of all groups. */
  async during(replace: () => Promise<void>): Promise<void> {
    let end = (): void => {}
    this.#ended = new Promise((resolve) => {
      end = resolve
    })
    try {
      await replace()
    } finally {
      // The requests of a killed node never end.
      this.#creating.clear()
      this.#ended = undefined
      end()
    }
  }

  wrap(respond: Respond): Respond {
    const paused: Respond = (decoded) => {
      const { key } = decoded.handler
      if (key === API_KEY.FETCH && decoded.context.connection.library === 'kafkajs')
        return this.#fetchOfKafkajs(respond, decoded)
      if (this.#ended !== undefined && isOfClient(decoded)) return this.#ended.then(() => paused(decoded))
      return key === API_KEY.METADATA || key === API_KEY.CREATE_TOPICS
        ? this.#tracked(respond, decoded)
        : respond(decoded)
    }
    return paused
  }

  async #tracked(respond: Respond, decoded: DecodedRequest): Promise<unknown> {
    this.#creating.add(decoded)
    try {
      return await respond(decoded)
    } finally {
      this.#creating.delete(decoded)
    }
  }

  /**
   * kafkajs has a fetcher for each broker. Each one that sees its topic deleted joins as a new member, and the group
   * then waits for members that do not exist. After UNKNOWN_MEMBER_ID it stops all fetchers, and joins once.
   */
  async #fetchOfKafkajs(respond: Respond, decoded: DecodedRequest): Promise<unknown> {
    if (this.#ended === undefined) {
      const response = await respond(decoded)
      if (this.#ended === undefined || firstError(API_KEY.FETCH, response) === ErrorCode.NONE) return response
    }
    return decoded.handler.refuse(decoded.request, ErrorCode.UNKNOWN_MEMBER_ID, decoded.context)
  }
}

const isOfClient = ({ handler, request, context }: DecodedRequest): boolean =>
  handler.requiredClusterAccess === 'per resource' &&
  !isFromNode(context.connection) &&
  !(handler.key === API_KEY.FETCH && fetcherOf(request as FetchRequest).isBroker)
