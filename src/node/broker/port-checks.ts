import { NetworkError, type Socket } from '../../base/network.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Timers } from '../../base/time.ts'
import type { NetServer } from '../../net/server.ts'

/** Voters that start together have found each other by then. */
const LOOK_EVERY_MS = 2000
const CHECK_MS = 1000
/** After a client has closed the ports, they stay closed, and then open, for this many looks. */
const LOOKS_A_TURN = 2

/**
 * Lets a check of a starting voter's client port pass while most voters are absent, since they may be started only
 * after that check (ADR 36). A client that sends a request closes the ports for a while, so that it tries its next
 * address.
 */
export class PortChecks {
  readonly #server: Pick<NetServer, 'closePorts' | 'reopenPorts' | 'divert'>
  readonly #timers: Timers
  readonly #scheduler: Scheduler
  #opening: Promise<void> | undefined
  #looksSinceClient = Number.POSITIVE_INFINITY

  constructor(server: NetServer, timers: Timers, awaitsVoters: () => boolean) {
    this.#server = server
    this.#timers = timers
    this.#scheduler = new Scheduler(timers)
    this.#scheduler.every(LOOK_EVERY_MS, () => {
      if (++this.#looksSinceClient >= LOOKS_A_TURN && awaitsVoters()) this.#opening ??= this.#open()
    })
  }

  /** Gives new connections back to the server. */
  async end(): Promise<void> {
    this.#scheduler.stop()
    this.#server.divert(undefined)
    await this.#opening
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
    const limit = this.#timers.after(CHECK_MS, () => socket.destroy())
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
