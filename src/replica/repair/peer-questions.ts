import { endOfTurn, type Timers } from '../../base/time.ts'
import type { Partition } from '../partition.ts'
import type { PartitionAnswer } from '../ports.ts'

const MAX_PER_REQUEST = 250

/** One partition of a Fetch request to another replica. */
export interface Question {
  readonly partition: Pick<Partition, 'key' | 'topicId' | 'index'>
  readonly fetchOffset: number
  readonly partitionMaxBytes: number
  readonly currentLeaderEpoch?: number
  readonly lastFetchedEpoch?: number
  readonly digestEnd?: number
}

/** Sends one request. Returns the answers by partition key, and none if the request fails. */
type Send = (brokerId: number, questions: readonly Question[]) => Promise<ReadonlyMap<string, PartitionAnswer>>

interface Waiting {
  readonly question: Question
  resolve(answer: PartitionAnswer | undefined): void
}

/** Gathers the questions for each broker, and sends many of them in one request. */
export class PeerQuestions {
  readonly #timers: Timers
  readonly #send: Send
  readonly #waiting = new Map<number, Set<Waiting>>()

  constructor(timers: Timers, send: Send) {
    this.#timers = timers
    this.#send = send
  }

  /** Returns undefined if the broker does not answer. */
  ask(brokerId: number, question: Question): Promise<PartitionAnswer | undefined> {
    if (!this.#waiting.has(brokerId)) void this.#sendAll(brokerId)
    return new Promise((resolve) => this.#waiting.get(brokerId)!.add({ question, resolve }))
  }

  async #sendAll(brokerId: number): Promise<void> {
    const waiting = new Set<Waiting>()
    this.#waiting.set(brokerId, waiting)
    await endOfTurn(this.#timers)
    for (let limit = MAX_PER_REQUEST; waiting.size > 0; ) {
      const sent = firstOf(waiting, limit)
      const answers = await this.#send(
        brokerId,
        sent.map(({ question }) => question),
      )
      const answered = sent.filter(({ question }) => answers.has(question.partition.key))
      const ended = answered.length > 0 ? answered : sent
      for (const each of ended) {
        waiting.delete(each)
        each.resolve(answers.get(each.question.partition.key))
      }
      // A broker with a slow disk returns only some digests, and an earlier release only the first.
      limit = Math.min(2 * (ended.length < sent.length ? ended.length : limit), MAX_PER_REQUEST)
    }
    this.#waiting.delete(brokerId)
  }
}

/** A request may name each partition only once. */
function firstOf(waiting: ReadonlySet<Waiting>, limit: number): Waiting[] {
  const byKey = new Map<string, Waiting>()
  for (const each of waiting) {
    const { key } = each.question.partition
    if (!byKey.has(key)) byKey.set(key, each)
    if (byKey.size === limit) break
  }
  return [...byKey.values()]
}
