import { dropOldest } from '../base/bounded.ts'
import type { ClientConnection } from '../base/request.ts'

/** A connection usually carries one name. Earlier ones beyond this number are forgotten. */
const MAX_NAMES_OF_CONNECTION = 16

/** Knows which names, such as members of groups or transactional ids, were used on a connection that is still open. */
export class Presence<Connection extends Pick<ClientConnection, 'isOpen' | 'whenClosed'>> {
  readonly #names = new Map<Connection, Set<string>>()
  /** The number of open connections for each name. */
  readonly #counts = new Map<string, number>()
  readonly #listeners = new Set<(name: string, last: Connection) => void>()

  /** Calls `listener` when the last connection of a name has closed, until the returned function is called. */
  onAbsent(listener: (name: string, last: Connection) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  has(name: string): boolean {
    return this.#counts.has(name)
  }

  /** Notes that a name was used on a connection, which may have closed since. */
  heard(name: string, connection: Connection): void {
    if (connection.whenClosed === undefined) return
    if (!connection.isOpen) {
      if (!this.has(name)) this.#absent(name, connection)
      return
    }
    const names = this.#names.get(connection) ?? this.#watch(connection)
    if (names.has(name)) return
    names.add(name)
    this.#count(name, 1)
    const forgotten = dropOldest(names, MAX_NAMES_OF_CONNECTION)
    if (forgotten !== undefined) this.#count(forgotten, -1)
  }

  #watch(connection: Connection): Set<string> {
    const names = new Set<string>()
    this.#names.set(connection, names)
    connection.whenClosed!(() => {
      this.#names.delete(connection)
      for (const name of names) if (this.#count(name, -1) === 0) this.#absent(name, connection)
    })
    return names
  }

  #absent(name: string, last: Connection): void {
    for (const listener of this.#listeners) listener(name, last)
  }

  #count(name: string, change: number): number {
    const count = (this.#counts.get(name) ?? 0) + change
    if (count === 0) this.#counts.delete(name)
    else this.#counts.set(name, count)
    return count
  }
}
