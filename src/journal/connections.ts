import { clientKey } from '../clients/identity.ts'
import type { ClusterEvent } from './events.ts'
import { fieldsOf, type Seen } from './merge.ts'
import { connectionKey, trackedMap } from './readers.ts'

/** The connections that a client opens or closes within this time are one event. */
export const TOGETHER_MS = 1000

type Change = ClusterEvent<'connected' | 'disconnected'>

interface Client {
  /** Whether each open connection has written. */
  readonly open: Map<string, boolean>
  wasUsed: boolean
  hasClosedWriter: boolean
  last: Change | undefined
}

/** Follows the connections of each client id and host to all brokers. A library opens and closes several at once. */
export class Connections {
  readonly #clients = trackedMap<Client>()

  /**
   * Returns an event, unless the fact is part of the client's last one.
   * @param untold the events that can still be changed or taken back
   */
  changed(fact: Seen<'connected' | 'disconnected'>, untold: Map<ClusterEvent, unknown>): Change | undefined {
    const client = this.#clientOf(fact)
    const { open, last } = client
    const key = connectionKey(fact)
    if (fact.kind === 'connected') open.set(key, false)
    else {
      client.hasClosedWriter ||= open.get(key) === true
      client.wasUsed ||= fact.wasUsed
      open.delete(key)
    }
    const isSoon = last !== undefined && fact.atMs - last.atMs <= TOGETHER_MS
    // librdkafka and others end their first connection when they have learned of the brokers.
    if (isSoon && fact.kind === 'connected' && last.kind === 'disconnected' && !last.wasUsed && untold.delete(last)) {
      client.last = undefined
      return undefined
    }
    const isTogether = isSoon && last.kind === fact.kind
    const joined = isTogether && untold.has(last) ? last : undefined
    const event = Object.assign(joined ?? fieldsOf(fact), {
      count: (joined?.count ?? 0) + 1,
      open: open.size,
    }) as Change
    if (fact.kind === 'disconnected') {
      const wasUsed = open.size === 0 ? client.wasUsed : fact.wasUsed || ('wasUsed' in event && event.wasUsed)
      Object.assign(event, { wasUsed })
      if (open.size === 0) client.wasUsed = false
    } else if (isTogether) return undefined
    client.last = event
    return joined ? undefined : event
  }

  /** Returns whether this is the first write of a connection that follows a closed one. */
  wrote(fact: Seen<'wrote'>): boolean {
    const client = this.#clientOf(fact)
    client.wasUsed = true
    if (client.open.get(connectionKey(fact)) !== false) return false
    client.open.set(connectionKey(fact), true)
    const { hasClosedWriter } = client
    client.hasClosedWriter = false
    return hasClosedWriter
  }

  /** Makes the next change of each client an event of its own. */
  endEvents(): void {
    for (const client of this.#clients.values()) client.last = undefined
  }

  /** A broker that is killed notes no end of its connections. */
  lost(nodeId: number): void {
    for (const { open } of this.#clients.values())
      for (const key of open.keys()) if (key.startsWith(`${nodeId} `)) open.delete(key)
  }

  #clientOf(fact: Seen<'connected' | 'disconnected' | 'wrote'>): Client {
    const key = clientKey(fact)
    if (!this.#clients.has(key))
      this.#clients.set(key, { open: new Map(), wasUsed: false, hasClosedWriter: false, last: undefined })
    return this.#clients.get(key)!
  }
}
