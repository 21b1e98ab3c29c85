import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t from 'tap'
import { createProgram } from '../../src/cli/program.ts'
import { addTools } from '../../src/cli/tools.ts'
import { RELEASES, readReleaseFile } from '../releases.ts'
import { parsed } from './parsed.ts'

const home = mkdtempSync(join(tmpdir(), 'odradek-flags-'))
const file = join(home, 'empty.properties')
writeFileSync(file, '')
t.teardown(() => rmSync(home, { recursive: true, force: true }))

/** Arguments that a command needs besides the flag: subcommands and positional arguments. */
const REQUIRED: Readonly<Record<string, readonly string[]>> = {
  topics: ['list'],
  'topics create': ['x'],
  'topics alter': ['x'],
  'topics delete': ['x'],
  'topics truncate': ['x'],
  groups: ['list'],
  'groups reset-offsets': ['x'],
  transactions: ['list'],
  'transactions describe': ['x'],
  'cluster unregister': ['1'],
  control: ['time'],
  'control add-fault': ['Produce'],
  'control advance': ['1s'],
  'control group-events': ['x'],
  'control messages': ['x'],
  'control move-leader': ['x', '0', '1'],
  'control remove-fault': ['1'],
  'control restore': ['x'],
  'control snapshot': ['x'],
  'control wait-for-fault': ['1'],
  'control wait-for-group': ['x'],
  'groups describe': ['x'],
  'groups delete': ['x'],
  configs: ['describe', 'topic'],
  'configs describe': ['topic'],
  'configs alter': ['topic'],
  acls: ['list'],
  produce: ['x'],
  consume: ['x'],
  quorum: ['status'],
  reassign: ['status'],
  'dump-log': ['x'],
}

/** Options that a command needs, each with its aliases. */
const CONFIG = { names: ['--config', '-c'], value: file }
const REQUIRED_OPTIONS: Readonly<Record<string, readonly { names: string[]; value: string }[]>> = {
  'storage info': [CONFIG],
  'storage format': [CONFIG, { names: ['--cluster-id', '-t'], value: 'x' }],
  'transactions abort': [
    { names: ['--topic'], value: 'x' },
    { names: ['--partition'], value: '0' },
  ],
}

const words = (text: string): Set<string> => new Set(text.trim().split(/\s+/))

const FLAGS_WITHOUT_VALUE = words(`
  all at-min-isr at-min-isr-partitions unavailable unavailable-partitions under-min-isr under-min-isr-partitions
  under-replicated under-replicated-partitions internal wait no-wait cluster producer consumer idempotent json J exit e
  from-beginning preferred unclean standalone s ignore-formatted g no-initial-controllers N records verify disconnect
  handled all-topics dry-run execute export to-current to-earliest to-latest entity-default`)

const NUMBERS = words(`
  brokers port p node-id processes partitions replication-factor throttle partition count o max-messages n offset
  timestamp t drain max-moves timeout timeout-ms delay-ms probability seed times hits members shift-by to-offset
  coordinator-epoch producer-epoch producer-id start-offset broker-id max-transaction-timeout duration-filter`)

/** Values of flags that do not take any text. */
const VALUES: Readonly<Record<string, string>> = {
  acks: '1',
  'as-version': '3.9',
  codec: 'gzip',
  z: 'gzip',
  'command-config': file,
  'log-format': 'json',
  'log-level': 'debug',
  l: 'debug',
  'resource-pattern-type': 'prefixed',
}

/** The lists are made from `--help`, where a description may mention the flag of another command. */
const ONLY_MENTIONED = /^(?:control.*: --controls|reassign plan: --file)$/

/** Returns the output of `--help` and `--version`, which end the parsing. */
const printed = (line: readonly string[]): Promise<string> =>
  new Promise((resolve, reject) => {
    void createProgram(line, addTools)
      .exitProcess(false)
      .parse([...line], (error: Error | undefined, _: unknown, output: string) =>
        error ? reject(error) : resolve(output),
      )
  })

t.test('every command accepts the flags that it had in a release', async (t) => {
  // Lines such as `topics create: --partitions`.
  const lines = new Set(
    [...RELEASES.values()].flatMap((folder) => readReleaseFile(folder, 'flags.txt').trim().split(/\r?\n/)),
  )
  t.ok(lines.size > 100, 'the flags were found')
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
  if (name === 'help' || name === 'version') {
    const output = await printed([...command.split(' '), flag])
    return (name === 'help' ? /--help/ : /^\d+\.\d+/).test(output) ? undefined : `printed ${output}`
  }
  const value = VALUES[name] ?? (NUMBERS.has(name) ? '7' : 'k=v')
  const withValue = FLAGS_WITHOUT_VALUE.has(name) ? [flag] : [flag, value]
  const others = (REQUIRED_OPTIONS[command] ?? []).flatMap(({ names, value }) =>
    names.includes(flag) ? [] : [names[0]!, value],
  )
  const args = await parsed([...command.split(' '), ...(REQUIRED[command] ?? []), ...others, ...withValue])
  const got = [args[name.replace(/^no-/, '')]].flat()
  const expected = name.startsWith('no-') ? false : withValue.length === 1 ? true : value
  return got.some((one) => String(one) === String(expected)) ? undefined : `was read as ${got}`
}
