import { AssertionFailure } from '../base/assert.ts'
import type { Reply } from '../base/request.ts'
import type { Timers } from '../base/time.ts'
import type { ReceivedRequest } from './received-request.ts'

/** A raw SASL token to send, which is framed without a Kafka protocol header. */
export interface Token {
  readonly frame: Buffer
  isReusable?: false
  release(): void
}

/** The state of one request that has started and whose response has not been sent yet. */
export interface Slot {
  readonly frameBytes: number
  readonly pipelined: boolean
  readonly request: ReceivedRequest | Token
  reply: Reply | Failure | undefined
  onNextWaits?: ((apiKey: number) => void) | undefined
}

/** The outcome of a request whose handler failed unexpectedly. It makes the connection close. */
export interface Failure {
  readonly kind: 'close'
  readonly reason: string
  readonly error?: unknown
}

/** The requests of one connection that have started. Their replies leave in the order of the requests. */
export class InFlight {
  bytes = 0
  readonly #slots: Slot[] = []
  readonly #timers: Timers
  readonly #onReply: () => void

  constructor(timers: Timers, onReply: () => void) {
    this.#timers = timers
    this.#onReply = onReply
  }

  get length(): number {
    return this.#slots.length
  }

  get last(): Slot | undefined {
    return this.#slots.at(-1)
  }

  /** Removes the oldest request if it has its reply, and returns that. */
  takeReply(): Reply | Failure | undefined {
    if (this.#slots[0]?.reply === undefined) return undefined
    const { reply, frameBytes } = this.#slots.shift()!
    this.bytes -= frameBytes
    return reply
  }

  run(slot: Slot, answered: () => Reply | Promise<Reply>): void {
    this.#slots.push(slot)
    this.bytes += slot.frameBytes
    let reply: Reply | Failure | Promise<Reply>
    try {
      reply = answered()
    } catch (error) {
      reply = this.#failure(error)
    }
    if ('kind' in reply) {
      this.#answer(slot, reply)
    } else {
      reply.then(
        (value) => this.#answer(slot, value),
        (error) => this.#answer(slot, this.#failure(error)),
      )
    }
  }

  #answer(slot: Slot, reply: Reply | Failure): void {
    // The buffer is not reused after a failure, because other code may still be using it.
    if (reply.kind === 'close') slot.request.isReusable = false
    slot.request.release()
    slot.reply = reply
    this.#onReply()
  }

  /**
   * Handles an exception from `dispatch`. Such an exception is always a bug, since `dispatch` handles invalid requests
   * without throwing.
   */
  #failure(error: unknown): Failure {
    // A failed assertion must stop the process, so rethrow the error in a separate task, where it will not be caught.
    if (error instanceof AssertionFailure) {
      this.#timers.soon(() => {
        throw error
      })
    }
    return { kind: 'close', reason: 'a request failed', error }
  }
}
