import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { onNpmExit } from './npm-parent.ts'

/** Signals within this time count as one: the terminal and npm both pass on Ctrl+C, and a closed terminal sends two. */
const REPEATED_SIGNAL_MS = 500

/** How long a stop waits for a start that is under way. */
const START_WITHIN_MS = 2000

/** Stops the process cleanly after a signal, when its terminal closes, or when the npm that runs it has ended. */
export class ProcessShutdown {
  /** Runs before the stop of `stopWith`, and outside of its time limit. */
  beforeStop: () => Promise<void> = async () => {}
  #stop: () => void = () => process.exit(0)
  #stoppingSinceMs: number | undefined

  /** Handles signals from now on. Must be created before anything that needs to be cleaned up. */
  constructor() {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => this.#onSignal())
    if (!isUnderNohup()) process.on('SIGHUP', () => this.#onSignal())
    // Under nohup the signal is to be ignored, but Node.js restores its default action.
    else process.on('SIGHUP', () => {})
    onNpmExit(() => this.begin())
  }

  /** Does what a signal does, unless the process is stopping already. */
  begin(): void {
    if (this.#stoppingSinceMs === undefined) this.#onSignal()
  }

  /**
   * Sets what a signal does from now on: it calls `stop` and then ends the process.
   * @param withinMs limit for `stop`, after which the process exits with code 1
   * @param flushedLogs number of logs that `stop` has flushed: the limit is extended while it grows
   */
  stopWith(
    starting: Promise<void>,
    stop: () => Promise<void>,
    withinMs: number,
    flushedLogs: () => number | undefined,
  ): void {
    this.#stop = async () => {
      await this.beforeStop()
      exitUnlessProgress(withinMs, flushedLogs)
      await stopInOrder(starting, stop)
    }
  }

  #onSignal(): void {
    const nowMs = performance.now()
    if (this.#stoppingSinceMs !== undefined) {
      if (nowMs - this.#stoppingSinceMs > REPEATED_SIGNAL_MS) process.exit(1)
      return
    }
    this.#stoppingSinceMs = nowMs
    this.#stop()
  }
}

/** Limit for the flush of one log, which may write a gigabyte to a busy disk. */
const NO_LOG_FLUSHED_MS = 300_000

function exitUnlessProgress(withinMs: number, flushedLogs: () => number | undefined, before?: number): void {
  setTimeout(() => {
    const now = flushedLogs()
    if (now === before) process.exit(1)
    exitUnlessProgress(NO_LOG_FLUSHED_MS, flushedLogs, now)
  }, withinMs).unref()
}

async function stopInOrder(starting: Promise<void>, stop: () => Promise<void>): Promise<void> {
  try {
    // The start may never end if no controller can be reached.
    await Promise.race([starting, new Promise((resolve) => setTimeout(resolve, START_WITHIN_MS))])
  } catch {
    // The caller of the start reports the error and ends the process.
    return
  }
  try {
    await stop()
    process.exit()
  } catch (error) {
    process.stderr.write(`odradek: ${(error as Error).message}\n`)
    process.exit(1)
  }
}

/** Recognizes nohup: shells put the program they start into `_`, and nohup makes standard input write-only. */
function isUnderNohup(): boolean {
  if (basename(process.env._ ?? '') === 'nohup') return true
  try {
    const [, flags = '0'] = /^flags:\s*(\d+)/m.exec(readFileSync('/proc/self/fdinfo/0', 'utf8')) ?? []
    return (Number.parseInt(flags, 8) & 3) === 1
  } catch {
    return false
  }
}
