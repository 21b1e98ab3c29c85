import { API_KEY, type ApiKey, type ApiOf } from '../../../../protocol/api/index.ts'
import type { Witness } from '../../../api/activity/request-log.ts'
import type { DecodedRequest } from '../../../api/dispatch/respond.ts'
import { CloseConnection } from '../../../api/handler.ts'
import { shortened } from '../../../api/observer/bounded.ts'
import { type ClientConnection, isFromNode } from '../../../base/request.ts'
import { type Client, isOwnClient, type Link } from './clients.ts'
import { ConsumeWitness } from './consume-witness.ts'
import type { History } from './history.ts'
import { ProduceWitness } from './produce-witness.ts'

type Listener = (request: never, response: never, link: Link) => void

const on = <Key extends ApiKey>(
  key: Key,
  listen: (request: ApiOf<Key>['request']['T'], response: ApiOf<Key>['response']['Input'], link: Link) => void,
): [number, Listener] => [key, listen as Listener]

/**
 * Observes the application's requests on all nodes, and records its writes, fetches and commits in the history of the
 * chaos run.
 */
export class RequestWitness implements Witness {
  readonly produces: ProduceWitness
  readonly #history: History
  readonly #consumes: ConsumeWitness
  readonly #links = new WeakMap<ClientConnection, Link>()
  readonly #listeners: ReadonlyMap<number, Listener>

  constructor(history: History) {
    this.#history = history
    this.produces = new ProduceWitness(history)
    this.#consumes = new ConsumeWitness(history)
    this.#listeners = this.#createListeners()
  }

  requested(decoded: DecodedRequest): void {
    const link = this.#linkOf(decoded)
    if (link === undefined) return
    const { header, connection } = decoded.incoming
    const { client } = link
    link.lastRequestMs = this.#history.nowMs
    client.library ??= connection.library ?? connection.softwareName ?? null
    if (header.apiKey === API_KEY.PRODUCE) this.produces.requested(decoded.request as never, link)
    if (header.apiKey === API_KEY.FETCH) this.#consumes.fetchRequested(decoded.request as never, link)
    if (header.apiKey === API_KEY.OFFSET_COMMIT || header.apiKey === API_KEY.TXN_OFFSET_COMMIT)
      this.#consumes.commitRequested(decoded.request as never)
    if (header.apiKey === API_KEY.SHARE_FETCH || header.apiKey === API_KEY.SHARE_ACKNOWLEDGE)
      this.#consumes.acknowledgementRequested(decoded.request as never)
  }

  answered(decoded: DecodedRequest, response: unknown): void {
    const { header, connection } = decoded.incoming
    const hasResponse = response !== null && !(response instanceof CloseConnection)
    const isSent = hasResponse && connection.isOpen !== false
    // Always record a Produce response, even if the recording is full. The matching request may have been recorded
    // while there was still room, and would otherwise appear unanswered.
    if (header.apiKey === API_KEY.PRODUCE)
      this.produces.answered(decoded.request as never, (isSent ? response : undefined) as never)
    const link = this.#linkOf(decoded)
    // Record a Fetch response only if the client is still connected to receive the records. Record other responses even
    // after a disconnect, because a request such as a commit takes effect anyway.
    const isFetch = header.apiKey === API_KEY.FETCH || header.apiKey === API_KEY.SHARE_FETCH
    if (link !== undefined && (isFetch ? isSent : hasResponse))
      this.#listeners.get(header.apiKey)?.(decoded.request as never, response as never, link)
  }

  #createListeners(): Map<number, Listener> {
    const history = this.#history
    const consumes = this.#consumes
    const sawMember = (groupId: string, memberId: string | null | undefined, { client }: Link) => {
      if (memberId) history.group(groupId).sawConsumer(client, memberId, history.nowMs)
    }
    const heartbeat = (
      request: { groupId: string; memberId: string; memberEpoch: number },
      { errorCode }: { errorCode?: number | undefined },
      link: Link,
    ) => {
      if (errorCode) return
      if (request.memberEpoch < 0) history.groups.get(request.groupId)?.left(request.memberId)
      else sawMember(request.groupId, request.memberId, link)
    }
    return new Map([
      on(API_KEY.FETCH, (_, response, link) => consumes.fetchAnswered(response, link)),
      on(API_KEY.LIST_OFFSETS, (_, response) => consumes.offsetsListed(response)),
      on(API_KEY.OFFSET_FETCH, (request, response) => consumes.offsetsFetched(request, response)),
      on(API_KEY.OFFSET_COMMIT, (request, response, { client }) => consumes.committed(request, response, client)),
      on(API_KEY.TXN_OFFSET_COMMIT, (request, response, { client }) => consumes.committed(request, response, client)),
      on(API_KEY.JOIN_GROUP, ({ groupId }, { memberId }, link) => sawMember(groupId, memberId, link)),
      on(API_KEY.HEARTBEAT, ({ groupId, memberId }, _, link) => sawMember(groupId, memberId, link)),
      on(API_KEY.LEAVE_GROUP, ({ groupId, memberId, members }) => {
        for (const member of [{ memberId }, ...members]) history.groups.get(groupId)?.left(member.memberId)
      }),
      on(API_KEY.CONSUMER_GROUP_HEARTBEAT, heartbeat),
      on(API_KEY.STREAMS_GROUP_HEARTBEAT, heartbeat),
      on(API_KEY.SHARE_GROUP_HEARTBEAT, heartbeat),
      on(API_KEY.SHARE_ACKNOWLEDGE, (request, _, { client }) => consumes.shareAnswered(request, client)),
      on(API_KEY.SHARE_FETCH, (request, response, { client }) => {
        consumes.shareAnswered(request, client)
        consumes.shareFetchAnswered(response, client)
      }),
    ])
  }

  /**
   * Returns the connection of a request. Returns undefined if the request does not come from the application under
   * test, or if the recorded data has reached its size limit.
   */
  #linkOf({ incoming: { header, connection } }: DecodedRequest): Link | undefined {
    if (this.#history.isFull) return undefined
    const known = this.#links.get(connection)
    if (known !== undefined) return known
    if (isFromNode(connection) || isOwnClient(header.clientId ?? '')) return undefined
    const client = this.#clientOf(shortened(header.clientId ?? ''))
    const link = { client, lastRequestMs: this.#history.nowMs }
    this.#links.set(connection, link)
    return link
  }

  #clientOf(clientId: string): Client {
    const { clients } = this.#history
    if (!clients.has(clientId)) {
      clients.set(clientId, {
        clientId,
        library: null,
        groupIds: new Set(),
        lastFetchMs: Number.NEGATIVE_INFINITY,
      })
      this.#history.countObject()
    }
    return clients.get(clientId)!
  }
}
