import type { Client } from '../../../tools/client/client.ts'
import { OFFSET_OF, offsetsAt } from '../../../tools/client/offsets.ts'
import { checkAll, hasSucceeded } from '../../../tools/client/outcomes.ts'
import {
  type LedPartition,
  namedPartitions,
  partitionKey,
  partitionText,
} from '../../../tools/client/topic-partitions.ts'
import { ALL_RECORDS, deleteRecords, type Truncation } from '../../../tools/client/topics.ts'
import type { ArgumentsOf, ClusterArgv } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { allowInternalOption, table } from '../common/options.ts'
import { parseTime } from '../common/times.ts'
import { withClient } from '../common/with-client.ts'
import { readPartitionFile } from '../partition-file.ts'
import { topicNames } from './topic-names.ts'

const NOTHING_DELETED = 'Nothing was deleted. To delete all records, leave out the option.'

type TruncateArguments = ArgumentsOf<typeof truncateOptions>

export const truncateOptions = (yargs: ClusterArgv) =>
  topicNames(yargs, 'topics, or some partitions such as orders:0,2')
    .option('to-offset', { type: 'number', describe: 'delete records before this offset' })
    .option('to-datetime', { type: 'string', describe: 'delete records before 2026-01-31T18:30:00 (UTC)' })
    .option('offset-json-file', {
      type: 'string',
      describe: 'file with the first offset to keep of each partition, as for kafka-delete-records',
    })
    .options(allowInternalOption)

/** `odradek topics truncate TOPIC`: deletes all records, or those before an offset or a time. */
export async function truncateTopics(options: TruncateArguments): Promise<void> {
  const { topics, toOffset, toDatetime, offsetJsonFile, allowInternal } = options
  if (topics.length > 0 === (offsetJsonFile !== undefined))
    throw new CommandError('Choose what to truncate: either topics, or --offset-json-file.')
  if ([toOffset, toDatetime, offsetJsonFile].filter((value) => value !== undefined).length > 1)
    throw new CommandError('Give only one of --to-offset, --to-datetime and --offset-json-file.')
  if (toOffset !== undefined && toOffset < 0) throw new CommandError(`--to-offset must be at least 0, got ${toOffset}.`)
  const outcomes = await withClient(options.bootstrapServer, async (client) =>
    deleteRecords(client, await truncationsOf(client, options), { allowInternal }),
  )
  const rows = outcomes.filter(hasSucceeded).map(({ topic, partition, startOffset }) => [topic, partition, startOffset])
  process.stdout.write(rows.length > 0 ? table(['TOPIC', 'PARTITION', 'START-OFFSET'], rows) : '')
  checkAll(outcomes)
}

async function truncationsOf(client: Client, options: TruncateArguments): Promise<Truncation[]> {
  const { topics, toOffset, toDatetime, offsetJsonFile } = options
  if (offsetJsonFile !== undefined) return fromFile(client, offsetJsonFile)
  const partitions = await namedPartitions(client, topics)
  if (toOffset !== undefined) return beforeOffset(client, partitions, toOffset)
  if (toDatetime !== undefined) return beforeTime(client, partitions, toDatetime)
  return partitions.map((partition) => ({ ...partition, offset: ALL_RECORDS }))
}

async function fromFile(client: Client, path: string): Promise<Truncation[]> {
  const wanted = readOffsetFile(path)
  const offsets = new Map(wanted.map((one) => [partitionKey(one), one.offset]))
  const names = wanted.map(({ topic, partition }) => `${topic}:${partition}`)
  const partitions = await namedPartitions(client, names)
  return partitions.map((partition) => ({ ...partition, offset: offsets.get(partitionKey(partition))! }))
}

/**
 * Plans the deletion of all records before `offset` in each partition. Throws if the offset is beyond the end of a
 * partition, since that is probably a typo.
 */
async function beforeOffset(
  client: Client,
  partitions: readonly LedPartition[],
  offset: number,
): Promise<Truncation[]> {
  const ends = await offsetsAt(client, partitions, OFFSET_OF.LATEST)
  for (const partition of partitions) {
    const end = ends.get(partitionKey(partition))!.offset
    if (offset > end)
      throw new CommandError(
        `${partitionText(partition)}: --to-offset ${offset} is beyond the end offset ${end} (OFFSET_OUT_OF_RANGE). ` +
          NOTHING_DELETED,
      )
  }
  return partitions.map((partition) => ({ ...partition, offset }))
}

/**
 * Translates `--to-datetime` into an offset for each partition. The records before that offset are to be deleted.
 * Throws if the time is both in the future and after the last record, because such a time is probably a typo and would
 * delete everything.
 */
async function beforeTime(client: Client, partitions: readonly LedPartition[], text: string): Promise<Truncation[]> {
  const timeMs = parseTime('to-datetime', text)
  const ends = await offsetsAt(client, partitions, OFFSET_OF.LATEST)
  const found = await offsetsAt(client, partitions, timeMs)
  if (timeMs > Date.now() && [...found.values()].every(({ offset }) => offset < 0))
    throw new CommandError(`--to-datetime ${text} is in the future, and after the last record. ${NOTHING_DELETED}`)
  return partitions.map((partition) => {
    const end = ends.get(partitionKey(partition))!.offset
    const { offset } = found.get(partitionKey(partition))!
    return { ...partition, offset: offset < 0 ? end : Math.min(offset, end) }
  })
}

const readOffsetFile = (path: string) =>
  readPartitionFile<{ offset: number }>(path, 'has no offsets', {
    offset: { expected: 'the first offset to keep, or -1 to delete all records', accepts: Number.isSafeInteger },
  })
