import { API_KEY } from '../../../protocol/api/index.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { ClientConnection, RequestHeader } from '../../base/request.ts'
import type { Cursor, Exchange, Facts, Link, Member } from '../witness/facts.ts'

const MAX_TRACKED = 10_000

interface LastFetches {
  readonly clientId: string
  /** By topic and partition. A fetch session names each only once. */
  readonly cursors: Map<string, Cursor>
  last: number
  previous: number
}

/** Tells whether consumers work again after the loss of a node. Its moments count the requests that it has noted. */
export class ConsumerTraffic implements Facts {
  readonly #fetches = new WeakMap<ClientConnection, LastFetches>()
  /** The last Metadata response, by client id. */
  readonly #metadata = new BoundedMap<string, number>(MAX_TRACKED)
  /** The last accepted heartbeat or assignment, by member id. */
  readonly #heartbeats = new BoundedMap<string, number>(MAX_TRACKED)
  #moment = 0

  get moment(): number {
    return this.#moment
  }

  requested({ connection, clientId }: Link, { apiKey }: RequestHeader): void {
    if (apiKey !== API_KEY.FETCH) return
    const fetches = this.#fetches.get(connection) ?? {
      clientId,
      cursors: new BoundedMap(MAX_TRACKED),
      last: 0,
      previous: 0,
    }
    fetches.previous = fetches.last
    fetches.last = ++this.#moment
    this.#fetches.set(connection, fetches)
  }

  fetching({ connection }: Link, cursor: Cursor): void {
    this.#fetches.get(connection)?.cursors.set(`${cursor.topic}-${cursor.index}`, cursor)
  }

  fetchFailed({ connection }: Link, { topic, index }: Cursor): void {
    this.#fetches.get(connection)?.cursors.delete(`${topic}-${index}`)
  }

  answered({ clientId }: Link, { incoming }: Exchange): void {
    if (incoming.header.apiKey === API_KEY.METADATA) this.#metadata.set(clientId, ++this.#moment)
  }

  assigned(_link: Link, { memberId }: Member): void {
    this.#heartbeats.set(memberId, ++this.#moment)
  }

  heard(link: Link, member: Member, step: 'join' | 'heartbeat', isAccepted: boolean): void {
    if (step === 'heartbeat' && isAccepted) this.assigned(link, member)
  }

  hasHeartbeatAfter(moment: number, memberId: string): boolean {
    return (this.#heartbeats.get(memberId) ?? 0) > moment
  }

  /**
   * kafkajs replaces its fetchers when its list of brokers changes, and loops for ever if it is stopped meanwhile. An old
   * fetcher may send one more Fetch after the Metadata response, so only the second shows that this is over.
   * @param partition such as `orders-0`
   */
  hasFetchAfter(moment: number, connection: ClientConnection, partition: string): boolean {
    const fetches = this.#fetches.get(connection)
    if (!fetches?.cursors.get(partition)?.isAsked || fetches.last <= moment) return false
    const mayBeKafkajs = (connection.library ?? 'kafkajs') === 'kafkajs'
    return !mayBeKafkajs || fetches.previous > (this.#metadata.get(fetches.clientId) ?? 0)
  }
}
