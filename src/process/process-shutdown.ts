import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { onNpmExit } from './npm-parent.ts'

/**
 * Stop signals that arrive within this time count as a single signal. One Ctrl+C can arrive twice, from the terminal
 * and from npm, and closing a terminal also sends two signals.
 */
const REPEATED_SIGNAL_MS = 500

/** The longest time that a shutdown waits for a node that is still starting to finish its start. */
const START_WITHIN_MS = 2000

/**
 * Shuts the process down cleanly when it gets a stop signal or its terminal closes. If the process was launched by npm
 * or with `--owned`, the exit of the parent program also triggers a shutdown.
 */
export class ProcessShutdown {
  /**
   * A hook that a clean stop runs first, before the function that was given to `stopWith`. Its duration does not count
   * towards the stop's time limit.
   */
  beforeStop: () => Promise<void> = async () => {}
  #stop: () => void = () => process.exit(0)
  #stoppingSinceMs: number | undefined

  /**
   * Installs the signal handlers. Create this object before anything that needs to be cleaned up.
   *
   * @param owned true if a parent program runs this process with `--owned`. The process then also stops when its
   *   standard input closes, so that it does not outlive the parent.
   */
  constructor({ owned = false }: { readonly owned?: boolean } = {}) {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => this.#onSignal())
    if (!isUnderNohup()) process.on('SIGHUP', () => this.#onSignal())
    // Under nohup, SIGHUP must be ignored. That takes an empty handler, because Node.js resets the signal to its
    // default action at startup.
    else process.on('SIGHUP', () => {})
    onNpmExit(() => this.begin())
    if (owned) onInputEnd(() => this.begin())
  }

  /** Begins the clean stop, unless it has begun already. */
  begin(): void {
    if (this.#stoppingSinceMs === undefined) this.#onSignal()
  }

  /**
   * Registers the function `stop`, which is called during a clean shutdown, before the process exits.
   *
   * @param withinMs the time limit for `stop`. If it is exceeded, the process exits with code 1.
   * @param flushedLogs returns how many logs `stop` has flushed so far. The time limit is extended while this number
   *   grows.
   */
  stopWith(
    starting: Promise<unknown>,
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

/**
 * Calls `callback` when standard input ends. This detects the exit of the parent program, because the operating system
 * closes the parent's end of the pipe even if the parent is killed.
 */
function onInputEnd(callback: () => void): void {
  const input = process.stdin.once('end', callback).on('error', callback).resume()
  // Standard input must not keep the process alive after a failed start. A stream that is redirected from a file has no
  // `unref` method. Such a stream needs none, because it ends at the end of the file.
  if ('unref' in input) input.unref()
}

/**
 * During a shutdown, the process exits if the flushing of partition logs makes no progress for this long. The limit is
 * high because flushing one log may write a gigabyte to a busy disk.
 */
const NO_LOG_FLUSHED_MS = 300_000

function exitUnlessProgress(withinMs: number, flushedLogs: () => number | undefined, before?: number): void {
  setTimeout(() => {
    const now = flushedLogs()
    if (now === before) process.exit(1)
    exitUnlessProgress(NO_LOG_FLUSHED_MS, flushedLogs, now)
  }, withinMs).unref()
}

async function stopInOrder(starting: Promise<unknown>, stop: () => Promise<void>): Promise<void> {
  try {
    // The wait for the node's start has a time limit, because the start never finishes if no controller can be reached.
    await Promise.race([starting, new Promise((resolve) => setTimeout(resolve, START_WITHIN_MS))])
  } catch {
    // The start has failed. Nothing is done here, because the code that began the start reports the error and ends the
    // process.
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

/**
 * Returns whether the process runs under nohup. This is assumed if the environment variable `_` names nohup, since a
 * shell sets that variable to the program it has started. It is also assumed if standard input is write-only, which is
 * how nohup leaves it.
 */
function isUnderNohup(): boolean {
  if (basename(process.env._ ?? '') === 'nohup') return true
  try {
    const [, flags = '0'] = /^flags:\s*(\d+)/m.exec(readFileSync('/proc/self/fdinfo/0', 'utf8')) ?? []
    return (Number.parseInt(flags, 8) & 3) === 1
  } catch {
    return false
  }
}
