import type { Logger } from '../../base/logger.ts'
import { NetworkError, type Socket } from '../../base/network.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Timer, Timers } from '../../base/time.ts'
import type { NetServer } from '../../net/server.ts'

export const PORT_CHECK_KEY = 'odradek.port.check.delay.ms'
/** Voters that start together have found each other by then. */
const LOOK_EVERY_MS = 2000
const CHECK_MS = 1000
/** After a client has closed the ports, they stay closed, and then open, for this many looks. */
const LOOKS_A_TURN = 2

export interface PortChecksOptions {
  readonly timers: Timers
  readonly logger: Logger
  /** How long the ports stay closed, since the others may only be late. If it is negative, no check passes. */
  readonly delayMs: number
  lacksVoters(): boolean
}

/**
 * Lets a check of a starting voter's client port pass while most voters are absent, since they may be started only
 * after that check (ADR 36). A client that sends a request closes the ports for a while, so that it tries its next
 * address.
 */
export class PortChecks {
  readonly #server: Pick<NetServer, 'closePorts' | 'reopenPorts' | 'divert'>
  readonly #options: PortChecksOptions
  readonly #scheduler: Scheduler
  readonly #delay: Timer | undefined
  #isDue = false
  #hasExplained = false
  #opening: Promise<void> | undefined
  #looksSinceClient = Number.POSITIVE_INFINITY

  constructor(server: NetServer, options: PortChecksOptions) {
    const { timers, delayMs } = options
    this.#server = server
    this.#options = options
    this.#scheduler = new Scheduler(timers)
    this.#scheduler.every(LOOK_EVERY_MS, () => {
      this.#looksSinceClient++
      this.#look()
    })
    if (delayMs < 0) return
    this.#delay = timers.after(delayMs, () => {
      this.#isDue = true
      this.#look()
    })
  }

  /** Gives new connections back to the server. */
  async end(): Promise<void> {
    this.#scheduler.stop()
    this.#delay?.cancel()
    this.#server.divert(undefined)
    await this.#opening
  }

  #look(): void {
    if (!this.#options.lacksVoters()) return
    if (!this.#hasExplained) this.#explain()
    if (this.#isDue && this.#looksSinceClient >= LOOKS_A_TURN) this.#opening ??= this.#open()
  }

  #explain(): void {
    const { logger, delayMs } = this.#options
    this.#hasExplained = true
    const ports =
      delayMs < 0
        ? 'the client ports stay closed until they start'
        : 'in case they start in order, checks of the client ports pass after a delay, although no client is served'
    logger.info(`most voters are absent; ${ports} (${PORT_CHECK_KEY}=${delayMs})`)
  }

  async #open(): Promise<void> {
    this.#server.divert((socket) => this.#take(socket))
    try {
      await this.#server.reopenPorts()
    } catch (error) {
      // The start opens the ports once more, and reports that.
      if (!(error instanceof NetworkError)) throw error
    }
    this.#opening = undefined
  }

  #take(socket: Socket): void {
    const limit = this.#options.timers.after(CHECK_MS, () => socket.destroy())
    socket.handle({
      onData: () => {
        this.#noteClient()
        socket.destroy()
      },
      onDrain: () => {},
      onClose: () => limit.cancel(),
    })
  }

  /** Clients that keep retrying must not hide the port from every check. */
  #noteClient(): void {
    if (this.#scheduler.isStopped || this.#looksSinceClient < 2 * LOOKS_A_TURN) return
    this.#looksSinceClient = 0
    this.#server.closePorts()
  }
}
