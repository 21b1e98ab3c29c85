import { inHashOrder, javaHash } from '../../../base/hash.ts'
import type { Client } from '../../../tools/client/client.ts'
import { alterOffsets } from '../../../tools/client/group-offsets.ts'
import { askAll } from '../../../tools/client/in-parts.ts'
import { describeForReset, INACTIVE_STATES, planGroup } from '../../../tools/client/offset-reset.ts'
import type { TopicPartition } from '../../../tools/client/topic-partitions.ts'
import { offsetsCsv, readOffsetsCsv } from '../groups/offsets-csv.ts'
import { targetOf } from '../groups/reset-target.ts'
import { type CommandLine, UsageError } from './command-line.ts'
import { columns, widest } from './java.ts'
import { print, printError } from './tool.ts'

export const RESET_OPTIONS = {
  'all-topics': 'reset all topics in which the group has offsets',
  'to-earliest': 'reset to the first offset',
  'to-latest': 'reset to the end',
  'to-current': 'keep the committed offset, or reset to the end if there is none',
  'to-offset OFFSET': 'reset to this offset',
  'shift-by N': 'move the offsets forward, or back if N is negative',
  'to-datetime TIME': 'reset to a time such as 2026-01-31T18:30:00.000',
  'by-duration DURATION': 'reset to a time that long ago, such as PT2H',
  'from-file FILE': 'reset to the offsets of a CSV file',
  execute: 'commit the new offsets',
  'dry-run': 'only print the new offsets, which is the default',
  export: 'print the new offsets as CSV',
}
const TARGETS = [
  'to-offset',
  'to-datetime',
  'by-duration',
  'to-earliest',
  'to-latest',
  'to-current',
  'shift-by',
  'from-file',
]

export function checkReset(line: CommandLine): void {
  const modes = line.given(['execute', 'dry-run'])
  if (modes.length > 1) throw new UsageError('Option [reset-offsets] only accepts one of [execute] and [dry-run]')
  if (modes.length === 0) printError('WARN: No action will be performed as the --execute option is missing.')
  for (const target of TARGETS) line.forbid(target, TARGETS)
  if (line.given(['topic', 'all-topics', 'from-file']).length === 0)
    throw new UsageError('One of the reset scopes should be defined: --all-topics, --topic.')
}

/** Implements `kafka-consumer-groups --reset-offsets` for the given groups. */
export async function reset(client: Client, line: CommandLine, groups: readonly string[]): Promise<void> {
  const scope = scopeOf(line)
  const found = await askAll(inHashOrder(groups, javaHash), async (group) => {
    const coordinator = await client.coordinator(group)
    const { state } = await describeForReset(coordinator, group, line.has('execute'))
    const plan = INACTIVE_STATES.includes(state) ? await planGroup(client, group, scope) : undefined
    return { group, coordinator, state, plan }
  })
  for (const { group, state, plan } of found) {
    const refusal = `Error: Assignments can only be reset if the group '${group}' is inactive, but the current state is ${state}.`
    if (plan === undefined) print('', refusal)
    else for (const note of plan.notes) process.stderr.write(`${note}\n`)
  }
  if (line.has('execute'))
    await askAll(found, async ({ coordinator, plan }) => plan && alterOffsets(coordinator, plan.info, plan.changes))
  const rows = found.flatMap(({ plan }) => inHashOrder(plan?.changes ?? [], partitionHash))
  if (line.has('export'))
    return void process.stdout.write(`${offsetsCsv(rows, { withGroup: line.all('group').length !== 1 })}\n`)
  const row = columns([widest(groups), widest(rows.map(({ topic }) => topic)), 10])
  print('')
  if (groups.length > 0) print(row(['GROUP', 'TOPIC', 'PARTITION', 'NEW-OFFSET']))
  for (const { group, topic, partition, offset } of rows) print(row([group, topic, partition, offset]))
}

function scopeOf(line: CommandLine) {
  const fromFile = line.text('from-file')
  const target = targetOf({
    toEarliest: line.has('to-earliest'),
    toLatest: line.has('to-latest'),
    toCurrent: line.has('to-current'),
    toOffset: line.integer('to-offset'),
    shiftBy: line.integer('shift-by'),
    toDatetime: line.text('to-datetime'),
    byDuration: line.text('by-duration'),
    fromFile,
  })
  const rows = fromFile === undefined ? undefined : readOffsetsCsv(fromFile)
  return { target, topic: line.all('topic'), allTopics: line.has('all-topics') && rows === undefined, rows }
}

/** Returns the same hash as TopicPartition.hashCode() in the Java client. */
const partitionHash = ({ topic, partition }: TopicPartition): number => (31 * (31 + partition) + javaHash(topic)) | 0
