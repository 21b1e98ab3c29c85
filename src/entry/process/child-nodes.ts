import { type ChildProcess, fork } from 'node:child_process'
import type { Logger } from '../../base/logger.ts'
import type { StartOptions } from '../../node/config/options.ts'
import type { NodeAddresses } from './ready-line.ts'

/** During a shutdown, how often the parent process logs the child processes that are still running. */
const REPORT_WAIT_MS = 10_000

/** The message that tells a child process which node to start. */
export interface ChildOrder {
  readonly options: StartOptions
  readonly clusterId: string
  /** If true, clients wait until the parent sends a second message, which the child confirms. */
  readonly holdsClients: boolean
}

/** The first message from a child process, sent when its node is ready. */
export interface ChildReport {
  readonly addresses: NodeAddresses
  readonly pid: number
}

/**
 * Starts and stops the child processes of `start --processes`. The parent stops a child by closing the child's IPC
 * channel. Unlike sending a signal, closing the channel works on Windows, and happens automatically if the parent is
 * killed.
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

  /**
   * Starts a node in a child process, and resolves when the node is ready. If the child process exits before then, the
   * promise stays pending, and `onExit` reports the exit.
   */
  start(order: ChildOrder): Promise<ChildReport> {
    return new Promise((resolve) => {
      if (this.#isStopping) return
      const child = fork(process.argv[1]!, ['start', '--child'])
      this.#children.set(child, this.#watch(child, order.options.nodeId!))
      child.once('message', (report) => resolve(report as ChildReport))
      child.send(order)
    })
  }

  /** Resolves when the children that were started with `holdsClients` serve clients, or have exited. */
  async releaseClients(): Promise<void> {
    const released = (child: ChildProcess) => new Promise((resolve) => child.once('message', resolve).send('release'))
    const running = [...this.#children].filter(([child]) => child.connected)
    await Promise.all(running.map(([child, exited]) => Promise.race([released(child), exited])))
  }

  async #watch(child: ChildProcess, nodeId: number): Promise<void> {
    const failure = await new Promise<string | undefined>((resolve) => {
      child.on('error', ({ message }) => resolve(message))
      // A child process that is killed by SIGINT does not count as failed. Ctrl+C in the terminal reaches the children
      // too, and kills any child that has not installed its signal handler yet.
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

  /** Resolves when all children have exited. Children that still run when this process exits are killed. */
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
