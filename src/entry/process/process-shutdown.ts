import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { onNpmExit } from './npm-parent.ts'

/**
 * Stop signals that arrive within this time count as a single signal. One Ctrl+C can arrive twice, from the terminal
 * and from npm, and closing a terminal also sends two signals.
 */
const REPEATED_SIGNAL_MS = 500

/** If a shutdown is requested during startup, wait up to this long for the startup to finish. */
const START_WITHIN_MS = 2000

/**
 * Shuts the process down cleanly when it gets a stop signal or its terminal closes. If the process was launched by npm
 * or with `--owned`, the exit of the parent program also triggers a shutdown.
 */
export class ProcessShutdown {
  /** A hook that runs at the very beginning of a clean shutdown, before the shutdown's time limit starts. */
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
    // nohup starts the process with SIGHUP ignored, but Node.js undoes that at startup. Install an empty handler, so
    // that the signal is ignored as nohup intended.
    else process.on('SIGHUP', () => {})
    onNpmExit(() => this.begin())
    if (owned) onInputEnd(() => this.begin())
  }

  get hasBegun(): boolean {
    return this.#stoppingSinceMs !== undefined
  }

  /** Begins the clean stop, unless it has begun already. */
  begin(): void {
    if (!this.hasBegun) this.#onSignal()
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
  // Unref stdin, so that the process can exit after a failed start. If stdin is a file, it has no `unref` and needs
  // none, because reading soon reaches the end.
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
    // Wait only a limited time for the node to start, because startup never finishes if no controller can be reached.
    await Promise.race([starting, new Promise((resolve) => setTimeout(resolve, START_WITHIN_MS))])
  } catch {
    // The node failed to start. There is nothing to do here, because the startup code reports the error and ends the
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
 * Guesses whether the process runs under nohup, from either of two signs:
 * - `$_`, which shells set to the program that they launch, names nohup.
 * - Standard input is write-only, which is how nohup leaves it.
 */
export function isUnderNohup(): boolean {
  if (basename(process.env._ ?? '') === 'nohup') return true
  try {
    const [, flags = '0'] = /^flags:\s*(\d+)/m.exec(readFileSync('/proc/self/fdinfo/0', 'utf8')) ?? []
    return (Number.parseInt(flags, 8) & 3) === 1
  } catch {
    return false
  }
}
