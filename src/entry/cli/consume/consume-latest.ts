import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import { count } from '../../../base/words.ts'
import type { Client } from '../../../tools/client/client.ts'
import { retrying } from '../../../tools/client/retry.ts'
import { namedPartitions, partitionKey, type TopicPartition } from '../../../tools/client/topic-partitions.ts'
import { type Position, TopicReader } from '../../../tools/client/topic-reader.ts'
import { LatestRecords, TooManyKeysError } from '../../../tools/records/latest.ts'
import { CommandError } from '../common/command-error.ts'
import { progress, warn } from '../common/progress.ts'
import { readerOptions } from './consume-loops.ts'
import type { Printer } from './consume-printer.ts'
import { type Range, startPositions } from './consume-range.ts'

/** Reads to the end, and then prints what compaction would leave. */
export async function consumeLatest(
  client: Client,
  range: Range,
  printer: Printer,
  names: readonly string[],
): Promise<void> {
  const partitions = await retrying(client, () => namedPartitions(client, names))
  const latest = new LatestRecords()
  const fold = async (positions: readonly Position[]) => {
    for await (const { position, records } of new TopicReader(client, positions, readerOptions(range)).toEnd()) {
      latest.add(position, records)
      progress(count(latest.size, 'live key'))
    }
  }
  try {
    const positions = await startPositions(client, partitions, range)
    await fold(positions)
    // Compaction may have removed a record meanwhile, in favour of one that lies past the end of the first pass.
    const reached = new Map(positions.map((one) => [partitionKey(one), one.offset]))
    await fold(await startPositions(client, partitions, { ...range, start: { kind: 'end' } }, reached))
  } catch (cause) {
    if (!(cause instanceof TooManyKeysError)) throw cause
    throw new CommandError(`--latest: ${cause.message}. Read fewer partitions at a time, with --partition.`, { cause })
  }
  await printer.write(withSources(latest), (record) => record)
  printer.summarize()
  if (latest.keyless > 0) warn(`--latest has left out ${count(latest.keyless, 'record')} without a key.`)
}

function* withSources(latest: LatestRecords): Generator<DecodedRecord & TopicPartition, void, void> {
  for (const { topic, partition, record } of latest.records()) yield Object.assign(record, { topic, partition })
}
