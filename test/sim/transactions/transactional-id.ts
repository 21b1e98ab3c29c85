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
  /** The simulated producer must call this after its first successful InitProducerId request. */
  readonly onInit: () => void
  /**
   * Whether this producer may have been fenced by another process with the same transactional id. That can even be an
   * older process, whose InitProducerId arrived late.
   */
  readonly isReplaced: () => boolean
  /** Returns true once the simulated producer should stop starting new transactions. */
  readonly isStopped: () => boolean
}

export interface TransactionalIdOptions {
  readonly newProcess: (generation: number) => ClientProcess
  readonly run: (context: ProcessContext) => Promise<void>
}

/**
 * Runs a series of client processes with the same transactional id. Some are killed mid-transaction before their
 * successor starts. Others live on as zombies until they are fenced, like a process that wakes up from a long pause.
 */
export class TransactionalId {
  readonly #world: World
  readonly #options: TransactionalIdOptions
  #isStopped = false
  #generation = 0
  /**
   * The client processes still waiting for their first InitProducerId response. Processes are numbered from 0 in start
   * order.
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
   * Tells the simulated producers not to begin any more transactions. Also kills about a third of the producers, to
   * test transactions that are left open.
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
