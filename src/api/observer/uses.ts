import { isLoopback } from '../../base/loopback.ts'
import type { HostPort } from '../../base/network.ts'
import type { Facts, Link } from '../witness/facts.ts'
import type { ClientHistory } from './clients.ts'

const MAX_ADDRESSES = 5

/** Enters the topics and addresses that clients use into their histories, which have just counted the request. */
export class Uses implements Facts {
  readonly #clientOf: (link: Link) => ClientHistory | undefined
  readonly #isListeningOn: (port: number) => boolean

  constructor(clientOf: (link: Link) => ClientHistory, isListeningOn: (port: number) => boolean) {
    this.#clientOf = (link) => (link.isTool ? undefined : clientOf(link))
    this.#isListeningOn = isListeningOn
  }

  directed(link: Link, addresses: readonly HostPort[]): void {
    const client = this.#clientOf(link)
    if (client === undefined || client.hasArrived || addresses.length === 0) return
    const { remote, hostForPeer } = link.connection
    // A local client can always reach this broker's loopback address.
    const isHere = ({ host, port }: HostPort) => isLoopback(host) && this.#isListeningOn(port)
    if (isLoopback(remote.host) && addresses.some(isHere)) return
    const texts = addresses.map(({ host, port }) => `${host.includes(':') ? `[${host}]` : host}:${port}`)
    client.searched(texts.slice(0, MAX_ADDRESSES), addresses[0]!.host === hostForPeer, client.lastMs)
  }

  askedForMissing(link: Link, topic: string): void {
    const client = this.#clientOf(link)
    client?.askedForUnknown(topic, client.lastMs)
  }

  producedTo(link: Link, topic: string, records: Buffer | null | undefined): void {
    const client = this.#clientOf(link)
    client?.topics.wrote(topic, records, client.lastMs)
  }

  fetchedFrom(link: Link, topic: string): void {
    const client = this.#clientOf(link)
    client?.topics.read(topic, client.lastMs)
  }
}
