import { type ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { ClientTransactionVersion, TransactionRequests } from '../../../src/coordinator/transaction/ports.ts'
import { type Producer, partitionsOf } from './harness.ts'

type Awaitable<F> = F extends (...parameters: infer P) => infer R ? (...parameters: P) => R | Promise<R> : never

/**
 * The transaction coordinator that receives a test script's requests: either Odradek's coordinator or that of a running
 * Apache Kafka broker.
 */
export interface TranscriptTarget {
  readonly requests: {
    [Name in keyof Omit<TransactionRequests, 'partitionFor' | 'leadership' | 'list'>]: Awaitable<
      TransactionRequests[Name]
    >
  }
  /** Bumps the epoch of an idle producer to 32766, which is the highest epoch that a client can get. */
  exhaust(transactionalId: string, producer: Producer): Promise<void>
  wait(ms: number): Promise<void>
}

const FIRST_PRODUCER: Producer = { producerId: -1, producerEpoch: -1 }

/**
 * Plays a transcript, which is a script of requests for one transactional id. A line that begins with `> ` is a
 * command, and the line after it is the response.
 *
 * Most commands begin with the name of a producer, which is `a` in these examples:
 * - `a init` sends InitProducerId.
 * - `a init timeout=500` also sets the transaction timeout, in milliseconds.
 * - `a init again` sends InitProducerId with the producer's current id and epoch.
 * - `a add orders-0 orders-1` adds partitions to the transaction.
 * - `a verify orders-0` checks that a partition is part of the transaction.
 * - `a commit` and `a abort` send EndTxn.
 * - `a is b` gives producer `a` the id and epoch of producer `b`.
 * - `a exhausts` raises the producer's epoch to the highest value that a client can get.
 * - `wait 700` waits 700 ms.
 * - `describe` prints the state of the transaction.
 *
 * The word `v3` or `v4` in an `add`, `verify`, `commit` or `abort` command imitates an older client, which does not use
 * transaction version 2 (KIP-890).
 */
export class TranscriptPlayer {
  readonly #target: TranscriptTarget
  readonly #transactionalId: string
  readonly #producers = new Map<string, Producer>()
  /** The producer ids seen so far. The transcript prints them as 1, 2, 3 and so on instead of their real values. */
  readonly #producerIds: number[] = []

  constructor(target: TranscriptTarget, transactionalId: string) {
    this.#target = target
    this.#transactionalId = transactionalId
  }

  async play(commands: readonly string[]): Promise<string> {
    const lines: string[] = []
    for (const command of commands) {
      lines.push(`> ${command}`)
      const response = await this.#run(command.split(' '))
      if (response !== undefined) lines.push(`< ${response}`)
      await this.#settle()
    }
    return `${lines.join('\n')}\n`
  }

  async #run([first = '', what = '', ...words]: string[]): Promise<string | undefined> {
    if (first === 'wait') {
      await this.#target.wait(Number(what))
      return undefined
    }
    if (first === 'describe') return this.#describe()
    const producer = this.#producers.get(first) ?? FIRST_PRODUCER
    const { requests } = this.#target
    const identity = { transactionalId: this.#transactionalId, ...producer }
    const clientVersion: ClientTransactionVersion = words.some((word) => word === 'v3' || word === 'v4') ? 0 : 2
    const partitions = partitionsOf(...words.filter((word) => word.includes('-')))
    switch (what) {
      case 'init': {
        const timeoutMs = Number(words.find((word) => word.startsWith('timeout='))?.slice(8) ?? 60_000)
        const given = words.includes('again') ? producer : FIRST_PRODUCER
        return this.#keep(first, await requests.initProducerId({ ...identity, ...given, timeoutMs }))
      }
      case 'add':
        return errorName(await requests.addPartitions({ ...identity, clientVersion, partitions }))
      case 'verify':
        return (await requests.verifyPartitions({ ...identity, clientVersion, partitions })).map(errorName).join(' ')
      case 'commit':
      case 'abort': {
        const isCommit = what === 'commit'
        return this.#keep(first, await requests.endTransaction({ ...identity, clientVersion, isCommit }))
      }
      case 'is':
        this.#producers.set(first, this.#producers.get(words[0]!)!)
        return undefined
      case 'exhausts':
        await this.#target.exhaust(this.#transactionalId, producer)
        this.#producers.set(first, { ...producer, producerEpoch: 32766 })
        return undefined
      default:
        throw new Error(`unknown command: ${what}`)
    }
  }

  async #describe(): Promise<string> {
    const found = await this.#target.requests.describe(this.#transactionalId)
    if (typeof found === 'number') return errorName(found)
    const partitions = found.partitions.map(({ topic, partition }) => `${topic}-${partition}`).sort()
    return [found.state, this.#nameOf(found), ...partitions].join(' ')
  }

  /**
   * Formats a response as a transcript line. If the response assigns a producer id and epoch, also remembers them under
   * `name`.
   */
  #keep(name: string, { errorCode, ...producer }: { errorCode: ErrorCode } & Producer): string {
    if (producer.producerId === -1) return errorName(errorCode)
    this.#producers.set(name, producer)
    return `${errorName(errorCode)} ${this.#nameOf(producer)}`
  }

  #nameOf({ producerId, producerEpoch }: Producer): string {
    if (!this.#producerIds.includes(producerId)) this.#producerIds.push(producerId)
    return `${this.#producerIds.indexOf(producerId) + 1}:${producerEpoch}`
  }

  /** Waits until the coordinator has finished writing the transaction's markers. */
  async #settle(): Promise<void> {
    for (;;) {
      const found = await this.#target.requests.describe(this.#transactionalId)
      if (typeof found === 'number' || !found.state.startsWith('Prepare')) return
      await this.#target.wait(1)
    }
  }
}
