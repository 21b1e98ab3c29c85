import { alterOffsets } from '../../../tools/client/group-offsets.ts'
import { askAll } from '../../../tools/client/in-parts.ts'
import { type GroupChange, planGroup } from '../../../tools/client/offset-reset.ts'
import type { ArgumentsOf, ClusterArgv } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { table } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'
import { groupNames } from './group-names.ts'
import { offsetsCsv, readOffsetsCsv } from './offsets-csv.ts'
import { targetOf } from './reset-target.ts'

type ResetArguments = ArgumentsOf<typeof resetOptions>

const flag = { type: 'boolean', default: false } as const

/** Defines the command-line options for resetting offsets, which match kafka-consumer-groups --reset-offsets. */
export const resetOptions = (yargs: ClusterArgv) =>
  groupNames(yargs)
    .option('topic', {
      type: 'string',
      array: true,
      nargs: 1,
      default: [],
      describe: 'a topic, or some of its partitions such as orders:0,2; may be repeated',
    })
    .option('all-topics', { ...flag, describe: 'all topics for which the group has committed offsets' })
    .option('to-earliest', { ...flag, describe: 'reset to the first offset of each partition' })
    .option('to-latest', { ...flag, describe: 'reset to the end, to read only new records' })
    .option('to-current', { ...flag, describe: 'keep the committed offset; use the end if there is none' })
    .option('to-offset', { type: 'number', describe: 'reset to this offset' })
    .option('shift-by', { type: 'number', describe: 'move this many offsets forward, or back if negative' })
    .option('to-datetime', {
      type: 'string',
      describe: 'reset to the first record at or after 2026-01-31T18:30:00 (UTC)',
    })
    .option('by-duration', { type: 'string', describe: 'reset to the first record of the last 90s, 2h, 7d or P1DT2H' })
    .option('from-file', { type: 'string', describe: 'reset to the offsets of a CSV file written by --export' })
    .option('execute', { ...flag, describe: 'commit the new offsets; without it they are only printed' })
    .option('dry-run', { ...flag, describe: 'only print the new offsets; this is the default' })
    .option('export', { ...flag, describe: 'print the new offsets as CSV, for --from-file' })
    .option('json', { ...flag, describe: 'print the new offsets as JSON' })

/** Implements `odradek groups reset-offsets`, which changes the committed offsets of groups that have no members. */
export async function resetOffsets(args: ResetArguments): Promise<void> {
  const { bootstrapServer, groups, topic, allTopics, fromFile, dryRun, execute } = args
  if (dryRun && execute) throw new CommandError('Give --dry-run or --execute, not both.')
  if (args.export && args.json) throw new CommandError('Give --export or --json, not both.')
  const target = targetOf(args)
  if (fromFile === undefined && topic.length > 0 === allTopics)
    throw new CommandError('Choose the topics: --topic NAME or --all-topics.')
  if (fromFile !== undefined && (topic.length > 0 || allTopics))
    throw new CommandError('--from-file names the topics: leave out --topic and --all-topics.')
  const rows = fromFile === undefined ? undefined : readOffsetsCsv(fromFile)
  const unnamed = rows?.find(({ group }) => group !== undefined && !groups.includes(group))?.group
  if (unnamed !== undefined)
    throw new CommandError(`${fromFile} has offsets of group ${unnamed}: name it as well, or remove its lines.`)
  const changes = await withClient(bootstrapServer, async (client) => {
    // All groups are checked before the first one is changed.
    const plans = await askAll(groups, (group) => planGroup(client, group, { target, topic, allTopics, rows }, execute))
    for (const note of plans.flatMap(({ notes }) => notes)) process.stderr.write(`${note}\n`)
    if (execute)
      await askAll(plans, async ({ info, changes }) =>
        alterOffsets(await client.coordinator(info.groupId), info, changes),
      )
    return plans.flatMap((plan) => plan.changes)
  })
  process.stdout.write(formatted(changes, args))
  if (!execute && !args.export && !args.json)
    process.stderr.write('Nothing was changed: add --execute to commit these offsets.\n')
}

function formatted(changes: readonly GroupChange[], { groups, export: asCsv, json }: ResetArguments): string {
  if (asCsv) return offsetsCsv(changes, { withGroup: groups.length > 1 })
  if (json) return `${JSON.stringify(changes)}\n`
  const rows = changes.map(({ group, topic, partition, current, offset }) => [
    group,
    topic,
    partition,
    current ?? '-',
    offset,
  ])
  return table(['GROUP', 'TOPIC', 'PARTITION', 'CURRENT-OFFSET', 'NEW-OFFSET'], rows)
}
