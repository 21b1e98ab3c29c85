import { type ChildProcess, fork } from 'node:child_process'
import type { StartOptions } from '../config/options.ts'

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
  readonly #onExit: (nodeId: number, failure: string | undefined) => void
  #isStopping = false

  constructor(onExit: (nodeId: number, failure: string | undefined) => void) {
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
      child.once('exit', (code, signal) => resolve(code === 0 ? undefined : (signal ?? `exit code ${code}`)))
    })
    this.#onExit(nodeId, failure)
  }

  /** Resolves when all have ended. Each limits the time of its own stop. */
  async stop(): Promise<void> {
    this.#isStopping = true
    for (const child of this.#children.keys()) if (child.connected) child.disconnect()
    await Promise.all(this.#children.values())
  }
}
