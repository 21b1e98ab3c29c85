import type { FetchPosition } from '../../../protocol/observations.ts'
import type { Link } from '../witness/facts.ts'

const MAX_CONNECTIONS = 16

export interface FetchOptions {
  readonly isCommitted: boolean
  readonly hasRack: boolean
}

/** Returns whether the connection with this number is open. A position must not keep a closed one in memory. */
export type IsOpen = (connection: number) => boolean

interface Position extends FetchOptions {
  readonly clientId: string
  offset: number
  movedMs: number
}

/** The offsets at which connections fetch one partition. The journal tells the group of each. */
export class Positions {
  readonly #byConnection = new Map<number, Position>()
  readonly #isOpen: IsOpen
  /** The latest connection with read_committed for which the map had no room. */
  #unlisted: Pick<Link, 'number' | 'clientId'> | undefined = undefined
  /** The last time at which a connection went back to an earlier offset. */
  rewoundMs: number | undefined = undefined

  constructor(isOpen: IsOpen) {
    this.#isOpen = isOpen
  }

  fetched({ number, clientId }: Link, offset: number, options: FetchOptions, nowMs: number): void {
    const known = this.#byConnection.get(number)
    if (known === undefined) {
      if (this.#makeRoom()) this.#byConnection.set(number, { clientId, ...options, offset, movedMs: nowMs })
      else if (options.isCommitted) this.#unlisted = { number, clientId }
    } else if (known.offset !== offset) {
      if (offset < known.offset) this.rewoundMs = nowMs
      known.offset = offset
      known.movedMs = nowMs
    }
  }

  /** A consumer with a rack may go on at a follower (KIP-392), where the leader does not see its progress. */
  all(): FetchPosition[] {
    return [...this.#byConnection].flatMap(([connection, { offset, movedMs, hasRack }]) =>
      hasRack ? [] : { connection, offset, movedMs },
    )
  }

  /** Returns the id of the latest client that is connected and reads with read_committed. */
  committedReader(): string | undefined {
    if (this.#unlisted && this.#isOpen(this.#unlisted.number)) return this.#unlisted.clientId
    return [...this.#byConnection].findLast(([number, one]) => one.isCommitted && this.#isOpen(number))?.[1].clientId
  }

  #makeRoom(): boolean {
    if (this.#byConnection.size < MAX_CONNECTIONS) return true
    for (const number of this.#byConnection.keys()) if (!this.#isOpen(number)) return this.#byConnection.delete(number)
    return false
  }
}
