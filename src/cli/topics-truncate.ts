import type { Argv } from 'yargs'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { groupBy } from '../base/group-by.ts'
import { type Client, errorText } from '../client/client.ts'
import { OFFSET_OF, offsetsAt } from '../client/offsets.ts'
import {
  byTopicAndPartition,
  type LedPartition,
  namedPartitions,
  nestedInTopics,
  partitionKey,
  partitionText,
} from '../client/topic-partitions.ts'
import { CommandError } from './command-error.ts'
import { type BootstrapArguments, table } from './options.ts'
import { readPartitionFile } from './partition-file.ts'
import { parseTime } from './times.ts'
import { withClient } from './with-client.ts'

/** DeleteRecords takes this offset as the high watermark. */
const ALL_RECORDS = -1

interface TruncateArguments extends BootstrapArguments {
  topics: string[]
  toOffset: number | undefined
  toDatetime: string | undefined
  offsetJsonFile: string | undefined
}

export const truncateOptions = (yargs: Argv) =>
  yargs
    .positional('topics', {
      type: 'string',
      array: true,
      alias: 'topic',
      describe: 'topics, or some partitions such as orders:0,2',
    })
    .option('to-offset', { type: 'number', describe: 'delete records before this offset' })
    .option('to-datetime', { type: 'string', describe: 'delete records before 2026-01-31T18:30:00 (UTC)' })
    .option('offset-json-file', {
      type: 'string',
      describe: 'file with the first offset to keep of each partition, as for kafka-delete-records',
    })

type Target = LedPartition & { readonly offset: number }

/** `odradek topics truncate TOPIC`: deletes all records, or those before an offset or a time. */
export async function truncateTopics(args: unknown): Promise<void> {
  const options = args as TruncateArguments
  const { topics, toOffset, toDatetime, offsetJsonFile } = options
  if (topics.length > 0 === (offsetJsonFile !== undefined))
    throw new CommandError('Choose what to truncate: either topics, or --offset-json-file.')
  if ([toOffset, toDatetime, offsetJsonFile].filter((value) => value !== undefined).length > 1)
    throw new CommandError('Give only one of --to-offset, --to-datetime and --offset-json-file.')
  if (toOffset !== undefined && toOffset < 0) throw new CommandError(`--to-offset must be at least 0, got ${toOffset}.`)
  const { rows, failed } = await withClient(options.bootstrapServer, async (client) =>
    deleteRecords(client, await targetsOf(client, options)),
  )
  process.stdout.write(rows.length > 0 ? table(['TOPIC', 'PARTITION', 'START-OFFSET'], rows) : '')
  if (failed.length > 0) throw new CommandError(failed.join('\n'))
}

async function targetsOf(client: Client, options: TruncateArguments): Promise<Target[]> {
  const { topics, toOffset, toDatetime, offsetJsonFile } = options
  if (offsetJsonFile !== undefined) {
    const wanted = readOffsetFile(offsetJsonFile)
    const offsets = new Map(wanted.map((one) => [partitionKey(one), one.offset]))
    const partitions = await namedPartitions(
      client,
      wanted.map(({ topic, partition }) => `${topic}:${partition}`),
    )
    return partitions.map((partition) => ({ ...partition, offset: offsets.get(partitionKey(partition))! }))
  }
  const partitions = await namedPartitions(client, topics)
  if (toOffset === undefined && toDatetime === undefined)
    return partitions.map((partition) => ({ ...partition, offset: ALL_RECORDS }))
  const ends = await offsetsAt(client, partitions, OFFSET_OF.LATEST)
  const since = toDatetime === undefined ? undefined : parseTime('to-datetime', toDatetime)
  const found = since === undefined ? undefined : await offsetsAt(client, partitions, since)
  return partitions.map((partition) => {
    const end = ends.get(partitionKey(partition))!.offset
    const atTime = found?.get(partitionKey(partition))?.offset ?? -1
    const offset = toOffset ?? (atTime < 0 ? end : atTime)
    return { ...partition, offset: Math.min(offset, end) }
  })
}

async function deleteRecords(client: Client, targets: readonly Target[]) {
  const rows: [string, number, number][] = []
  const failed: string[] = []
  for (const [leaderId, led] of groupBy(targets, ({ leaderId }) => leaderId)) {
    const leader = await client.broker(leaderId)
    const { topics } = await leader.send(API_KEY.DELETE_RECORDS, {
      topics: nestedInTopics(led, ({ partition, offset }) => ({ partitionIndex: partition, offset })),
      timeoutMs: client.timeoutMs,
    })
    for (const { name: topic, partitions } of topics) {
      for (const { partitionIndex: partition, lowWatermark, errorCode } of partitions) {
        if (errorCode === ErrorCode.NONE) rows.push([topic, partition, lowWatermark])
        else failed.push(errorText(partitionText({ topic, partition }), errorCode))
      }
    }
  }
  rows.sort((one, other) =>
    byTopicAndPartition({ topic: one[0], partition: one[1] }, { topic: other[0], partition: other[1] }),
  )
  return { rows, failed }
}

const readOffsetFile = (path: string) =>
  readPartitionFile<{ offset: number }>(path, 'has no offsets', {
    offset: { expected: 'the first offset to keep, or -1 to delete all records', accepts: Number.isSafeInteger },
  })
