import { ErrorCode } from '../../../protocol/errors.ts'
import type { Timers } from '../../base/time.ts'
import type { Partition } from '../partition.ts'
import type { PeerReader } from '../repair/peer-reader.ts'

/** These answers come after the check of the leader epoch, or from an Apache Kafka that will never tell. */
const WITHOUT_OBJECTION: ReadonlySet<number | undefined> = new Set([
  ErrorCode.NONE,
  ErrorCode.OFFSET_OUT_OF_RANGE,
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
])

/** The later responses of a connection wait too. */
const MAX_WAIT_MS = 1000

interface Round {
  readonly result: Promise<boolean>
  next?: Promise<boolean>
}

/** Asks the in-sync replicas, one of which would be the successor, whether they are still in a leader's epoch (ADR 42). */
export class LeadershipChecks {
  readonly #peers: PeerReader
  readonly #timers: Timers
  readonly #running = new Map<Partition, Round>()

  constructor(peers: PeerReader, timers: Timers) {
    this.#peers = peers
    this.#timers = timers
  }

  /** Resolves with false also if a replica does not answer in time. Returns undefined if there is none to ask. */
  confirm(partition: Partition): Promise<boolean> | undefined {
    if (partition.isr.length < 2) return undefined
    // The answers of a running round may be from before the successor's first write.
    const round = this.#running.get(partition)
    if (round) round.next ??= round.result.then(() => this.#begin(partition))
    const result = round?.next ?? this.#begin(partition)
    return new Promise<boolean>((resolve, reject) => {
      const timer = this.#timers.after(MAX_WAIT_MS, () => resolve(false))
      result.then(resolve, reject).finally(() => timer.cancel())
    })
  }

  #begin(partition: Partition): Promise<boolean> {
    const end = (): void => {
      if (round.next === undefined) this.#running.delete(partition)
    }
    const round: Round = { result: this.#ask(partition).finally(end) }
    this.#running.set(partition, round)
    return round.result
  }

  async #ask(partition: Partition): Promise<boolean> {
    const { isr, leader, leaderEpoch, isLeader } = partition
    if (!isLeader) return false
    const others = isr.filter((id) => id !== leader)
    const answers = await Promise.all(others.map((id) => this.#peers.probe(id, partition, -1)))
    return partition.leaderEpoch === leaderEpoch && answers.every((answer) => WITHOUT_OBJECTION.has(answer?.errorCode))
  }
}
