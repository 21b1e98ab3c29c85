import { type ClientProcess, KilledError } from '../client-process.ts'
import type { World } from '../world.ts'
import { FencedError } from './transactional-client.ts'

/** The longest time, in ms, for which a process uses the transactional id before the next process replaces it. */
const MAX_LIFE_MS = 20_000

/** The values and callbacks that are passed to each client process that uses the transactional id. */
export interface ProcessContext {
  readonly process: ClientProcess
  /** The number of processes that were started with this transactional id before this process. */
  readonly generation: number
  /** The process must call this function when its first InitProducerId request has succeeded. */
  readonly onInit: () => void
  /**
   * Whether another producer process may have taken the transactional id. Even a process that started earlier can take
   * the id, if its InitProducerId request was delayed.
   */
  readonly isReplaced: () => boolean
  /** Whether the process should begin no further transaction. */
  readonly isStopped: () => boolean
}

export interface TransactionalIdOptions {
  readonly newProcess: (generation: number) => ClientProcess
  readonly run: (context: ProcessContext) => Promise<void>
}

/**
 * Runs a series of client processes that use the same transactional id. Some are killed in the middle of a transaction
 * before the next process starts. Others keep running until they are fenced, as after a long pause.
 */
export class TransactionalId {
  readonly #world: World
  readonly #options: TransactionalIdOptions
  #isStopped = false
  #generation = 0
  /**
   * The client processes that are still waiting for the response to their first InitProducerId request. Each process is
   * identified by a number, which counts up from 0 in the order in which the processes were started.
   */
  readonly #starting = new Set<number>()
  /** Processes that have not ended. */
  readonly #running = new Set<ClientProcess>()

  constructor(world: World, options: TransactionalIdOptions) {
    this.#world = world
    this.#options = options
  }

  get isDone(): boolean {
    return this.#isStopped && this.#running.size === 0
  }

  /**
   * Stops the client processes from beginning new transactions. Some processes are killed at once, so that their
   * transaction stays open.
   */
  stop(): void {
    this.#isStopped = true
    for (const process of this.#running) if (this.#world.random.below(3) === 0) process.kill()
  }

  async run(): Promise<void> {
    const { random } = this.#world
    while (!this.#isStopped) {
      const process = this.#start()
      await this.#world.sleep(random.below(MAX_LIFE_MS))
      if (this.#isStopped) return
      if (random.below(3) > 0) process.kill()
      // The next process starts after a random pause. If the pause is long, a transaction that the previous process has
      // left open times out before the next process starts.
      await this.#world.sleep(random.below([10, 1000, 30_000][random.below(3)]!))
    }
  }

  #start(): ClientProcess {
    const generation = this.#generation++
    const process = this.#options.newProcess(generation)
    this.#starting.add(generation)
    let isSole = false
    const context = {
      process,
      generation,
      onInit: () => {
        this.#starting.delete(generation)
        isSole = this.#starting.size === 0
      },
      isReplaced: () => !isSole || this.#generation > generation + 1,
      isStopped: () => this.#isStopped,
    }
    this.#running.add(process)
    this.#options.run(context).then(
      () => this.#running.delete(process),
      (error) => {
        this.#running.delete(process)
        if (!(error instanceof KilledError || error instanceof FencedError)) this.#world.fail(error)
      },
    )
    return process
  }
}
