import { type ClientEvidence, RECENT_MS } from '../../../protocol/observations.ts'
import { BatchField } from '../../../protocol/records/batch.ts'
import { pushBounded } from '../../base/bounded.ts'
import type { ClientConnection } from '../../base/request.ts'
import type { Right } from '../authorize.ts'

/**
 * The maximum number of topics that are tracked for one client. The limit applies separately to the topics that the
 * client writes to and the topics that it reads from.
 */
const MAX_TOPICS = 100
/**
 * An application is assumed to create a new producer for every send if it makes 20 Produce requests in a row within a
 * minute, each on a new connection.
 */
const SINGLE_USE = { requests: 20, withinMs: 60_000 }
/**
 * Used to spot producers that send timestamps in seconds instead of milliseconds. A timestamp looks like seconds if it
 * fits in 32 bits and is at least this value (September 2001).
 */
const LEAST_SECONDS = 1e9

interface Use {
  lastMs: number
  /**
   * Set when the client writes a record whose timestamp seems to be in seconds instead of milliseconds. `atMs` is the
   * time of that write.
   */
  inSeconds: { readonly timestamp: number; readonly atMs: number } | undefined
}

/**
 * Marks a topic as used by the client at `nowMs`. This function runs for each Produce and Fetch, so it does only one
 * map look-up for a topic that is already tracked.
 */
function use(uses: Map<string, Use>, topic: string, nowMs: number): Use | undefined {
  const known = uses.get(topic)
  if (known !== undefined) {
    known.lastMs = nowMs
    return known
  }
  if (uses.size === MAX_TOPICS) {
    // The map is full, so evict the oldest topic if it is idle. Evicting topics that are still in use would only cause
    // thrashing.
    const [oldest, { lastMs }] = uses.entries().next().value!
    if (nowMs - lastMs <= RECENT_MS) return undefined
    uses.delete(oldest)
  }
  return uses.set(topic, { lastMs: nowMs, inSeconds: undefined }).get(topic)
}

/** The topics that one client writes and reads, and how it writes them. */
export class ClientTopics {
  readonly #writes = new Map<string, Use>()
  readonly #reads = new Map<string, Use>()
  readonly #producing = new WeakSet<ClientConnection>()
  /**
   * Used to detect an application that creates a new producer for every send. Holds the time of the first Produce
   * request on each recent connection. A second Produce request on any connection clears the list.
   */
  readonly #firstRequests: number[] = []
  #singleUse: ClientEvidence['singleUse']

  /**
   * Tracks whether each Produce request comes on a new connection. That pattern reveals an application that creates a
   * new producer for each send.
   */
  produced(connection: ClientConnection, nowMs: number): void {
    const times = this.#firstRequests
    if (this.#producing.has(connection)) {
      if (times.length > 0) times.length = 0
      return
    }
    this.#producing.add(connection)
    pushBounded(times, nowMs, SINGLE_USE.requests)
    const withinMs = nowMs - times[0]!
    if (times.length === SINGLE_USE.requests && withinMs <= SINGLE_USE.withinMs)
      this.#singleUse = { connections: times.length, withinMs, atMs: nowMs }
  }

  /**
   * Tracks a write that the broker has accepted, and checks whether its timestamp seems to be in seconds instead of
   * milliseconds. The check reads only the header of the first batch.
   */
  wrote(topic: string, records: Buffer | null | undefined, nowMs: number): void {
    const known = use(this.#writes, topic, nowMs)
    if (known === undefined || !records || records.length < BatchField.PRODUCER_ID) return
    if (records[BatchField.MAGIC] !== 2 || records.readInt32BE(BatchField.MAX_TIMESTAMP) !== 0) return
    const timestamp = records.readUInt32BE(BatchField.MAX_TIMESTAMP + 4)
    if (timestamp >= LEAST_SECONDS) known.inSeconds = { timestamp, atMs: nowMs }
  }

  read(topic: string, nowMs: number): void {
    use(this.#reads, topic, nowMs)
  }

  names(mayDescribe: Right): { writes: string[]; reads: string[] } {
    const namesOf = (uses: Map<string, Use>) => [...uses.keys()].filter((topic) => mayDescribe(topic)).sort()
    return { writes: namesOf(this.#writes), reads: namesOf(this.#reads) }
  }

  evidence(mayDescribe: Right, nowMs: number): Pick<ClientEvidence, 'writes' | 'reads' | 'singleUse'> {
    const ifRecent = <Fact extends { atMs: number }>(fact: Fact | undefined) =>
      fact && nowMs - fact.atMs <= RECENT_MS ? fact : undefined
    const listOf = (uses: Map<string, Use>) =>
      Array.from(uses, ([topic, { lastMs, inSeconds }]) => ({
        topic,
        lastMs,
        inSeconds: ifRecent(inSeconds)?.timestamp,
      })).filter(({ topic }) => mayDescribe(topic))
    return { writes: listOf(this.#writes), reads: listOf(this.#reads), singleUse: ifRecent(this.#singleUse) }
  }
}
