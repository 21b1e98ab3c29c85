import { constants } from 'node:os'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export interface StopSignal {
  /** The first signal received, if any. */
  readonly signal: NodeJS.Signals | undefined
  readonly received: Promise<undefined>
  /** Restores the default handling of signals, and raises the received signal again to end the process. */
  resend(): void
}

/**
 * Catches the first termination signal instead of exiting, so that a command has time to leave its consumer group. A
 * second signal ends the process.
 */
export function stopSignal(): StopSignal {
  let signal: NodeJS.Signals | undefined
  let resolve: (value: undefined) => void
  const received = new Promise<undefined>((settle) => {
    resolve = settle
  })
  const release = () => {
    for (const name of SIGNALS) process.off(name, receive)
  }
  const receive = (name: NodeJS.Signals) => {
    signal = name
    release()
    resolve(undefined)
  }
  for (const name of SIGNALS) process.on(name, receive)
  return {
    get signal() {
      return signal
    },
    received,
    resend() {
      release()
      if (signal === undefined) return
      // Set the exit code too, in case another module's listener catches the signal and the process ends normally.
      process.exitCode = 128 + constants.signals[signal]
      process.kill(process.pid, signal)
    },
  }
}
