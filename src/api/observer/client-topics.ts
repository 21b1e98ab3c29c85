import { type ClientEvidence, RECENT_MS } from '../../../protocol/observations.ts'
import { BatchField } from '../../../protocol/records/batch.ts'
import type { ClientConnection } from '../../base/request.ts'
import type { Right } from '../authorize.ts'
import { pushBounded } from './bounded.ts'

/** The maximum number of topics that are remembered of one client, for its writes and for its reads. */
const MAX_TOPICS = 100
/** A client is reported if it opens a new connection for each of this many Produce requests within this time. */
const SINGLE_USE = { requests: 20, withinMs: 60_000 }
/**
 * A record timestamp is assumed to be in seconds by mistake if it fits in 32 bits and is at least this number, which as
 * seconds is September 2001.
 */
const LEAST_SECONDS = 1e9

interface Use {
  lastMs: number
  /** The last timestamp that the client wrote which looks like seconds, and the time of that write. */
  inSeconds: { readonly timestamp: number; readonly atMs: number } | undefined
}

/** Notes the use of a topic. This runs for each Produce and Fetch, so a known topic costs only one look-up. */
function use(uses: Map<string, Use>, topic: string, nowMs: number): Use | undefined {
  const known = uses.get(topic)
  if (known !== undefined) {
    known.lastMs = nowMs
    return known
  }
  if (uses.size === MAX_TOPICS) {
    // The map is full. Its oldest topic is replaced only if it was not used recently, because otherwise a client with
    // many topics would cause a replacement in each request.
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
  /** The times of the last Produce requests, as long as each was the first Produce request of its connection. */
  readonly #firstRequests: number[] = []
  #singleUse: ClientEvidence['singleUse']

  /** Notes whether a Produce request is the first of its connection, which reveals a new producer for each send. */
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

  /** Notes records that the broker has accepted. Only the header of the first batch is looked at. */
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
