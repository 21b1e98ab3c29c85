import type { Argv } from 'yargs'
import { SlabPool } from '../../../base/slabs.ts'
import { DUMP_CLIENT_ID } from '../../../clients/identity.ts'
import { type ArgumentsOf, command } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { bootstrapServer } from '../common/options.ts'
import { progress, warn } from '../common/progress.ts'
import { parseTime } from '../common/times.ts'
import { withClient } from '../common/with-client.ts'
import { registryClient, registryOptions } from '../registry-options.ts'

const RATE_UNITS: Readonly<Record<string, number>> = { '': 1, k: 2 ** 10, m: 2 ** 20, g: 2 ** 30 }

const repeated = { type: 'string', array: true, nargs: 1, default: [] } as const

const dumpOptions = (yargs: Argv) =>
  yargs.options(bootstrapServer).options({
    output: {
      alias: 'o',
      type: 'string',
      demandOption: true,
      describe: 'a new or empty directory for the dump, or s3://bucket/prefix',
    },
    topic: {
      ...repeated,
      defaultDescription: 'the topics of the groups, or else all topics that are not internal',
      describe: 'a topic to copy; may be repeated',
    },
    group: {
      ...repeated,
      defaultDescription: 'all groups that have offsets in the topics',
      describe: 'a group whose offsets to copy; may be repeated',
    },
    since: {
      type: 'string',
      describe: 'begin at the first record of this time, such as -2h or 2026-01-31T18:30 (UTC)',
    },
    until: { type: 'string', describe: 'end after the last record before this time' },
    'skip-tiered': {
      type: 'boolean',
      default: false,
      describe: 'leave out the records that tiered storage has, which start --restore takes from there',
    },
    rate: { type: 'string', describe: 'read at most this many bytes per second, such as 500K or 20M' },
    without: {
      ...repeated,
      choices: ['schemas', 'schema-settings', 'schema-contexts', 'configs', 'groups'] as const,
      defaultDescription: 'none',
      describe: 'a part to leave out, as a user must who may not read it; may be repeated',
    },
    sync: { type: 'boolean', default: true, describe: 'wait until the files are on the disk; --no-sync does not' },
    ...registryOptions,
    'schema-registry': {
      ...registryOptions['schema-registry'],
      defaultDescription: '$ODRADEK_SCHEMA_REGISTRY_URL, or else the topic _schemas',
    },
  })

/**
 * `odradek dump` copies the topics, groups and schemas of any Kafka-compatible cluster into a directory, which `odradek
 * start --load` can read.
 */
export const dumpCommand = command(
  'dump',
  'copy topics, groups and schemas of any Kafka with their offsets and ids, for start --load',
  dumpOptions,
  dump,
)

async function dump(args: ArgumentsOf<typeof dumpOptions>): Promise<void> {
  const { output, topic: topics, group: groups, since, until, rate } = args
  if (output === '') throw new CommandError('--output is empty: name a directory for the dump.')
  const sinceMs = since === undefined ? undefined : parseTime('since', since)
  const untilMs = until === undefined ? undefined : parseTime('until', until)
  if (sinceMs !== undefined && untilMs !== undefined && untilMs <= sinceMs)
    throw new CommandError(`--until ${until} must be later than --since ${since}.`)
  const without = [...new Set(args.without)]
  if (without.includes('groups') && groups.length > 0) throw new CommandError('--without groups contradicts --group.')
  if (without.includes('schemas') && args.schemaRegistry !== undefined)
    throw new CommandError('--without schemas contradicts --schema-registry.')
  const hasRegistry =
    !without.includes('schemas') && (args.schemaRegistry !== undefined || process.env.ODRADEK_SCHEMA_REGISTRY_URL)
  const options = {
    selection: { topics, groups, sinceMs, untilMs, skipsTiered: args.skipTiered, without },
    bytesPerSecond: rate === undefined ? Number.POSITIVE_INFINITY : parseRate(rate),
    sync: args.sync,
    registry: hasRegistry ? registryClient(args) : undefined,
    onProgress: progress,
    onWarning: warn,
  }
  const { takeDump } = await import('../../../tools/dump/take/take-dump.ts')
  // A pool lets Fetch responses reuse buffers, which saves time on allocation and garbage collection.
  const source = { ...args.bootstrapServer, slabs: new SlabPool() }
  const dumping = withClient(source, (client) => takeDump(client, output, options), DUMP_CLIENT_ID)
  process.stdout.write(`${await dumping.finally(() => progress(''))}\n`)
}

function parseRate(text: string): number {
  const [, number, unit = ''] = /^(\d+(?:\.\d+)?)([kmg]?)(?:i?b)?(?:\/s)?$/.exec(text.toLowerCase()) ?? []
  const bytesPerSecond = Number(number) * RATE_UNITS[unit]!
  if (bytesPerSecond >= 1) return bytesPerSecond
  throw new CommandError(`--rate ${text}: write bytes per second, such as 500K or 20M.`)
}
