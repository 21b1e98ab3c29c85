import { reportingErrors } from './common/run-main.ts'
import { kafkaTool } from './kafka-tools/names.ts'
import { createProgram } from './program.ts'
import { startCommand } from './start.ts'

/**
 * Runs the command in `args`. If the command fails, this function prints the error to standard error and resolves to
 * false.
 */
export const runProgram = (args: readonly string[]): Promise<boolean> =>
  reportingErrors(async () => {
    const runTool = kafkaTool(args[0])
    if (runTool) return runTool(args.slice(1))
    // If the command is `start`, which is the default, skip loading the other commands. The broker is then ready sooner
    // and uses less memory.
    const onlyStarts = (args[0] ?? 'start') === 'start' && !args.includes('--help') && !args.includes('-h')
    const all = onlyStarts ? undefined : await (await import('./tools.ts')).allCommands(args)
    await createProgram(args, all ?? ((program) => void program.command(startCommand))).parseAsync()
    return true
  })
