import { prepareWords } from '../../../src/entry/cli/arguments.ts'
import { createProgram } from '../../../src/entry/cli/program.ts'
import { allCommands } from '../../../src/entry/cli/tools.ts'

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
    await createProgram(line, await allCommands(line))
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
export async function printed(line: readonly string[]): Promise<string> {
  const addCommands = await allCommands(line)
  return new Promise((resolve, reject) => {
    void createProgram(line, addCommands)
      .exitProcess(false)
      .wrap(null)
      .parse(prepareWords(line), (error: Error | undefined, _: unknown, output: string) =>
        error ? reject(error) : resolve(output),
      )
  })
}
