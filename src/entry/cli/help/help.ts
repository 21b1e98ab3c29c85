import type { Argv } from 'yargs'
import type { ParsedProgram } from '../program.ts'
import type { START_OPTIONS } from '../start.ts'
import { EXAMPLES } from './examples.ts'
import { manualLine } from './manual.ts'
import { OVERVIEW } from './overview.ts'

type Groups<Name = string> = Readonly<Record<string, readonly Name[]>>

const BROKER_GROUPS: Groups<keyof typeof START_OPTIONS> = {
  'Broker:': ['port', 'data-dir', 'topic', 'topics', 'console', 'schema-registry', 'brokers', 'host'],
  'Configuration:': ['set', 'config', 'profile', 'as-version'],
  'Tests and debugging:': ['seed', 'schema', 'formats', 'controls', 'breakpoints', 'owned'],
  'Security:': ['tls', 'sasl', 'client-dir'],
  'Cluster:': ['controllers', 'processes', 'node-id'],
  'Backups and tiered storage:': ['load', 'tiered-storage', 'restore', 'rehearse', 'accept-loss'],
  'Logs and metrics:': ['log-level', 'log-format', 'metrics'],
}
const CLIENT_GROUPS: Groups = {
  'Connection:': [
    'bootstrap-server',
    'command-config',
    'timeout',
    'schema-registry',
    'schema-registry-ca',
    'at',
    'token',
  ],
}
/** The commands that start brokers, and the options of `start` to which each gives a meaning of its own. */
const STARTING: Groups = { start: [], run: [], chaos: ['seed'] }
const HEADING = /^[A-Z][a-z ]+:\n/
const MAX_EXAMPLES = 3
const MAX_COLUMNS = 120

/** Lets the help show examples, then a command's own options, and then the shared ones. No other run pays for that. */
export function arrangeHelp(program: Argv): void {
  const parser = program as unknown as ParsedProgram
  const usage = parser.getInternalMethods().getUsageInstance()
  const format = usage.help
  usage.help = () => {
    const name = parser.getInternalMethods().getContext().commands.join(' ')
    if (name === '') return `${OVERVIEW}\n${manualLine('')}`
    const own = STARTING[name]
    const isShared = (key: string) => key in parser.getOptions().key && !own?.includes(key)
    // The options without a group follow this heading, which would otherwise come last.
    program.group([], 'Options:')
    const groups: Groups = { ...(own ? BROKER_GROUPS : CLIENT_GROUPS), 'Help:': ['help', 'version'] }
    for (const [heading, keys] of Object.entries(groups)) program.group(keys.filter(isShared), heading)
    if (process.stdout.columns) program.wrap(Math.min(process.stdout.columns, MAX_COLUMNS))
    dropClutter(parser.getOptions())
    // yargs would wrap an example, which could then not be copied.
    const examples = EXAMPLES.filter((line) => `${line} `.startsWith(`${name} `)).slice(0, MAX_EXAMPLES)
    const paragraphs = format().split('\n\n')
    const firstList = paragraphs.findIndex((text) => HEADING.test(text))
    if (examples.length > 0) paragraphs.splice(firstList, 0, ['Examples:', ...examples].join('\n  odradek '))
    return [...paragraphs, manualLine(name.split(' ')[0]!)].join('\n\n')
  }
}

/**
 * "[string]" and "[default: false]" tell nothing, and often take a line of their own. No command runs after its help.
 */
function dropClutter(options: ReturnType<ParsedProgram['getOptions']>): void {
  for (const type of ['array', 'boolean', 'number', 'string'] as const) options[type] = []
  for (const [key, value] of Object.entries(options.default))
    if (value === false || (Array.isArray(value) && value.length === 0)) delete options.default[key]
}
