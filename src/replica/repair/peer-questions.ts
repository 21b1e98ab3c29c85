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

/** By partition key. There are none if the broker cannot be reached. Undefined if it can, but the request fails. */
export type Answers = ReadonlyMap<string, PartitionAnswer> | undefined

/** Sends one request. */
type Send = (brokerId: number, questions: readonly Question[]) => Promise<Answers>

interface Waiting {
  readonly question: Question
  resolve(answer: PartitionAnswer | undefined): void
}

/** Gathers the questions for each broker, and sends many of them in one request. */
export class PeerQuestions {
  readonly #timers: Timers
  readonly #send: Send
  readonly #waiting = new Map<number, Set<Waiting>>()
  /** The size of the next request to each broker. It outlasts the queue, since failed questions return after a pause. */
  readonly #limits = new Map<number, number>()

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
    while (waiting.size > 0) {
      const limit = this.#limits.get(brokerId) ?? MAX_PER_REQUEST
      const sent = firstOf(waiting, limit)
      const answers = await this.#send(
        brokerId,
        sent.map(({ question }) => question),
      )
      const answered = sent.filter(({ question }) => answers?.has(question.partition.key))
      const ended = answered.length > 0 ? answered : sent
      for (const each of ended) {
        waiting.delete(each)
        each.resolve(answers?.get(each.question.partition.key))
      }
      // A broker with a slow disk returns only some digests, and an earlier release only the first.
      const doubled = Math.min(2 * (ended.length < sent.length ? ended.length : limit), MAX_PER_REQUEST)
      // The same request could time out for ever, because of its size or of one partition.
      this.#limits.set(brokerId, answers === undefined ? Math.ceil(sent.length / 2) : doubled)
    }
    this.#waiting.delete(brokerId)
  }
}

/** A request may name each partition only once. */
function firstOf(waiting: ReadonlySet<Waiting>, limit: number): Waiting[] {
  const byKey = new Map<string, Waiting>()
  for (const each of waiting) {
    byKey.getOrInsert(each.question.partition.key, each)
    if (byKey.size === limit) break
  }
  return [...byKey.values()]
}
