import { CommandError } from './common/command-error.ts'

// This file prepares the command line before yargs parses it, and checks the parsed values afterwards.

const NEGATIVE_DURATION = /^-[\d.]+[a-z]/i
/** As kcat takes it: `-K:`. */
const JOINED_SEPARATOR = /^-K(?:=$|[^=])/
const OPTION_WITHOUT_VALUE = /^--?[a-z][\w-]*$/i
/** The command-line options that accept fractional numbers. */
const FRACTIONS: ReadonlySet<string> = new Set(['probability'])

/**
 * Rewrites the command line for yargs. `help COMMAND` becomes `COMMAND --help`, `version` becomes `--version`, and a
 * negative duration such as `-2h` is protected from being parsed as flags. Arguments after `--` are left unchanged.
 */
export function prepareWords(words: readonly string[]): string[] {
  const prepared: string[] = []
  const isFlagAsCommand = words[0] === 'help' || words[0] === 'version'
  for (const word of isFlagAsCommand ? [...words.slice(1), `--${words[0]}`] : words) {
    if (JOINED_SEPARATOR.test(word) && !prepared.includes('--')) prepared.push(`-K=${word.slice(2)}`)
    else if (!NEGATIVE_DURATION.test(word) || prepared.includes('--')) prepared.push(word)
    else if (OPTION_WITHOUT_VALUE.test(prepared.at(-1) ?? '')) prepared.push(`${prepared.pop()}=${word}`)
    else prepared.push(` ${word}`)
  }
  return prepared
}

/**
 * The option declarations of the current command, which yargs passes as the second argument to a `.check()` callback.
 * The typings of yargs lack these fields.
 */
interface DeclaredOptions {
  readonly key: Readonly<Record<string, unknown>>
  readonly alias: Readonly<Record<string, readonly string[] | undefined>>
  readonly array: readonly string[]
  readonly boolean: readonly string[]
  readonly number: readonly string[]
}

/**
 * Catches mistakes that yargs lets through: a single-value option given twice, `--no-` before an option that is not a
 * boolean, and a malformed number.
 */
export function checkValues(args: Readonly<Record<string, unknown>>, declared: unknown): true {
  const { key, alias, array, boolean, number } = declared as DeclaredOptions
  const aliases = new Set(Object.values(alias).flat())
  for (const name of Object.keys(key)) {
    if (aliases.has(name) || boolean.includes(name)) continue
    // Refuse a numeric option that has no value, which happens when a shell variable is empty. Ignoring the option
    // would be dangerous: `truncate orders --to-offset $N` would delete all records.
    if (number.includes(name) && Object.hasOwn(args, name) && args[name] === undefined)
      throw new CommandError(`--${name}: expected a number.`)
    const values = [args[name]].flat()
    if (values.length > 1 && !array.includes(name))
      throw new CommandError(`--${name} is given more than once: leave out all but one.`)
    if (values.includes(false) && !(`no-${name}` in key))
      throw new CommandError(`--no-${name} is not an option: leave it out.`)
    if (FRACTIONS.has(name)) {
      if (values.some(Number.isNaN)) throw new CommandError(`--${name}: expected a number.`)
    } else if (!values.every(isWhole)) throw new CommandError(`--${name}: expected a whole number.`)
  }
  return true
}

const isWhole = (value: unknown): boolean =>
  typeof value !== 'number' || Number.isSafeInteger(value) || value === Number.POSITIVE_INFINITY
