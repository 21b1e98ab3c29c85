// The entry of a bundle without the broker, for the commands that scripts call again and again (ADR 1).
import { CLIENT_COMMANDS } from './client-commands.ts'
import { reportingErrors, runMain } from './common/run-main.ts'
import { createProgram } from './program.ts'

/** Help and completion need all commands. */
const NEEDS_ALL = /^(help$|-[a-zA-Z]*h|--help|--get-yargs-completions)/

/** Returns false if the command line is one for the whole program. */
export function maybeRun(args: readonly string[]): boolean {
  const load = CLIENT_COMMANDS.get(args[0])
  if (load === undefined || args.some((word) => NEEDS_ALL.test(word))) return false
  const run = async (): Promise<boolean> => {
    const command = await load()
    await createProgram(args, (program) => void program.command(command)).parseAsync()
    return true
  }
  runMain(() => reportingErrors(run))
  return true
}
