import { API_KEY } from '../../../protocol/api/index.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { RequestHeader } from '../../base/request.ts'
import type { Exchange, Facts, FetchPosition, Link, Member } from '../witness/facts.ts'

const MAX_TRACKED = 10_000

/** Tells whether consumers work again after the loss of a node. Its moments count the requests that it has noted. */
export class ConsumerTraffic implements Facts {
  readonly #fetchPositions: () => Iterable<FetchPosition>
  readonly #fetches = new WeakMap<Link, { readonly last: number; readonly previous: number }>()
  /** The last Metadata response, by client id. */
  readonly #metadata = new BoundedMap<string, number>(MAX_TRACKED)
  /** The last accepted heartbeat or assignment, by member id. */
  readonly #heartbeats = new BoundedMap<string, number>(MAX_TRACKED)
  #moment = 0

  constructor(fetchPositions: () => Iterable<FetchPosition>) {
    this.#fetchPositions = fetchPositions
  }

  get moment(): number {
    return this.#moment
  }

  requested(link: Link, { apiKey }: RequestHeader): void {
    if (apiKey !== API_KEY.FETCH) return
    this.#fetches.set(link, { previous: this.#fetches.get(link)?.last ?? 0, last: ++this.#moment })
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
   */
  fetchedAfter(moment: number): FetchPosition[] {
    return [...this.#fetchPositions()].filter(({ link }) => {
      const { last, previous } = this.#fetches.get(link)!
      const mayBeKafkajs = (link.connection.library ?? 'kafkajs') === 'kafkajs'
      return last > moment && (!mayBeKafkajs || previous > (this.#metadata.get(link.clientId) ?? 0))
    })
  }
}
