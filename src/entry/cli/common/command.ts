import type { Argv, CommandModule, InferredOptionTypes, Options } from 'yargs'
import { jsonOption } from './json.ts'
import type { Bootstrap, bootstrapServer } from './options.ts'

type CamelCase<Name> = Name extends `${infer Head}-${infer Tail}` ? `${Head}${Capitalize<CamelCase<Tail>>}` : Name

/**
 * The arguments that yargs infers from the options, without its index signature, so that reading an undeclared option
 * is a type error. `readBootstrap` replaces the value of --bootstrap-server, and `default: []` adds no type of its own.
 */
type Parsed<Declared> = {
  [Name in keyof Declared as CamelCase<Name>]: Name extends 'bootstrap-server'
    ? Bootstrap
    : Exclude<Declared[Name], readonly never[]>
}

/** The arguments of a command, from the function or the table that declares its options. */
export type ArgumentsOf<Source> = Source extends (yargs: never) => Argv<infer Declared>
  ? Parsed<Declared>
  : Source extends Record<string, Options>
    ? Parsed<InferredOptionTypes<Source>>
    : never

/** The parser of a subcommand whose group has the options of `bootstrapServer`. */
export type ClusterArgv = Argv<InferredOptionTypes<typeof bootstrapServer>>

/** A command that needs the options `Inherited` from its group. */
export interface Command<Inherited = object> extends CommandModule<Inherited, unknown> {
  readonly command: string | readonly string[]
  readonly builder: (yargs: Argv<Inherited>) => Argv<unknown>
}

/**
 * Defines a command. A positional gets its type from `demandOption: true` if `name` has it as `<topic>`, and from
 * `default: []` if as `[topics..]`.
 *
 * @param describe false hides the command from the help
 */
export const command = <Declared, Inherited = object>(
  name: string | readonly string[],
  describe: string | false,
  options: (yargs: Argv<Inherited>) => Argv<Declared>,
  run: (args: NoInfer<Parsed<Declared>>) => void | Promise<void>,
): Command<Inherited> => ({
  command: name,
  describe,
  builder: options,
  handler: (args) => run(args as Parsed<Declared>),
})

export const onlyJson = (yargs: ClusterArgv) => yargs.options(jsonOption)
export type JsonArguments = ArgumentsOf<typeof onlyJson>

/** Defines a command that only holds subcommands. Each of them also takes the `shared` options. */
export function commandGroup<Shared extends Record<string, Options>>(
  name: string,
  describe: string,
  shared: Shared,
  subcommands: Command<NoInfer<InferredOptionTypes<Shared>>>[],
): Command {
  const names = subcommands.map((one) => String(one.command).split(' ')[0])
  const missing = `Missing command: ${name} ${names.slice(0, -1).join(', ')} or ${names.at(-1)}.`
  return command(
    name,
    describe,
    (yargs) =>
      (yargs.options(shared) as Argv<InferredOptionTypes<Shared>>).command(subcommands).demandCommand(1, missing),
    () => {},
  )
}
