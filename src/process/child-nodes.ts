import { type ChildProcess, fork } from 'node:child_process'
import type { Logger } from '../base/logger.ts'
import type { StartOptions } from '../node/config/options.ts'

const REPORT_WAIT_MS = 10_000

/** The only message to a child. It answers with its line of the banner when it is ready. */
export interface ChildOrder {
  readonly options: StartOptions
  readonly clusterId: string
}

/**
 * The further nodes of `start --processes`. Each stops when its channel to this process closes, which also happens if
 * this process is killed, and needs no signal, which Windows lacks.
 */
export class ChildNodes {
  readonly #children = new Map<ChildProcess, Promise<void>>()
  readonly #logger: Logger
  readonly #onExit: (hasFailed: boolean) => void
  #isStopping = false

  constructor(logger: Logger, onExit: (hasFailed: boolean) => void) {
    this.#logger = logger
    this.#onExit = onExit
  }

  /** Resolves with the node's line of the banner when it is ready; never if it ends before. */
  start(order: ChildOrder): Promise<string> {
    return new Promise((resolve) => {
      if (this.#isStopping) return
      const child = fork(process.argv[1]!, ['start', '--child'])
      this.#children.set(child, this.#watch(child, order.options.nodeId!))
      child.once('message', resolve)
      child.send(order)
    })
  }

  async #watch(child: ChildProcess, nodeId: number): Promise<void> {
    const failure = await new Promise<string | undefined>((resolve) => {
      child.on('error', ({ message }) => resolve(message))
      // Ctrl+C reaches the children too, perhaps before they handle it.
      child.once('exit', (code, signal) =>
        resolve(code === 0 || signal === 'SIGINT' ? undefined : (signal ?? `exit code ${code}`)),
      )
    })
    this.#children.delete(child)
    const consequence = 'the other nodes of this machine stop'
    if (failure !== undefined) this.#logger.error(`node ${nodeId} has ended (${failure}): ${consequence}`)
    else if (!this.#isStopping) this.#logger.info(`node ${nodeId} was stopped: ${consequence}`)
    this.#onExit(failure !== undefined)
  }

  /** Resolves when all have ended. Each limits its own stop; one that hangs is killed when this process exits. */
  async stop(): Promise<void> {
    this.#isStopping = true
    for (const child of this.#children.keys()) if (child.connected) child.disconnect()
    process.once('exit', () => {
      for (const child of this.#children.keys()) child.kill('SIGKILL')
    })
    const reports = setInterval(() => {
      const pids = [...this.#children.keys()].map(({ pid }) => pid).join(', ')
      this.#logger.info(`still stopping: waiting for pid ${pids}; another signal ends all processes at once`)
    }, REPORT_WAIT_MS)
    await Promise.all(this.#children.values())
    clearInterval(reports)
  }
}
