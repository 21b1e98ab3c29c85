import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { withoutPrivateKeys } from '../../../base/private-keys.ts'
import { surviveClosedTerminal } from './closed-terminal.ts'
import { reportOutputFailure } from './standard-output.ts'

/** Prints the error of a command to standard error, and then resolves to false. */
export async function reportingErrors(run: () => Promise<boolean>): Promise<boolean> {
  try {
    return await run()
  } catch (thrown) {
    const error = thrown as Error
    const text = error instanceof ExpectedError ? error.message : (error.stack ?? error.message)
    process.stderr.write(`odradek: ${withoutPrivateKeys(text)}\n`)
    return false
  }
}

/** Runs the one command of this process, and sets the exit code. */
export function runMain(run: () => Promise<boolean>): void {
  reportOutputFailure()
  surviveClosedTerminal()
  void run().then((succeeded) => {
    if (!succeeded) process.exitCode = 1
  })
}
