import type { DefaultPrincipalData } from '../../protocol/principal.ts'
import type { Reader } from '../../protocol/wire/reader.ts'
import type { Chunk } from './chunks.ts'
import type { HostPort } from './network.ts'

/** Fields of a request header, in any of its versions. */
export interface RequestHeader {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string | null
}

/** The client software name that a node sends in ApiVersions when it connects to other nodes. */
export const NODE_SOFTWARE_NAME = 'odradek-node'

/** The client libraries that the broker can tell apart. Wrappers such as kcat and Spring Kafka count as their library. */
export type Library =
  | 'Java'
  | 'librdkafka'
  | 'kafkajs'
  | 'Platformatic'
  | 'franz-go'
  | 'Sarama'
  | 'kafka-go'
  | 'aiokafka'
  | 'kafka-python'
  | 'Odradek'

/** The client connection on which a request has arrived. */
export interface ClientConnection {
  /** Name of the listener; it determines which advertised addresses the client gets (KIP-103). */
  readonly listener: string
  readonly remote: HostPort
  /** The host that is advertised to this client in place of `localhost`. See `Socket.hostForPeer`. */
  readonly hostForPeer?: string | undefined
  /** The client's principal. The authenticator sets it; on listeners without authentication it is ANONYMOUS. */
  principal: Readonly<DefaultPrincipalData>
  hasSaslLogin?: boolean
  /** The name of the client library, which the client reports in ApiVersions v3 and later (KIP-511). */
  softwareName?: string
  softwareVersion?: string
  /** What the requests so far say about the client's library; undefined if it is unknown or in doubt. */
  library?: Library | undefined
  /**
   * Whether the connection is still open. The field is undefined if the client has no socket to this node, as for an
   * in-process request or a request that a broker has forwarded in an Envelope.
   */
  readonly isOpen?: boolean
  /** True once the connection has closed, unless the broker has closed it. */
  readonly isEndedByClient?: boolean
  /** True once a request has shown that the connection comes from another node, which may be one of Apache Kafka. */
  isOfNode?: boolean
  /** True if another Odradek node has connected through a proxy, so that a close says nothing about its process. */
  isProxied?: boolean
  /** Continues the work for a request of this API: at once, or when the connection's turn has come (ADR 35). */
  resume?(apiKey: number, task: () => void): void
  /** Throttles the connection, so that none of its further requests is handled for `durationMs` (KIP-219). */
  mute?(durationMs: number): void
  /** Reads no further Produce request, nor anything behind one, until `hold` resolves. */
  holdProduce?(hold: Promise<void>): void
  /**
   * Returns whether records of this size should be sent directly from their file instead of being read into memory. See
   * `Socket.acceptsRange`.
   */
  acceptsRange?(bytes: number): boolean
  /** Calls `task` when the connection has closed. */
  whenClosed?(task: () => void): void
  /** Calls `task` with the API of the next request, if that arrives while the current one has no response. */
  whenNextWaits?(task: (apiKey: number) => void): void
}

/** False for an in-process request, and for one that a broker has forwarded. */
export const hasSocket = (connection: ClientConnection): boolean => connection.isOpen !== undefined

/** Returns whether the connection comes from another Odradek node rather than from a client. */
export const isFromNode = ({ softwareName }: Pick<ClientConnection, 'softwareName'>): boolean =>
  softwareName === NODE_SOFTWARE_NAME

/** Request with a decoded header. */
export interface IncomingRequest {
  readonly header: RequestHeader
  /** A reader that is positioned at the first byte of the request body. */
  readonly body: Reader
  /** The bytes of the request's header and body, without the size prefix. */
  readonly frame: Buffer
  /** The size of the frame, which is still known after `release`. */
  readonly bytes: number
  readonly connection: ClientConnection
  /** Gives up the request's memory before its response. The frame and the body are invalid afterwards, and so are their slices if the buffer is reused. */
  release(): void
}

/**
 * Tells the connection what to do after a request: send a response, send nothing, or close. `chunks` hold the
 * response's header and body without the size prefix, and must not be modified.
 */
export type Reply =
  | { readonly kind: 'reply'; readonly chunks: readonly Chunk[] }
  | { readonly kind: 'none' }
  /** Closes the connection, after sending `chunks` if there are any. */
  | { readonly kind: 'close'; readonly reason: string; readonly chunks?: readonly Chunk[] }

/** Handles a request. Must not throw or reject, even if the request is invalid. */
export type Dispatch = (request: IncomingRequest) => Reply | Promise<Reply>

/**
 * Authenticates the client of one connection with SASL. Requests that are not part of the authentication are passed to
 * `dispatch`.
 */
export interface Authenticator {
  /** Size limit of the next frame. If it is undefined, the usual size limit for requests applies. */
  readonly maxFrameBytes: number | undefined
  /** True if the next frame is a SASL token without a request header. */
  readonly takesToken: boolean
  /**
   * Why an OAUTHBEARER login has failed. This field is set while the broker waits for the client to acknowledge the
   * failure, so that the reason can be logged even if the client just disconnects.
   */
  readonly refusal?: string | undefined
  token(token: Buffer, connection: ClientConnection): Reply | Promise<Reply>
  request(request: IncomingRequest, dispatch: Dispatch): Reply | Promise<Reply>
}
