import { prepareWords } from '../../../src/entry/cli/arguments.ts'
import { createProgram } from '../../../src/entry/cli/program.ts'
import { addAllCommands } from '../../../src/entry/cli/tools.ts'

/**
 * This error is thrown on purpose once a command line has been parsed successfully. It keeps the command from running.
 */
class Accepted extends Error {
  readonly args: Readonly<Record<string, unknown>>
  constructor(args: Readonly<Record<string, unknown>>) {
    super('accepted')
    this.args = args
  }
}

/** Returns the arguments that yargs parses from a command line, without running the command. */
export async function parsed(line: readonly string[]): Promise<Readonly<Record<string, unknown>>> {
  try {
    await createProgram(line, addAllCommands)
      .middleware((args) => {
        throw new Accepted({ ...args })
      })
      .parseAsync()
  } catch (error) {
    if (error instanceof Accepted) return error.args
    throw error
  }
  throw new Error('no command was run')
}

/** Returns the output of `--help`, with each option on a single line. */
export const printed = (line: readonly string[], addCommands = addAllCommands): Promise<string> =>
  new Promise((resolve, reject) => {
    void createProgram(line, addCommands)
      .exitProcess(false)
      .wrap(null)
      .parse(prepareWords(line), (error: Error | undefined, _: unknown, output: string) =>
        error ? reject(error) : resolve(output),
      )
  })
