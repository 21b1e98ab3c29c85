import { ExpectedError } from '../../protocol/expected-error.ts'
import { createProgram } from './program.ts'

/** Runs the command in `args`. Resolves to false, with the error on standard error, if it failed. */
export async function runProgram(args: readonly string[]): Promise<boolean> {
  try {
    await createProgram(args).parseAsync()
    return true
  } catch (thrown) {
    const error = thrown as Error
    process.stderr.write(
      `odradek: ${error instanceof ExpectedError ? error.message : (error.stack ?? error.message)}\n`,
    )
    return false
  }
}
