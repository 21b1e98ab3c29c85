import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { printable } from '../../../base/words.ts'
import { CommandLine, type Syntax, UsageError } from './command-line.ts'

/** The release of Apache Kafka whose command-line tools are imitated here. */
const KAFKA_VERSION = '4.4.0'

export interface Tool extends Syntax {
  readonly about: string
  /**
   * The help text of each subcommand, keyed by the subcommand's syntax. Only tools with subcommands, such as
   * `kafka-storage`, have this field.
   */
  readonly commands?: Readonly<Record<string, string>>
  /** Runs the tool. Resolves to true on success, or to false if it has failed and has already printed the reason. */
  run(line: CommandLine): Promise<boolean>
}

/** Keeps the tabs and line ends, with which the tools lay out their output. */
const escaped = (text: string): string => text.replace(/[^\t\n]+/g, printable)

export function print(...lines: readonly string[]): void {
  process.stdout.write(lines.map((line) => `${escaped(line)}\n`).join(''))
}

export function printError(line: string): void {
  process.stderr.write(`${escaped(line)}\n`)
}

/**
 * Runs a tool with the given arguments, and resolves to true if the tool succeeded. If the tool throws an
 * ExpectedError, this function prints the error's message without a stack trace, even where Apache Kafka's tool would
 * print one.
 */
export async function runTool(name: string, tool: Tool, args: readonly string[]): Promise<boolean> {
  const options = { ...tool.options, help: 'print this text', version: 'print the version of Apache Kafka' }
  const help = () => helpText(name, { ...tool, options })
  try {
    const line = new CommandLine(args, { ...tool, options })
    // Mimic Apache Kafka: in a tool that has no subcommands, --help is reported as a usage error.
    if (args.length === 0 || (line.has('help') && !tool.commands)) throw new UsageError(tool.about)
    if (line.has('help')) print(tool.about, help())
    else if (line.has('version')) print(KAFKA_VERSION)
    else return await tool.run(line)
    return true
  } catch (error) {
    if (!(error instanceof ExpectedError)) throw error
    printError(error.message)
    if (error instanceof UsageError) printError(help())
    return false
  }
}

/** Returns the first positional argument. Throws UsageError unless it names one of the tool's subcommands. */
export function commandOf({ words: [word] }: CommandLine, { commands = {} }: Tool): string {
  const names = Object.keys(commands).map((usage) => usage.split(' ')[0]!)
  if (word !== undefined && names.includes(word)) return word
  const problem = word === undefined ? 'A command is missing' : `Odradek does not support the command ${word}`
  throw new UsageError(`${problem}. Choose from: ${names.join(', ')}.`)
}

function helpText(name: string, { commands = {}, options }: Tool): string {
  const rows = [...Object.entries(commands), ...Object.entries(options).map(([usage, text]) => [`--${usage}`, text])]
  const width = Math.max(...rows.map(([usage]) => usage!.length))
  return [`Usage of ${name}:`, ...rows.map(([usage, text]) => `  ${usage!.padEnd(width)}  ${text}`)].join('\n')
}
