import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t from 'tap'
import { createProgram } from '../../src/cli/program.ts'
import { parsed } from './parsed.ts'

/** Has a list of flags for each release, with lines such as `topics create: --partitions`. */
const RELEASED = '../shared/released'

const home = mkdtempSync(join(tmpdir(), 'odradek-flags-'))
const file = join(home, 'empty.properties')
writeFileSync(file, '')
t.teardown(() => rmSync(home, { recursive: true, force: true }))

/** Arguments that a command needs besides the flag: subcommands, positional arguments, required options. */
const REQUIRED: Readonly<Record<string, readonly string[]>> = {
  topics: ['list'],
  'topics create': ['x'],
  'topics alter': ['x'],
  'topics delete': ['x'],
  groups: ['list'],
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
  'storage info': ['--config', file],
  'storage format': ['--config', file, '--cluster-id', 'x'],
}

const FLAGS_WITHOUT_VALUE = new Set(
  ['all', 'at-min-isr', 'at-min-isr-partitions', 'unavailable', 'unavailable-partitions', 'under-min-isr']
    .concat('under-min-isr-partitions', 'under-replicated', 'under-replicated-partitions', 'wait', 'no-wait')
    .concat('cluster', 'producer', 'consumer', 'idempotent', 'json', 'J', 'exit', 'e', 'from-beginning', 'preferred')
    .concat('unclean', 'standalone', 's', 'ignore-formatted', 'g', 'no-initial-controllers', 'N', 'records'),
)

/** Values of flags that do not take any text. */
const VALUES: Readonly<Record<string, string>> = {
  acks: '1',
  codec: 'gzip',
  z: 'gzip',
  'command-config': file,
  'log-format': 'json',
  'log-level': 'debug',
  l: 'debug',
  'resource-pattern-type': 'prefixed',
}
const NUMBERS = new Set(
  ['brokers', 'port', 'p', 'node-id', 'partitions', 'replication-factor', 'throttle', 'partition', 'count', 'o'].concat(
    'max-messages',
    'n',
    'offset',
    'timestamp',
    't',
    'drain',
    'max-moves',
  ),
)

/** Returns the output of `--help` and `--version`, which end the parsing. */
const printed = (line: readonly string[]): Promise<string> =>
  new Promise((resolve, reject) => {
    void createProgram(line)
      .exitProcess(false)
      .parse([...line], (error: Error | undefined, _: unknown, output: string) =>
        error ? reject(error) : resolve(output),
      )
  })

const releases = existsSync(RELEASED) ? readdirSync(RELEASED) : []
t.test(
  'every command accepts the flags that it had in a release',
  { skip: releases.length === 0 && 'no list of flags' },
  async (t) => {
    for (const release of releases) {
      const lines = readFileSync(join(RELEASED, release, 'flags.txt'), 'utf8')
        .trim()
        .split('\n')
      t.ok(lines.length > 100, 'the flags were found')
      for (const line of new Set(lines)) {
        const [, command = '', flag = ''] = /^(.+): (-\S+)$/.exec(line) ?? []
        const name = flag.replace(/^--?/, '')
        if (name === 'help' || name === 'version') {
          t.match(await printed([...command.split(' '), flag]), name === 'help' ? /--help/ : /^\d+\.\d+/, line)
          continue
        }
        const value = VALUES[name] ?? (NUMBERS.has(name) ? '7' : 'k=v')
        const withValue = FLAGS_WITHOUT_VALUE.has(name) ? [flag] : [flag, value]
        const args = await parsed([...command.split(' '), ...(REQUIRED[command] ?? []), ...withValue])
        const got = [args[name.replace(/^no-/, '')]].flat()
        const expected = name.startsWith('no-') ? false : withValue.length === 1 ? true : value
        t.ok(
          got.some((one) => String(one) === String(expected)),
          `${line}: ${got}`,
        )
      }
    }
  },
)
