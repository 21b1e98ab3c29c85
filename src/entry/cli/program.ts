import yargs, { type Argv } from 'yargs'
import { buildVersion } from '../../node/build-version.ts'
import { checkValues, prepareWords } from './arguments.ts'
import { readBootstrap } from './common/options.ts'
import { usageError } from './common/usage-error.ts'

const NAME = 'odradek'

/**
 * Builds the yargs parser with the commands and their options. Its `parseAsync` method runs the command in `args`, and
 * throws CommandError if the command line is invalid.
 */
export function createProgram(args: readonly string[], addCommands: (program: Argv) => void): Argv {
  const program = yargs(prepareWords(args)).scriptName(NAME).usage('$0 <command>')
  addCommands(program)
  program
    .alias('help', 'h')
    .version(buildVersion())
    .strict()
    .check(checkValues)
    .middleware(readBootstrap)
    .fail((message, error, usage) => {
      // An error named YError comes from the yargs parser, for example if an option lacks its value, and is reported as
      // a usage error. Any other error comes from the command, and is rethrown.
      if (error instanceof Error && error.name !== 'YError') throw error
      throw usageError(message, currentCommand(program, usage))
    })
  // By default, yargs formats the help text before every command, in case the command fails. Turn that off, because the
  // error handler above never prints the help.
  const usage = (program as unknown as ParsedProgram).getInternalMethods().getUsageInstance()
  usage.cacheHelpMessage = () => {}
  return program
}

/** The object that yargs passes to the `fail` handler. The typings of yargs lack these methods. */
interface Usage {
  getUsage(): [usage: string, description: string][]
  getCommands(): [command: string, description: string][]
}
export interface ParsedProgram {
  getInternalMethods(): {
    getUsageInstance(): { cacheHelpMessage(): void; help(): string }
    getContext(): { commands: string[] }
  }
  getOptions(): Record<'array' | 'boolean' | 'number' | 'string', string[]> & {
    key: Readonly<Record<string, unknown>>
    default: Record<string, unknown>
  }
  parsed: false | { argv: { _: (string | number)[] } }
}

function currentCommand(program: Argv, usage: unknown) {
  const { getUsage, getCommands } = usage as Usage
  const { parsed } = program as unknown as ParsedProgram
  const [line = '$0'] = getUsage()[0]?.[0].split('\n') ?? []
  return {
    usage: line.startsWith('$0 <command>') ? NAME : line.replace('$0', NAME),
    commands: getCommands(),
    options: Object.keys((program as unknown as ParsedProgram).getOptions().key),
    words: parsed === false ? [] : parsed.argv._.map(String),
  }
}
