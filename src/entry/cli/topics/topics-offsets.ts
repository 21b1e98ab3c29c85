import type { Client } from '../../../tools/client/client.ts'
import { OFFSET_OF, tryOffsetsAt } from '../../../tools/client/offsets.ts'
import { type LedPartition, partitionKey } from '../../../tools/client/topic-partitions.ts'
import type { ArgumentsOf, ClusterArgv } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { jsonOption } from '../common/json.ts'
import { table } from '../common/options.ts'
import { parseTime } from '../common/times.ts'
import { withClient } from '../common/with-client.ts'
import { chosenPartitions, partitionNames } from './topic-names.ts'

/**
 * Maps the keywords of --time, such as `latest`, to the special timestamps of ListOffsets. The keywords are the same as
 * in kafka-get-offsets.
 */
const NAMED_TIMES: ReadonlyMap<string, number> = new Map([
  ['latest', OFFSET_OF.LATEST],
  ['earliest', OFFSET_OF.EARLIEST],
  ['max-timestamp', OFFSET_OF.MAX_TIMESTAMP],
])

export const offsetsOptions = (yargs: ClusterArgv) =>
  partitionNames(yargs)
    .option('time', {
      type: 'string',
      describe: 'offset of the first record at or after 2026-01-31T18:30:00 (UTC), or earliest, latest, max-timestamp',
    })
    .options(jsonOption)

type Row = Pick<LedPartition, 'topic' | 'partition'> & Readonly<Record<string, number | string | null>>

/**
 * Implements `odradek topics offsets`, which prints both the start offset and the end offset of each partition. Apache
 * Kafka's kafka-get-offsets needs two runs to print both. With --time, this command prints the offset at the given time
 * instead.
 */
export async function showOffsets(args: ArgumentsOf<typeof offsetsOptions>): Promise<void> {
  const { bootstrapServer, time, json } = args
  const timestamp = time === undefined ? undefined : (NAMED_TIMES.get(time) ?? parseNumberOrTime(time))
  const { rows, failed } = await withClient(bootstrapServer, async (client) => {
    const partitions = await chosenPartitions(client, args)
    return timestamp === undefined ? bothEnds(client, partitions) : atTime(client, partitions, timestamp)
  })
  const columns = timestamp === undefined ? ['START-OFFSET', 'END-OFFSET'] : ['OFFSET', 'TIMESTAMP']
  const cells = rows.map((row) => Object.values(row).map((value) => value ?? '-'))
  process.stdout.write(json ? `${JSON.stringify(rows)}\n` : table(['TOPIC', 'PARTITION', ...columns], cells))
  if (failed.length > 0) throw new CommandError([...new Set(failed)].join('\n'))
}

/**
 * Parses a time. The values -1, -2 and -3 have special meanings in ListOffsets, so they are passed through as numbers.
 */
const parseNumberOrTime = (text: string): number => (/^-[123]$/.test(text) ? Number(text) : parseTime('time', text))

async function bothEnds(client: Client, partitions: readonly LedPartition[]) {
  const first = await tryOffsetsAt(client, partitions, OFFSET_OF.EARLIEST)
  const last = await tryOffsetsAt(client, partitions, OFFSET_OF.LATEST)
  const rows = partitions.map((one): Row => {
    const key = partitionKey(one)
    const { topic, partition } = one
    const startOffset = first.found.get(key)?.offset ?? null
    return { topic, partition, startOffset, endOffset: last.found.get(key)?.offset ?? null }
  })
  return { rows, failed: [...first.failed, ...last.failed] }
}

async function atTime(client: Client, partitions: readonly LedPartition[], time: number) {
  const { found, failed } = await tryOffsetsAt(client, partitions, time)
  const rows = partitions.map((one): Row => {
    const { topic, partition } = one
    const { offset = -1, timestamp = -1 } = found.get(partitionKey(one)) ?? {}
    return {
      topic,
      partition,
      offset: offset < 0 ? null : offset,
      timestamp: timestamp < 0 ? null : new Date(timestamp).toISOString(),
    }
  })
  return { rows, failed }
}
