import { constants } from 'node:os'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** One Ctrl+C can arrive twice, from the terminal and from npx. */
const SAME_SIGNAL_MS = 300

export interface StopSignal {
  /** The first signal received, if any. */
  readonly signal: NodeJS.Signals | undefined
  readonly received: Promise<undefined>
  /** Restores the default handling of signals, and raises the received signal again to end the process. */
  resend(): void
}

/**
 * Catches the first termination signal instead of exiting, so that a command has time to finish its work. A second
 * signal ends the process, after a call of `onForced`.
 */
export function stopSignal(onForced?: () => void): StopSignal {
  let signal: NodeJS.Signals | undefined
  let firstMs = 0
  let resolve: (value: undefined) => void
  const received = new Promise<undefined>((settle) => {
    resolve = settle
  })
  const release = () => {
    for (const name of SIGNALS) process.off(name, receive)
  }
  const resend = () => {
    release()
    if (signal === undefined) return
    // Set the exit code too, in case another module's listener catches the signal and the process ends normally.
    process.exitCode = 128 + constants.signals[signal]
    process.kill(process.pid, signal)
  }
  const receive = (name: NodeJS.Signals) => {
    if (signal === undefined) {
      signal = name
      firstMs = performance.now()
      resolve(undefined)
    } else if (name !== signal || performance.now() - firstMs >= SAME_SIGNAL_MS) {
      onForced?.()
      resend()
    }
  }
  for (const name of SIGNALS) process.on(name, receive)
  return {
    get signal() {
      return signal
    },
    received,
    resend,
  }
}
