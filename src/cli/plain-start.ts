import type { Options } from 'yargs'
import { START_OPTIONS, type StartArguments } from './start.ts'

const OPTIONS: readonly [name: string, option: Options][] = Object.entries(START_OPTIONS)
const WHOLE_NUMBER = /^(0|[1-9]\d{0,8})$/
/** yargs takes other words for options, or removes their quotes. */
const PLAIN_TEXT = /^[^-'"]/

/**
 * Parses the usual command line of a broker, `[start] --option value ...`, without yargs, which takes a tenth of the
 * time of a start. Returns undefined for every other one, and for all that yargs would refuse.
 */
export function parsePlainStart(words: readonly string[]): StartArguments | undefined {
  const args: Record<string, unknown> = {}
  for (let at = words[0] === 'start' ? 1 : 0; at < words.length; at += 2) {
    const found = OPTIONS.find(([name, { alias }]) => words[at] === `--${name}` || isShortFlag(words[at]!, alias))
    const value = found && plainValue(found[1], words[at + 1] ?? '')
    if (found === undefined || value === undefined) return undefined
    const key = found[0].replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())
    if (found[1].array) args[key] = [...((args[key] as unknown[] | undefined) ?? []), value]
    else if (key in args) return undefined
    else args[key] = value
  }
  return { brokers: START_OPTIONS.brokers.default, ...args } as unknown as StartArguments
}

const isShortFlag = (word: string, alias: Options['alias']): boolean => alias?.length === 1 && word === `-${alias}`

function plainValue({ type, choices, conflicts }: Options, word: string): string | number | undefined {
  if (type === 'boolean' || conflicts !== undefined) return undefined
  if (choices !== undefined) return choices.includes(word) ? word : undefined
  if (type === 'number') return WHOLE_NUMBER.test(word) ? Number(word) : undefined
  return PLAIN_TEXT.test(word) ? word : undefined
}
