import { ExpectedError } from '../../../protocol/expected-error.ts'
import { withoutPrivateKeys } from '../../base/private-keys.ts'
import { kafkaTool } from './kafka-tools/names.ts'
import { createProgram } from './program.ts'

/**
 * Runs the command in `args`. If the command fails, this function prints the error to standard error and resolves to
 * false.
 */
export async function runProgram(args: readonly string[]): Promise<boolean> {
  try {
    const runTool = kafkaTool(args[0])
    if (runTool) return await runTool(args.slice(1))
    // If the command is `start`, which is the default, skip loading the other commands. The broker is then ready sooner
    // and uses less memory.
    const onlyStarts = (args[0] ?? 'start') === 'start' && !args.includes('--help') && !args.includes('-h')
    const tools = onlyStarts ? undefined : await import('./tools.ts')
    await createProgram(args, tools?.addTools).parseAsync()
    return true
  } catch (thrown) {
    const error = thrown as Error
    const text = error instanceof ExpectedError ? error.message : (error.stack ?? error.message)
    process.stderr.write(`odradek: ${withoutPrivateKeys(text)}\n`)
    return false
  }
}
