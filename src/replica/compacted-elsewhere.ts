import type { Timers } from '../base/time.ts'
import type { Partition } from './partition.ts'
import type { PeerReader } from './repair/peer-reader.ts'

/** The cleaner waits for the answers, so a broker that hangs must not hold it up for long. */
const WAIT_MS = 1000

/** Finds out how far the other replicas have compacted a partition, before tombstones begin to expire (ADR 48). */
export class CompactedElsewhere {
  readonly #peers: PeerReader
  readonly #timers: Timers
  /** The brokers that owe an answer for longer than WAIT_MS. They get no further question until then. */
  readonly #late = new Set<number>()

  constructor(peers: PeerReader, timers: Timers) {
    this.#peers = peers
    this.#timers = timers
  }

  /** Returns the offset below which no other replica has a deleted value. It is 0 if one of them does not answer. */
  async of(partition: Partition): Promise<number> {
    const others = this.#peers.othersOf(partition)
    const live = this.#peers.of(partition)
    if (others.some((id) => !live.includes(id) || this.#late.has(id))) return 0
    return Math.min(...(await Promise.all(others.map((id) => this.#ask(id, partition)))))
  }

  #ask(brokerId: number, partition: Partition): Promise<number> {
    const { promise, resolve } = Promise.withResolvers<number>()
    const timer = this.#timers.after(WAIT_MS, () => {
      this.#late.add(brokerId)
      resolve(0)
    })
    void this.#peers.compactedTo(brokerId, partition).then((offset) => {
      timer.cancel()
      this.#late.delete(brokerId)
      resolve(offset)
    })
    return promise
  }
}
