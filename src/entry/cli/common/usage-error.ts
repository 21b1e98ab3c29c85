import { nearestName } from '../../../base/nearest-name.ts'
import { CommandError } from './command-error.ts'

/** Maps command names that users know from other programs, such as `ls`, to the equivalent `odradek` commands. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  ls: ['list'],
  show: ['describe', 'list'],
  get: ['describe', 'list'],
  info: ['describe', 'status'],
  rm: ['delete', 'remove'],
  remove: ['delete'],
  delete: ['remove'],
  add: ['create'],
  new: ['create'],
  empty: ['truncate'],
  purge: ['truncate'],
  reset: ['reset-offsets'],
}

/** The innermost command that yargs recognized before it failed. */
export interface CurrentCommand {
  /** The usage line, such as `odradek topics create [topics..]`. */
  readonly usage: string
  /** The command's subcommands, such as `create [topics..]`, with their descriptions. */
  readonly commands: readonly (readonly [command: string, description: string])[]
  readonly options: readonly string[]
  /** The positional arguments, which are neither options nor the values of options. */
  readonly words: readonly string[]
}

/** Rewrites a yargs error message, and appends the command's usage text. */
export function usageError(message: string, at: CurrentCommand): CommandError {
  const path = commandPath(at.usage)
  const { text, isSolved = false } = problem(message, path, at)
  const lines = [text]
  if (at.commands.length === 0) lines.push(`Usage: ${at.usage}`)
  // Add the list of subcommands to the error message. Omit the list for the top-level command, which has so many
  // subcommands that the error would scroll off the screen. Also omit the list if the message already suggests a fix
  // (`isSolved`).
  else if (path.length > 1 && !isSolved) lines.push('Commands:', ...commandLines(path, at.commands))
  lines.push(`See ${path.join(' ')} --help.`)
  return new CommandError(lines.join('\n'))
}

interface Problem {
  readonly text: string
  /**
   * True if the message already suggests a fix, such as "Did you mean ...?". The list of available commands is then not
   * printed.
   */
  readonly isSolved?: boolean
}

function problem(message: string, path: readonly string[], at: CurrentCommand): Problem {
  const missing = /^Not enough non-option arguments: got (\d+)/.exec(message)
  if (missing)
    return {
      text: `Missing: ${at.usage
        .split(' ')
        .slice(path.length + Number(missing[1]))
        .join(' ')}`,
    }
  const [, required] = /^Missing required arguments?: (.*)$/.exec(message) ?? []
  if (required !== undefined) return { text: `Missing: ${required.split(', ').map(dashed).join(', ')}` }
  const invalid = [...message.matchAll(/Argument: ([\w-]+), Given: (.*), Choices: (.*)/g)]
  if (invalid.length > 0)
    return {
      text: invalid
        .map(([, name, given, choices]) => `${name} ${given}: choose one of ${choices!.replaceAll('"', '')}.`)
        .join(' '),
    }
  const [, names] = /^Unknown arguments?: (.*)$/.exec(message) ?? []
  if (names === undefined) return { text: message }
  const unknown = names.split(', ')
  const [word, ...rest] = at.words.slice(path.length - 1)
  if (word === undefined || !unknown.includes(word))
    return { text: unknownOptions(unknown, at.options), isSolved: true }
  if (at.options.includes('config') && FILE_OF_SETTINGS.test(word) && (path.length === 1 || at.commands.length === 0))
    return { text: `Unexpected: ${word}. For a file of settings, write --config ${word}.` }
  if (at.commands.length > 0) return unknownCommand(word, rest, path, at)
  const unexpected = [word, ...rest].filter((each) => unknown.includes(each))
  return { text: `Unexpected: ${unexpected.join(' ')}` }
}

const FILE_OF_SETTINGS = /\.(properties|env|conf|cfg)$/

export const mayBeFile = (word: string): boolean => FILE_OF_SETTINGS.test(word) || /[/\\]/.test(word)

function commandLines(path: readonly string[], commands: CurrentCommand['commands']): string[] {
  const usages = commands.map(([command]) => [...path, command].join(' '))
  const width = Math.max(...usages.map(({ length }) => length))
  return commands.map(([, description], index) => `  ${usages[index]!.padEnd(width)}  ${description}`)
}

function unknownCommand(word: string, rest: readonly string[], path: readonly string[], at: CurrentCommand): Problem {
  const known = at.commands.map(([command]) => command.split(' ')[0]!)
  const synonyms = Object.hasOwn(SYNONYMS, word) ? SYNONYMS[word]! : []
  const meant = synonyms.find((synonym) => known.includes(synonym)) ?? nearestName(known, word)
  const typed = [...path.slice(1), word].join(' ')
  if (meant === undefined) return { text: `Unknown command: ${typed}.` }
  return { text: `Unknown command: ${typed}. Did you mean "${[...path, meant, ...rest].join(' ')}"?`, isSolved: true }
}

/**
 * Builds the error message for unknown options. yargs reports `--dry-run` as both `dry-run` and `dryRun`, so the second
 * form is dropped.
 */
function unknownOptions(names: readonly string[], known: readonly string[]): string {
  const typed = names.filter((name) => !names.some((other) => other !== name && camelCase(other) === name))
  // kcat takes the topic with -t.
  const meant = typed
    .map((name) => nearestName(known, name === 't' ? 'topic' : name))
    .filter((name) => name !== undefined)
  const hint = meant.length === 0 ? '' : ` Did you mean ${meant.map(dashed).join(', ')}?`
  return `Unknown option${typed.length > 1 ? 's' : ''}: ${typed.map(dashed).join(', ')}.${hint}`
}

/**
 * Returns the words of a usage line that name the command. For `odradek topics create [topics..]`, these are `odradek
 * topics create`.
 */
function commandPath(usage: string): string[] {
  const words = usage.split(' ')
  const end = words.findIndex((word) => /^[<[]/.test(word))
  return end < 0 ? words : words.slice(0, end)
}

const dashed = (option: string): string => (option.length === 1 ? `-${option}` : `--${option}`)

const camelCase = (option: string): string => option.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())
