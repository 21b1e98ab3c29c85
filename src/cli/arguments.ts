import { CommandError } from './command-error.ts'

// This file prepares the command line before yargs parses it, and checks the parsed values afterwards.

const NEGATIVE_DURATION = /^-[\d.]+[a-z]/i
const OPTION_WITHOUT_VALUE = /^--?[a-z][\w-]*$/i
/** The command-line options that accept fractional numbers. */
const FRACTIONS: ReadonlySet<string> = new Set(['probability'])

/**
 * Turns `help COMMAND` into `COMMAND --help`, and keeps yargs from reading a duration such as `-2h` as options.
 * Arguments after `--` are left unchanged.
 */
export function prepareWords(words: readonly string[]): string[] {
  const prepared: string[] = []
  for (const word of words[0] === 'help' ? [...words.slice(1), '--help'] : words) {
    if (!NEGATIVE_DURATION.test(word) || prepared.includes('--')) prepared.push(word)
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
 * Refuses invalid values that yargs accepts: the array that it builds for a repeated option, the false that it sets for
 * `--no-option`, and the NaN that it produces for a malformed number.
 */
export function checkValues(args: Readonly<Record<string, unknown>>, declared: unknown): true {
  const { key, alias, array, boolean, number } = declared as DeclaredOptions
  const aliases = new Set(Object.values(alias).flat())
  for (const name of Object.keys(key)) {
    if (aliases.has(name) || boolean.includes(name)) continue
    // A numeric option without a value is refused. Otherwise `truncate orders --to-offset $N` would delete all records
    // if the shell variable is empty.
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
