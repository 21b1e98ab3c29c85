import type { ApiVersionsResponse } from '../../protocol/api/18-api-versions.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import type { Logger } from '../base/logger.ts'
import type { HostPort } from '../base/network.ts'
import type { Clock } from '../base/time.ts'
import { formatHostPort } from './listener.ts'
import { type PeerCheck, PeerError } from './peer.ts'

/** The address of a node. The id is negative for a bootstrap server, which may be any node of the cluster. */
export interface NodeAddress extends HostPort {
  readonly id: number
}

/** What a node answers to requests that are meant for another node. The right node does so briefly, in an election. */
const NOT_MINE: ReadonlySet<number> = new Set([
  ErrorCode.INCONSISTENT_CLUSTER_ID,
  ErrorCode.INVALID_VOTER_KEY,
  ErrorCode.NOT_CONTROLLER,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
])
/** A peer that has not confirmed its ids loses the connection when it has given only such answers for this long. */
const DOUBT_MS = 2000
/** The id in a request to a bootstrap server. -1 would be invalid beside a cluster id. */
const ANY_NODE = -2
/** The most addresses whose last warning, or whose proxy, is remembered. */
const MAX_REPORTED = 1000

export interface PeerChecksOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly nodeId: number
  /** If this is false, the node does not tell its port, so neither side of a connection sees a proxy. */
  readonly detectsProxies: boolean
  clusterId(): string
}

/**
 * Makes sure that the connections of a node have reached the nodes that they are meant for. An outdated name may lead
 * to another node, which answers, so the connection would stay open and the name would never be looked up again.
 */
export class PeerChecks {
  readonly #options: PeerChecksOptions
  /** The last message about each address, until the address leads to the right node. */
  readonly #reported = new Map<string, string>()
  /** Whether the last connection to each address has passed a proxy. */
  readonly #proxied = new Map<string, boolean>()

  constructor(options: PeerChecksOptions) {
    this.#options = options
  }

  /** Returns the check for one new connection. */
  of(address: NodeAddress): PeerCheck {
    const { clock, clusterId, nodeId, detectsProxies } = this.#options
    const where = formatHostPort(address)
    const key = keyOf(address)
    let isConfirmed = false
    let doubtedSinceMs: number | undefined
    return {
      expected: { clusterId: clusterId(), nodeId: address.id < 0 ? ANY_NODE : address.id },
      tellsPort: detectsProxies,
      greeted: (response, version, localPort) => {
        const error = wrongPeer(address, response)
        if (error !== undefined) return this.#report(key, 'warn', error)
        if (address.id >= 0 && response.clientPort >= 0) this.#noteRoute(address, response.clientPort !== localPort)
        // A node that looks for the leader would never learn of it from itself.
        const isOwnBootstrap = address.id < 0 && response.nodeId === nodeId
        isConfirmed = version >= 5 && response.nodeId >= 0 && !isOwnBootstrap
        if (isConfirmed) this.#reported.delete(key)
        return undefined
      },
      answered: (response) => {
        if (isConfirmed) return undefined
        const code = refusalIn(response)
        if (code === undefined) {
          doubtedSinceMs = undefined
          this.#reported.delete(key)
          return undefined
        }
        doubtedSinceMs ??= clock.monotonicMs()
        if (clock.monotonicMs() - doubtedSinceMs < DOUBT_MS) return undefined
        const text = `${where} keeps answering ${errorName(code)}, and may lead to the wrong node`
        return this.#report(key, 'info', new PeerError('EWRONGNODE', text))
      },
    }
  }

  /**
   * Returns whether a proxy listens at this address in place of the node (ADR 11). Apache Kafka and earlier releases do not
   * tell, so an unknown address counts as proxied if any other is.
   */
  isProxied(address: HostPort): boolean {
    return this.#proxied.get(formatHostPort(address)) ?? [...this.#proxied.values()].includes(true)
  }

  #noteRoute(address: NodeAddress, isProxied: boolean): void {
    const where = formatHostPort(address)
    if (isProxied && !this.#proxied.get(where))
      this.#options.logger.info(
        `${where} leads to node ${address.id} through a proxy or NAT, so only a timeout shows its failure. ` +
          'If no proxy is in between, odradek.proxy.detection.enable=false on all nodes gives a quicker failover',
      )
    if (this.#proxied.size >= MAX_REPORTED) this.#proxied.clear()
    this.#proxied.set(where, isProxied)
  }

  #report(key: string, level: 'info' | 'warn', error: PeerError): PeerError {
    if (this.#reported.get(key) === error.message) return error
    if (this.#reported.size >= MAX_REPORTED) this.#reported.clear()
    this.#reported.set(key, error.message)
    this.#options.logger[level](`${error.message}; looking up its name again`)
    return error
  }
}

/** Tells apart the connections to one address that expect different nodes there. */
export const keyOf = (address: NodeAddress): string => `${Math.max(address.id, -1)}@${formatHostPort(address)}`

function wrongPeer(address: NodeAddress, { errorCode, nodeId }: ApiVersionsResponse): PeerError | undefined {
  const where = formatHostPort(address)
  if (errorCode === ErrorCode.INCONSISTENT_CLUSTER_ID)
    return new PeerError('EWRONGCLUSTER', `${where} rejected this node, because it belongs to another cluster`)
  if (errorCode === ErrorCode.REBOOTSTRAP_REQUIRED)
    return new PeerError('EWRONGNODE', `${where} does not lead to node ${address.id} of this cluster`)
  if (address.id >= 0 && nodeId >= 0 && nodeId !== address.id)
    return new PeerError('EWRONGNODE', `${where} leads to node ${nodeId} instead of node ${address.id}`)
  return undefined
}

/** Returns an error of NOT_MINE if the response as a whole has one, or else each of its topics and partitions. */
function refusalIn(part: unknown): number | undefined {
  if (typeof part !== 'object' || part === null) return undefined
  const { errorCode = ErrorCode.NONE } = part as { errorCode?: number }
  if (errorCode !== ErrorCode.NONE) return NOT_MINE.has(errorCode) ? errorCode : undefined
  const items: unknown[] = Object.values(part).find(Array.isArray) ?? []
  let code: number | undefined
  for (const item of items) {
    code = refusalIn(item)
    if (code === undefined) break
  }
  return code
}
