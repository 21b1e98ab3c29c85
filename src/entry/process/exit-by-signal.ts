import { existsSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'

/**
 * Ends this process by a signal, after its exit handlers. A shell leaves a loop or a script at Ctrl+C only if the
 * program has died by SIGINT. Where the signal has no effect, as for pid 1, the exit code is the one that a shell shows.
 */
export function exitBySignal(signal: NodeJS.Signals): never {
  const raise = () => {
    // A core dump of this process must not replace that of the user's command.
    if (existsSync(tmpdir())) process.chdir(tmpdir())
    // Removing the last listener restores the default action, also for SIGPIPE and SIGUSR1, which Node takes over.
    if (signal !== 'SIGKILL') process.on(signal, () => {}).removeAllListeners(signal)
    process.kill(process.pid, signal)
  }
  if (process.platform !== 'win32') process.on('exit', raise)
  process.exit(128 + constants.signals[signal])
}
