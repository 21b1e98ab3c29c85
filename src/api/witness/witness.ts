import type { ApiVersionsRequest } from '../../../protocol/api/18-api-versions.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { LoginRefusal } from '../../../protocol/observations.ts'
import { shortened } from '../../base/bounded.ts'
import { type ClientConnection, type IncomingRequest, isFromNode, NODE_SOFTWARE_NAME } from '../../base/request.ts'
import { claimedRole } from '../../clients/identity.ts'
import { Link } from '../../clients/link.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import type { Operation } from '../../security/authorizer.ts'
import { mayOnCluster, rightTo } from '../authorize.ts'
import type { Services } from '../services.ts'
import { allOf, type Facts } from './facts.ts'
import { type Failure, isNormalStep, subjectOf } from './failure.ts'
import { Fetches } from './fetches.ts'
import { firstError } from './first-error.ts'
import { GROUP_READINGS } from './group-readings.ts'
import type { Reading, Scene } from './reading.ts'
import { SHARE_READINGS } from './share-readings.ts'

/** A connection sends these before its principal is known. */
const OF_LOGIN: readonly number[] = [API_KEY.API_VERSIONS, API_KEY.SASL_HANDSHAKE, API_KEY.SASL_AUTHENTICATE]

export interface WitnessOptions {
  readonly services: Pick<Services, 'authorizer'>
  readonly listeners: readonly Facts[]
  /** Returns the listener of a chaos run, while one records. */
  guest(): Facts | undefined
  image(): MetadataImage
  replicas(): Pick<ReplicaManager, 'partition'>
  /** Returns whether a fault that a test has injected may be the cause of this error code. */
  isInjected(code: number): boolean
}

/** Reads the requests of a broker's clients and their responses, once for all listeners. It runs for each request. */
export class Witness {
  readonly #options: WitnessOptions
  readonly #fetches: Fetches
  readonly #readings: ReadonlyMap<number, Reading>
  /** Null marks the connection of another node. */
  readonly #known = new WeakMap<ClientConnection, Scene | null>()
  #connections = 0
  readonly #tell: Required<Facts>

  constructor(options: WitnessOptions) {
    this.#options = options
    this.#tell = allOf(options.listeners, options.guest)
    this.#fetches = new Fetches(options.replicas, ({ connection }, topic) =>
      rightTo(options.services, contextOf(connection), 'READ', 'TOPIC')(topic),
    )
    this.#readings = new Map([...this.#fetches.readings, ...GROUP_READINGS, ...SHARE_READINGS])
  }

  requested(incoming: IncomingRequest, request: unknown): void {
    const { apiKey } = incoming.header
    // The connection gets its software name only from the handler.
    if (apiKey === API_KEY.API_VERSIONS && (request as ApiVersionsRequest).clientSoftwareName === NODE_SOFTWARE_NAME)
      return
    const scene = this.#sceneOf(incoming)
    if (scene === undefined) return
    scene.tell.requested(scene.link, incoming.header, request)
    if (apiKey === API_KEY.FETCH) this.#fetches.requested(request as never, scene)
  }

  /**
   * @param response null if the client gets none
   * @param knownError its first error code, if the caller has searched for that
   */
  answered(incoming: IncomingRequest, request: unknown, response: unknown, knownError?: number): void {
    const scene = this.#sceneOf(incoming)
    if (scene === undefined) return
    const { apiKey } = incoming.header
    const error = knownError ?? firstError(apiKey, response)
    const failure = error === ErrorCode.NONE ? undefined : this.#failure(apiKey, request, response, error)
    const exchange = { incoming, request, response, error, failure }
    scene.tell.answered(scene.link, exchange)
    if (response !== null && request !== undefined)
      this.#readings.get(apiKey)?.(request as never, response as never, scene)
  }

  /** The broker closes a connection because of this request. */
  closed(incoming: IncomingRequest, request: unknown, reason: string): void {
    const scene = this.#sceneOf(incoming)
    const failure = { error: `connection closed: ${reason}` }
    const exchange = { incoming, request, response: null, error: ErrorCode.NONE, failure }
    scene?.tell.answered(scene.link, exchange)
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

  topicDeleted(name: string): void {
    this.#fetches.forgetTopic(name)
  }

  /** A name alone hides no client: a node needs the right of a node, and a tool that to diagnostics. */
  #sceneOf({ header, connection }: IncomingRequest): Scene | undefined {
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

  #add(connection: ClientConnection, clientId: string | null): Scene {
    const link = new Link(connection, ++this.#connections, clientId)
    const known: Scene = { link, tell: this.#tell, topicOf: this.#topicOf }
    this.#known.set(connection, known)
    connection.whenClosed?.(() => {
      this.#fetches.forget(link)
      known.tell.disconnected(link)
    })
    return known
  }

  #may(connection: ClientConnection, operation: Operation): boolean {
    return mayOnCluster(this.#options.services, contextOf(connection), operation)
  }

  readonly #topicOf: Scene['topicOf'] = (name, topicId) => {
    const { topics } = this.#options.image()
    return name ? topics.byName.get(name) : topics.byId.get(topicId ?? '')
  }

  /** Errors that a test has injected are always described. */
  #failure(apiKey: number, request: unknown, response: unknown, code: number): Failure | undefined {
    const isInjected = this.#options.isInjected(code)
    if (!isInjected && isNormalStep(apiKey, code)) return undefined
    const mayCreate = (request as { allowAutoTopicCreation?: boolean } | undefined)?.allowAutoTopicCreation
    const subject = subjectOf(request, response, code, (topicId) => this.#topicOf(undefined, topicId)?.name)
    return { error: errorName(code), ...subject, mayCreate, isInjected }
  }
}

const contextOf = (connection: ClientConnection) => ({ apiVersion: 0, clientId: '', connection })
