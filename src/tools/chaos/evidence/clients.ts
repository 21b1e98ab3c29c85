import { CONDITIONAL_PRODUCER } from '../../../api/conditional-append.ts'

/** Represents all connections that the application under test makes with one client id. */
export interface Client {
  readonly clientId: string
  /** The client's library, or else the software name that it has sent, or null. */
  library: string | null
  /** The groups that this client id has joined or committed offsets for. */
  readonly groupIds: Set<string>
  lastFetchMs: number
}

/** One connection of a client to a broker. */
export interface Link {
  readonly client: Client
  lastRequestMs: number
}

/**
 * Returns whether a client is part of Odradek rather than of the application under test. That covers cluster nodes and
 * tools such as the web console, `odradek doctor` and `odradek dump`. Ordinary CLI commands (client id `odradek-cli`)
 * count as the application.
 */
export const isOwnClient = (clientId: string): boolean =>
  clientId === CONDITIONAL_PRODUCER || /^(odradek-(?!cli$)|broker-\d+-|raft-client-)/.test(clientId)
