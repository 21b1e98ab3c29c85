import type { ApiVersionsRequest } from '../../../protocol/api/18-api-versions.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { isDenialError } from '../../../protocol/denial.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { LoginRefusal } from '../../../protocol/observations.ts'
import { SECOND_LOGIN } from '../../../protocol/remedies.ts'
import { shortened } from '../../base/bounded.ts'
import { type ClientConnection, type IncomingRequest, isFromNode, NODE_SOFTWARE_NAME } from '../../base/request.ts'
import type { Clock } from '../../base/time.ts'
import { claimedRole } from '../../clients/identity.ts'
import { Link } from '../../clients/link.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Operation } from '../../security/authorizer.ts'
import type { RequestLog } from '../activity/request-log.ts'
import { type Authorizing, mayOnCluster, rightTo } from '../authorize.ts'
import { CloseConnection, type ClusterAccess } from '../handler.ts'
import { withDenial } from './denials.ts'
import { allOf, type Facts, type FetchPosition } from './facts.ts'
import { apiName, type Failure, isNormalStep, subjectOf } from './failure.ts'
import { Fetches, type Replicas } from './fetches.ts'
import { firstError } from './first-error.ts'
import { GROUP_READINGS } from './group-readings.ts'
import type { Reading, ReadingContext } from './reading.ts'
import { SHARE_READINGS } from './share-readings.ts'
import { TOPIC_READINGS } from './topic-readings.ts'

/** A connection sends these before its principal is known. */
const OF_LOGIN: readonly number[] = [API_KEY.API_VERSIONS, API_KEY.SASL_HANDSHAKE, API_KEY.SASL_AUTHENTICATE]

/** The real reason may name a topic that a reader of the diagnostics may not describe. */
const UNTOLD_REASON = "see the broker's log"

export interface WitnessOptions {
  readonly services: Authorizing & { readonly requests?: RequestLog | undefined; readonly clock: Clock }
  readonly listeners: readonly Facts[]
  /** Returns the listener of a chaos run, while one records. */
  guest(): Facts | undefined
  image(): MetadataImage
  replicas(): Replicas
  /** Returns whether a fault that a test has injected may be the cause of this error code. */
  isInjected(code: number): boolean
}

/**
 * Reads the requests of a broker's clients and their responses, once for all listeners. It runs for each request. Only
 * the request log of a test also gets those of other nodes.
 */
export class Witness {
  readonly #options: WitnessOptions
  readonly #fetches: Fetches
  readonly #readings: ReadonlyMap<number, Reading>
  /** Null marks the connection of another node. */
  readonly #known = new WeakMap<ClientConnection, ReadingContext | null>()
  #connections = 0
  readonly #tell: Required<Facts>

  constructor(options: WitnessOptions) {
    this.#options = options
    this.#tell = allOf(options.listeners, options.guest)
    this.#fetches = new Fetches(options.replicas, ({ connection }, topic) =>
      rightTo(options.services, requestContextOf(connection), 'READ', 'TOPIC')(topic),
    )
    this.#readings = new Map([...this.#fetches.readings, ...TOPIC_READINGS, ...GROUP_READINGS, ...SHARE_READINGS])
  }

  /** Returns the start time for `answered`. */
  requested(incoming: IncomingRequest, request: unknown): number {
    const { services, guest } = this.#options
    const { apiKey } = incoming.header
    // The connection gets its software name only from the handler.
    const isOfNode =
      apiKey === API_KEY.API_VERSIONS && (request as ApiVersionsRequest).clientSoftwareName === NODE_SOFTWARE_NAME
    const context = isOfNode ? undefined : this.#contextOf(incoming)
    context?.tell.requested(context.link, incoming.header, request)
    if (context !== undefined && apiKey === API_KEY.FETCH) {
      // A chaos run takes each Fetch as a sign that its reader lives.
      if (guest() !== undefined) this.retell()
      this.#fetches.requested(request as never, context)
    }
    return services.requests === undefined ? 0 : services.clock.monotonicMs()
  }

  /** @param response null if the client gets none, or a CloseConnection */
  answered(
    incoming: IncomingRequest,
    request: unknown,
    response: unknown,
    clusterAccess: ClusterAccess,
    startedMs = 0,
    throttleMs = 0,
  ): void {
    const context = this.#contextOf(incoming)
    if (context === undefined && this.#options.services.requests === undefined) return
    if (response instanceof CloseConnection) {
      this.#log(incoming, context, startedMs, response.message)
      this.closed(incoming, request, response.isInjected ? null : undefined)
      return
    }
    const { apiKey } = incoming.header
    const error = firstError(apiKey, response)
    this.#log(incoming, context, startedMs, error)
    if (context === undefined) return
    const failure =
      error === ErrorCode.NONE ? undefined : this.#failure(incoming, request, response, error, clusterAccess)
    context.tell.answered(context.link, { incoming, request, response, error, failure })
    if (throttleMs > 0) context.tell.throttled(context.link, apiKey, throttleMs)
    if (request !== undefined && (response !== null || apiKey === API_KEY.PRODUCE))
      this.#readings.get(apiKey)?.(request as never, response as never, context, error)
  }

  #log(
    incoming: IncomingRequest,
    context: ReadingContext | undefined,
    startedMs: number,
    failure: number | string,
  ): void {
    const { requests, clock } = this.#options.services
    const { header, bytes } = incoming
    requests?.add(clock.wallMs(), header, bytes, clock.monotonicMs() - startedMs, failure, context?.link.role)
  }

  /** The broker closes a connection because of this request. The reason is null if a test has injected that. */
  closed(incoming: IncomingRequest, request: unknown, reason: string | null = UNTOLD_REASON): void {
    const context = this.#contextOf(incoming)
    const failure =
      reason === null ? { error: 'connection closed', isInjected: true } : { error: `connection closed: ${reason}` }
    const exchange = { incoming, request, response: null, error: ErrorCode.NONE, failure }
    context?.tell.answered(context.link, exchange)
  }

  turnedAway(clientId: string | null, connection: ClientConnection, { error, message }: LoginRefusal): void {
    const link = new Link(connection, ++this.#connections, clientId)
    this.#tell.turnedAway(link, { error, message: shortened(message) })
  }

  autoCreated(connection: ClientConnection, name: string): void {
    const [link, topic] = [this.linkOf(connection), this.#topicOf(name, undefined)]
    if (link && topic) this.#tell.autoCreated(link, topic)
  }

  /** Returns undefined for the connection of a node, or one that has sent no request. */
  linkOf(connection: ClientConnection): Link | undefined {
    return this.#known.get(connection)?.link
  }

  fetchPositions(): Iterable<FetchPosition> {
    return this.#fetches.positions()
  }

  /** To be called when the listeners have forgotten where consumers read. */
  retell(): void {
    this.#fetches.retell()
  }

  topicDeleted(name: string): void {
    this.#fetches.forgetTopic(name)
  }

  /** A name alone hides no client: a node needs the right of a node, and a tool that to diagnostics. */
  #contextOf({ header, connection }: IncomingRequest): ReadingContext | undefined {
    let known = this.#known.get(connection)
    if (known === null) return undefined
    const isLogin = OF_LOGIN.includes(header.apiKey)
    if (known === undefined && isFromNode(connection) && (isLogin || this.#may(connection, 'CLUSTER_ACTION'))) {
      if (!isLogin) this.#known.set(connection, null)
      return undefined
    }
    const isNew = known === undefined
    known ??= this.#add(connection, header.clientId)
    const { link } = known
    link.identify(header.clientId)
    const role = claimedRole(link.clientId)
    link.role = role !== 'tool' || isLogin || this.#may(connection, 'DESCRIBE_CONFIGS') ? role : 'application'
    if (isNew) known.tell.connected(link)
    return known
  }

  #add(connection: ClientConnection, clientId: string | null): ReadingContext {
    const link = new Link(connection, ++this.#connections, clientId)
    const known: ReadingContext = { link, tell: this.#tell, topicOf: this.#topicOf }
    this.#known.set(connection, known)
    connection.whenClosed?.(() => {
      this.#fetches.forget(link)
      known.tell.disconnected(link)
    })
    return known
  }

  #may(connection: ClientConnection, operation: Operation): boolean {
    return mayOnCluster(this.#options.services, requestContextOf(connection), operation)
  }

  readonly #topicOf: ReadingContext['topicOf'] = (name, topicId) => {
    const { topics } = this.#options.image()
    return name ? topics.byName.get(name) : topics.byId.get(topicId ?? '')
  }

  /** Errors that a test has injected are always described. */
  #failure(
    { header: { apiKey }, connection }: IncomingRequest,
    request: unknown,
    response: unknown,
    code: number,
    clusterAccess: ClusterAccess,
  ): Failure | undefined {
    const isInjected = this.#options.isInjected(code)
    if (!isInjected && isNormalStep(apiKey, code)) return undefined
    const mayCreate = (request as { allowAutoTopicCreation?: boolean } | undefined)?.allowAutoTopicCreation
    const subject = subjectOf(request, response, code, (topicId) => this.#topicOf(undefined, topicId)?.name)
    const failure = { error: errorName(code), ...subject, mayCreate, isInjected }
    if (code === ErrorCode.ILLEGAL_SASL_STATE && connection.hasSaslLogin) return { ...failure, message: SECOND_LOGIN }
    if (isInjected || !isDenialError(failure.error)) return failure
    const denied = { api: apiName(apiKey), clusterAccess, connection, request, response }
    return withDenial(this.#options.services.authorizer, failure, denied)
  }
}

/** A controller has no clients to observe, so its witness only fills the request log of a test. */
export const witnessOfController = (
  services: WitnessOptions['services'] & { image(): MetadataImage },
): Witness | undefined =>
  services.requests &&
  new Witness({
    services,
    listeners: [],
    guest: () => undefined,
    image: () => services.image(),
    replicas: () => ({ partition: () => undefined }),
    isInjected: () => false,
  })

const requestContextOf = (connection: ClientConnection) => ({ apiVersion: 0, clientId: '', connection })
