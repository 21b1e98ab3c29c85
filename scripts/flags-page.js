// Describes the commands of `odradek` and their flags, for docs/flags.md.
import { bootstrapServer } from '../src/entry/cli/common/options.ts'
import { START_OPTIONS, startCommand } from '../src/entry/cli/start.ts'
import { loadCommands } from '../src/entry/cli/tools.ts'
import { table } from './markdown.js'

/** Stands in for yargs, and notes what a command declares. A method that it lacks fails the generation. */
class Declarations {
  commands = []
  positionals = {}
  flags = {}
  usageLine
  closingText

  command(commands) {
    this.commands.push(...[commands].flat().filter(({ describe }) => describe !== false))
    return this
  }

  positional(name, declared) {
    this.positionals[name] = declared
    return this
  }

  options(flags) {
    Object.assign(this.flags, flags)
    return this
  }

  option(name, declared) {
    return this.options({ [name]: { ...this.flags[name], ...declared } })
  }

  demandOption(name) {
    const declared = name in this.positionals ? this.positionals : this.flags
    declared[name] = { ...declared[name], demandOption: true }
    return this
  }

  usage(text) {
    this.usageLine = text.split('\n')[0].replace('$0', 'odradek')
    return this
  }

  epilogue(text) {
    this.closingText = text
    return this
  }

  check = () => this
  demandCommand = () => this
  parserConfiguration = () => this
  requiresArg = () => this
}

const code = (text) => `\`${text}\``
const dashed = (name) => code(name.length === 1 ? `-${name}` : `--${name}`)
const escaped = (text) => text.replace(/[|<*\\$]|(?<![a-z\d])_/gi, '\\$&')
const sentence = (text) => `${escaped(text[0].toUpperCase() + text.slice(1))}.`
const listOf = (value = []) => [value].flat()

/** Where a flag has no fixed default, its description names the default in this form. */
const DESCRIBED_DEFAULT = / \[default(?: (port))?: (.*)\]$/

function defaultOf({ describe = '', default: value, defaultDescription, demandOption }) {
  if (demandOption) return 'required'
  const [, kind, described = defaultDescription] = DESCRIBED_DEFAULT.exec(describe) ?? []
  if (described !== undefined) return escaped(kind ? `off; without a value: ${described}` : described)
  return value === undefined || value === false || String(value) === '' ? '' : code(value)
}

function rowOf(names, declared) {
  const { type, choices, describe = '', implies, conflicts } = declared
  const value = choices?.map(code).join(', ') ?? (type === 'boolean' ? '' : type)
  const meaning = [
    escaped(describe.replace(DESCRIBED_DEFAULT, '')),
    ...(implies ? [`needs ${listOf(implies).map(dashed).join(', ')}`] : []),
    ...(conflicts ? [`not with ${listOf(conflicts).map(dashed).join(', ')}`] : []),
  ]
  return [names.join(', '), value, defaultOf(declared), meaning.join('; ')]
}

function flagTable(flags, positionals = {}) {
  const rows = [
    ...Object.entries(positionals).map(([name, declared]) => rowOf([code(name)], declared)),
    ...flags.map(([name, declared]) => rowOf([name, ...listOf(declared.alias)].map(dashed), declared)),
  ]
  return rows.length === 0 ? undefined : table(['Argument', 'Value', 'Default', 'Meaning'], rows)
}

const visible = (flags) => Object.entries(flags).filter(([, { hidden }]) => !hidden)

/** If a command has most flags of a shared table unchanged, replaces them with a sentence that links to that table. */
function withoutShared(flags, shared, link) {
  const isShared = ([name, declared]) => shared[name] === declared
  if (flags.filter(isShared).length <= visible(shared).length / 2) return [flags]
  const lacking = visible(shared).filter(([name]) => !flags.some(([own]) => own === name))
  const exception = lacking.length === 0 ? '' : `, except ${lacking.map(([name]) => dashed(name)).join(', ')}`
  return [flags.filter((flag) => !isShared(flag)), `It takes ${link}${exception}.`]
}

function sectionsOf({ command, describe, builder }, parents = []) {
  const declared = new Declarations()
  builder(declared)
  const [syntax] = listOf(command)
  for (const [, name] of syntax.matchAll(/<([\w-]+)/g)) declared.demandOption(name)
  const path = [...parents, syntax.split(' ')[0]]
  const isStart = builder === startCommand.builder
  const [unconnected, connection] = withoutShared(
    visible(declared.flags),
    bootstrapServer,
    'the flags for the [connection](#connection)',
  )
  const [own, start] = withoutShared(unconnected, isStart ? {} : START_OPTIONS, 'the flags of [`start`](#start)')
  const usage = declared.usageLine ?? ['odradek', ...parents, syntax].join(' ')
  return [
    `${'#'.repeat(path.length + 1)} ${path.join(' ')}`,
    /[<[]/.test(usage) && code(usage),
    [sentence(describe), connection, start, declared.closingText && escaped(declared.closingText)]
      .filter(Boolean)
      .join(' '),
    flagTable(own, declared.positionals),
    ...declared.commands.flatMap((subcommand) => sectionsOf(subcommand, path)),
  ].filter(Boolean)
}

export async function flagSections() {
  const program = new Declarations().command(await loadCommands([]))
  const names = program.commands.map(({ command }) => listOf(command)[0].split(' ')[0])
  return [
    names.map((name) => `[${name}](#${name})`).join(' · '),
    '## Connection',
    flagTable(visible(bootstrapServer)),
    ...program.commands.flatMap((command) => sectionsOf(command)),
  ].join('\n\n')
}
