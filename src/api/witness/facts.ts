import type { LoginRefusal } from '../../../protocol/observations.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import type { FileRange } from '../../base/chunks.ts'
import type { HostPort } from '../../base/network.ts'
import type { IncomingRequest, RequestHeader } from '../../base/request.ts'
import type { Link } from '../../clients/link.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { Partition } from '../../replica/partition.ts'
import type { Failure } from './failure.ts'

export type { Link }

/** A partition that exists. */
export interface Place {
  readonly topic: string
  readonly topicId: string
  readonly index: number
}

/** Where one connection reads a partition. A request in a fetch session omits the offsets that have not changed. */
export interface Cursor extends Place {
  /** The offset of the last Fetch. */
  offset: number
  /** The offset up to which a test has cleared the partition. A reader below it continues there. */
  readonly clearedOffset: number
  /** This broker's replica at that time. */
  replica: Partition
  /** False once a full Fetch of the connection has omitted the partition. */
  readonly isAsked: boolean
}

/** A connection that is fetching a partition, by its `partitionKey`, from an offset. */
export interface FetchPosition {
  readonly link: Link
  readonly key: string
  readonly offset: number
}

/** The answer of ListOffsets for one partition. */
export interface Listing {
  readonly index: number
  readonly offset: number
  readonly isEnd: boolean
  /** Set if this connection has fetched from the partition. */
  readonly cursor: Cursor | undefined
}

/** A request with its response. */
export interface Exchange {
  readonly incoming: IncomingRequest
  /** Undefined if the request went to the controller without being decoded. */
  readonly request: unknown
  /** Null if the client gets none. */
  readonly response: unknown
  /** The first error code of the response. */
  readonly error: number
  /** Undefined without an error, or for one that is a normal step of the protocol. */
  readonly failure: Failure | undefined
}

export interface Member {
  readonly groupId: string
  readonly memberId: string
}

export interface Commit extends Member {
  readonly offset: number
  readonly transactionalId: string | undefined
}

/** What the witness tells of the requests of clients. The findings, the journal and chaos runs all listen to it. */
export interface Facts {
  connected?(link: Link): void
  disconnected?(link: Link): void
  /** The broker has closed a connection before the login or the first valid request. */
  turnedAway?(link: Link, refusal: LoginRefusal): void
  /** Comes before the request is handled, and before its other facts. */
  requested?(link: Link, header: RequestHeader, request: unknown): void
  /** Comes after all injected faults, and before the other facts of the response. */
  answered?(link: Link, exchange: Exchange): void
  /** A quota makes the client wait after a request. */
  throttled?(link: Link, apiKey: number, forMs: number): void

  /** A producer or consumer is told where the brokers are, or its coordinator. */
  directed?(link: Link, addresses: readonly HostPort[]): void
  askedForMissing?(link: Link, topic: string): void
  /** @param records those of the topic's first partition in the request */
  producedTo?(link: Link, topic: string, records: Buffer | null | undefined): void
  /** The response to a consumer lists the topic without an error, with or without records. */
  fetchedFrom?(link: Link, topic: string): void
  /** A request has named a missing topic, and so created it. */
  autoCreated?(link: Link, topic: TopicImage): void

  listed?(link: Link, topic: TopicImage, listings: readonly Listing[]): void
  /** A consumer asks for records at the cursor. A leader does not repeat this while the partition has nothing new. */
  fetching?(link: Link, cursor: Cursor, options: { readonly isCommitted: boolean; readonly hasRack: boolean }): void
  /** So many partitions are being read that another one goes unnoticed. */
  overlooked?(): void
  fetchFailed?(link: Link, cursor: Cursor): void
  /** The first batch may begin before the cursor, and the last one may be cut off. */
  delivered?(link: Link, cursor: Cursor, records: readonly (Buffer | FileRange)[]): void
  shareFetching?(link: Link, member: Member, place: Place | undefined): void
  acquired?(link: Link, member: Member, place: Place, offsets: Offsets): void
  /** @param type that of the protocol, such as 1 for accept */
  acknowledged?(link: Link, member: Member, place: Place, offsets: Offsets, type: number): void

  /** A request of a member. It is not accepted if it gets an error, as a classic member does during a rebalance. */
  heard?(link: Link, member: Member, step: 'join' | 'heartbeat', isAccepted: boolean): void
  /** A member is told its partitions, which may be those that it had. */
  assigned?(link: Link, member: Member): void
  left?(link: Link, member: Member): void
  /** @param offset -1 without a commit */
  lookedUp?(link: Link, groupId: string, place: Place, offset: number): void
  committed?(link: Link, place: Place, commit: Commit): void
  /** A producer that has `initialized` its id has aborted the open transaction of its predecessor. */
  transaction?(link: Link, transactionalId: string, outcome: 'initialized' | 'committed' | 'aborted'): void
}

const NAMES = [
  ...(['connected', 'disconnected', 'turnedAway', 'requested', 'answered', 'throttled'] as const),
  ...(['directed', 'askedForMissing', 'producedTo', 'fetchedFrom', 'autoCreated'] as const),
  ...([
    'listed',
    'fetching',
    'overlooked',
    'fetchFailed',
    'delivered',
    'shareFetching',
    'acquired',
    'acknowledged',
  ] as const),
  ...(['heard', 'assigned', 'left', 'lookedUp', 'committed', 'transaction'] as const),
]

/** Returns a listener that passes each fact on to all that want it, in their order, and then to a guest. */
export function allOf(listeners: readonly Facts[], guest: () => Facts | undefined): Required<Facts> {
  type Listen = (...args: unknown[]) => void
  const all = {} as Record<(typeof NAMES)[number], Listen>
  for (const name of NAMES) {
    const wanting = listeners.flatMap((one) => (one[name] as Listen | undefined)?.bind(one) ?? [])
    // Rest parameters would cost an array for each fact.
    all[name] = (a, b, c, d, e) => {
      for (const listen of wanting) listen(a, b, c, d, e)
      const visitor = guest() as Partial<typeof all> | undefined
      visitor?.[name]?.(a, b, c, d, e)
    }
  }
  return all
}
