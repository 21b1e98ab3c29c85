import { API_KEY } from '../../protocol/api/index.ts'
import { type ClientConnection, hasSocket, isFromNode } from '../base/request.ts'
import type { Clock } from '../base/time.ts'
import { ONLY_FOR_LIST_OFFSETS, SHORTCUT, type Shortcuts } from '../clients/shortcuts.ts'
import type { FetchPartitionResult, FetchRequest } from '../replica/types.ts'

const MIN_WAIT_KEY = SHORTCUT.EARLY_FETCH
/** The share of its time without records that a connection waits. kafkajs gets its 5 seconds after 20. */
const QUIET_SHARE = 1 / 4
/** `hurry` leaves shorter waits alone. Clients that heartbeat on a thread of their own wait this long by default. */
const LONG_WAIT_MS = 500

/**
 * Answers an empty Fetch early while its consumer has just begun or just had records (ADR 29). Clients await their open
 * Fetch before they disconnect, report the end of a partition, or send their next heartbeat. A Fetch also ends when
 * another request waits behind it.
 */
export class FetchWaits {
  readonly #config: { readonly [MIN_WAIT_KEY]: number }
  readonly #shortcuts: Shortcuts
  readonly #clock: Clock
  readonly #quietSinceMs = new WeakMap<ClientConnection, number>()
  readonly #longWaits = new Map<ClientConnection, () => void>()

  constructor(config: { readonly [MIN_WAIT_KEY]: number }, shortcuts: Shortcuts, clock: Clock) {
    this.#config = config
    this.#shortcuts = shortcuts
    this.#clock = clock
  }

  /** Runs `fetch` with the request, whose wait may be shorter. */
  run(
    request: FetchRequest,
    connection: ClientConnection,
    fetch: (request: FetchRequest) => Promise<FetchPartitionResult[]>,
  ): Promise<FetchPartitionResult[]> {
    const minWaitMs = this.#config[MIN_WAIT_KEY]
    const isConsumer = request.replicaId === -1 && hasSocket(connection) && !isFromNode(connection)
    if (minWaitMs < 0 || !isConsumer || request.minBytes > 1) return fetch(request)
    const giveWay = (end: () => void) =>
      connection.whenNextWaits?.((apiKey) => apiKey === API_KEY.LIST_OFFSETS && end())
    if (!this.#shortcuts(MIN_WAIT_KEY, connection.library))
      return fetch(ONLY_FOR_LIST_OFFSETS.includes(connection.library) ? { ...request, onParked: giveWay } : request)
    const nowMs = this.#clock.monotonicMs()
    const sinceMs = this.#quietSinceMs.getOrInsertComputed(connection, () => nowMs)
    const maxWaitMs = Math.min(request.maxWaitMs, Math.max(minWaitMs, Math.round((nowMs - sinceMs) * QUIET_SHARE)))
    const onParked = (end: () => void) => {
      if (maxWaitMs > LONG_WAIT_MS) this.#longWaits.set(connection, end)
      // A client that keeps two fetches open would spin if each ended the other.
      connection.whenNextWaits?.((apiKey) => apiKey !== API_KEY.FETCH && end())
    }
    return fetch({ ...request, maxWaitMs, onParked })
      .then((results) => {
        if (results.some(({ records }) => records.length > 0)) this.#quietSinceMs.delete(connection)
        return results
      })
      .finally(() => this.#longWaits.delete(connection))
  }

  /** Ends the long waits, so that consumers that heartbeat between two fetches learn of a rebalance. */
  hurry(): void {
    for (const [connection, end] of this.#longWaits) {
      this.#quietSinceMs.delete(connection)
      end()
    }
  }
}
