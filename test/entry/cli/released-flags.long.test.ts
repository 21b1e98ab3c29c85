import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t from 'tap'
import { startCommand } from '../../../src/entry/cli/start.ts'
import { toolCommands } from '../../../src/entry/cli/tools.ts'
import { releasedLines } from '../../released/releases.ts'
import { parsed, printed } from './parsed.ts'

const home = mkdtempSync(join(tmpdir(), 'odradek-flags-'))
const file = join(home, 'empty.properties')
writeFileSync(file, '')
t.teardown(() => rmSync(home, { recursive: true, force: true }))

/**
 * Sample values for a flag that takes text. There are several because a flag may validate its value. The flag passes
 * the test if it accepts any one of them.
 */
const TEXTS = ['k=v', '7', file, '3.9', '1s']

/**
 * Matches the lines of `flags.txt` that are skipped because they list a flag that the command never had. The file was
 * scraped from the `--help` output of earlier releases, so it includes flags that a help text merely mentions.
 */
const ONLY_MENTIONED = /^(?:control.*: --controls|reassign plan: --file)$/

interface Option {
  readonly flags: readonly string[]
  readonly isRequired: boolean
  /** Sample values for the test to try with this option. Empty if the option takes no value. */
  readonly values: readonly string[]
}

/** The subcommand, positional arguments and options of a command, as parsed from its `--help` output. */
interface Help {
  /**
   * The extra arguments that make the command line complete: a subcommand if the command needs one, and the required
   * positional arguments.
   */
  readonly words: readonly string[]
  readonly options: readonly Option[]
}

const helps = new Map<string, Help>()

async function helpOf(command: string): Promise<Help> {
  if (!helps.has(command)) helps.set(command, await readHelp(command))
  return helps.get(command)!
}

async function readHelp(command: string): Promise<Help> {
  // Only the help of yargs itself has the types of the options.
  const text = await printed([...command.split(' '), '--help'], (program, words) => {
    for (const tool of [startCommand, ...toolCommands(words)]) program.command(tool)
  })
  const subcommand = new RegExp(`^Commands:\\n +odradek ${command} ([a-z-]+)`, 'm').exec(text)?.[1]
  const options = [...text.matchAll(/^ +(--?[\w-]+(?:, +--?[\w-]+)*)(.*)$/gm)].map(([, flags, rest]) => ({
    flags: flags!.split(/, +/),
    isRequired: rest!.includes('[required]'),
    values: valuesOf(rest!),
  }))
  if (subcommand !== undefined)
    return { words: [subcommand, ...(await helpOf(`${command} ${subcommand}`)).words], options }
  // A required positional has square brackets in the usage if it may also be given as an option.
  const isRequired = (word: string) =>
    word.startsWith('<') || new RegExp(`^ +${word.slice(1, -1)} .*\\[required\\]`, 'm').test(text)
  const positionals = text.split('\n', 1)[0]!.match(/<[^>]+>|\[[\w-]+\]/g) ?? []
  return { words: positionals.filter(isRequired).map(() => '7'), options }
}

function valuesOf(description: string): string[] {
  if (description.includes('[boolean]')) return []
  if (description.includes('[number]')) return ['7']
  const choice = /\[choices: "?([^",\]]+)/.exec(description)?.[1]
  return choice === undefined ? TEXTS : [choice]
}

t.test('every command still accepts the flags that it had in earlier releases', async (t) => {
  // The file has a line for each released flag, such as `topics create: --partitions`.
  const lines = releasedLines('flags.txt')
  t.ok(lines.length > 100, 'the flags were found')
  const problems: string[] = []
  for (const line of lines) {
    const problem = ONLY_MENTIONED.test(line) ? undefined : await problemOf(line).catch(String)
    if (problem !== undefined) problems.push(`${line}: ${problem}`)
  }
  t.equal(problems.join('\n'), '')
})

async function problemOf(line: string): Promise<string | undefined> {
  const [, command = '', flag = ''] = /^(.+): (-\S+)$/.exec(line) ?? []
  const name = flag.replace(/^--?/, '')
  const { words, options } = await helpOf(command)
  const option = options.find(({ flags }) => flags.includes(flag))
  if (option?.flags.includes('--help') || option?.flags.includes('--version')) return undefined
  const required = options.filter((other) => other.isRequired && other !== option)
  const start = [...command.split(' '), ...words, ...required.flatMap(({ flags, values }) => [flags[0]!, values[0]!])]
  // `--help` does not list hidden options, `--no-` forms or aliases of positional arguments. The test cannot tell what
  // value such a flag takes, so it tries the flag with each sample value, and then with no value.
  const values = option === undefined ? [...TEXTS, undefined] : option.values.length === 0 ? [undefined] : option.values
  let problem = ''
  for (const value of values) {
    try {
      const args = await parsedWithImplied([...start, flag, ...(value === undefined ? [] : [value])])
      const got = [args[name.replace(/^no-/, '')]].flat()
      if (got.some((read) => String(read) === (value ?? String(!name.startsWith('no-'))))) return undefined
      problem = `was read as ${got}`
    } catch (error) {
      problem = String(error)
    }
  }
  return problem
}

/**
 * Parses a command line. If parsing fails because one flag requires another, this function adds the required flag and
 * parses the line again.
 */
async function parsedWithImplied(line: readonly string[]) {
  try {
    return await parsed(line)
  } catch (error) {
    const implied = /Implications failed:\s+\S+ -> ([\w-]+)/.exec(String(error))?.[1]
    if (implied === undefined) throw error
    return parsed([...line, `--${implied}`, '7'])
  }
}
