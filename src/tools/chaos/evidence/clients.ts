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
