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
  /** By partition and replica, so that a silent replica delays nothing once it has left the ISR. */
  readonly #running = new Map<string, Round>()

  constructor(peers: PeerReader, timers: Timers) {
    this.#peers = peers
    this.#timers = timers
  }

  /** Resolves with false also if a replica does not answer in time. Returns undefined if there is none to ask. */
  confirm(partition: Partition): Promise<boolean> | undefined {
    const { leaderState, leader, leaderEpoch } = partition
    const isr = leaderState?.maximalIsr ?? partition.isr
    if (isr.length < 2) return undefined
    const answers = Promise.all(isr.filter((id) => id !== leader).map((id) => this.#ask(partition, id)))
    const result = answers.then((all) => !all.includes(false) && partition.leaderEpoch === leaderEpoch)
    return new Promise<boolean>((resolve, reject) => {
      const timer = this.#timers.after(MAX_WAIT_MS, () => resolve(false))
      result.then(resolve, reject).finally(() => timer.cancel())
    })
  }

  #ask(partition: Partition, brokerId: number): Promise<boolean> {
    const key = `${partition.key} ${brokerId}`
    const begin = (): Promise<boolean> => {
      const end = (): void => {
        if (round.next === undefined) this.#running.delete(key)
      }
      const round: Round = { result: this.#agrees(partition, brokerId).finally(end) }
      this.#running.set(key, round)
      return round.result
    }
    // The answer of a running round may be from before the successor's first write.
    const running = this.#running.get(key)
    if (running) running.next ??= running.result.then(begin)
    return running?.next ?? begin()
  }

  async #agrees(partition: Partition, brokerId: number): Promise<boolean> {
    return partition.isLeader && WITHOUT_OBJECTION.has((await this.#peers.probe(brokerId, partition, -1))?.errorCode)
  }
}
