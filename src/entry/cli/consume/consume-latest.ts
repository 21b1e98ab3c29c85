import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import { memoryBytes } from '../../../base/system/memory.ts'
import { limitYoungGeneration } from '../../../base/system/young-generation.ts'
import { count, printable } from '../../../base/words.ts'
import type { Client } from '../../../tools/client/client.ts'
import { heldBackText, heldBackUntil, transactionalIdAt } from '../../../tools/client/held-back.ts'
import { ISOLATION } from '../../../tools/client/offsets.ts'
import { retrying } from '../../../tools/client/retry.ts'
import { namedPartitions, partitionKey, type TopicPartition } from '../../../tools/client/topic-partitions.ts'
import { type Position, TopicReader } from '../../../tools/client/topic-reader.ts'
import { LatestRecords, TooManyKeysError } from '../../../tools/records/latest.ts'
import { CommandError } from '../common/command-error.ts'
import { progress, warn } from '../common/progress.ts'
import { readerOptions } from './consume-loops.ts'
import type { Printer } from './consume-printer.ts'
import { type Range, startPositions } from './consume-range.ts'

const POLL_MS = 100
const NOTICE_AFTER_LOOKS = 30

/** Reads to the end, and then prints what compaction would leave. */
export async function consumeLatest(
  client: Client,
  range: Range,
  printer: Printer,
  names: readonly string[],
): Promise<void> {
  const partitions = await retrying(client, () => namedPartitions(client, names))
  // Each new key survives, which would make V8 enlarge the young generation to 96 MiB.
  limitYoungGeneration(memoryBytes())
  const latest = new LatestRecords()
  const fold = async (positions: readonly Position[]) => {
    for await (const { position, records } of new TopicReader(client, positions, readerOptions(range)).toEnd()) {
      latest.add(position, records)
      progress(count(latest.size, 'live key'))
    }
  }
  try {
    await awaitHeldBack(client, partitions, range)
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

/** Waits until the records that are committed by now can be read. Without them the result would be an outdated state. */
async function awaitHeldBack(client: Client, partitions: readonly TopicPartition[], range: Range): Promise<void> {
  const endsOf = (isolationLevel: Range['isolationLevel']) =>
    startPositions(client, partitions, { ...range, start: { kind: 'end' }, isolationLevel })
  const needed = await retrying(client, async () => {
    const [all, stable] = await Promise.all([endsOf(ISOLATION.READ_UNCOMMITTED), endsOf(ISOLATION.READ_COMMITTED)])
    const ends: number[] = []
    // With --until, `end` lies before `offset`. The markers of earlier records may lie between them.
    for (const [at, { offset, end }] of all.entries()) {
      const from = stable[at]!.offset
      ends.push(from < end ? Math.min(end, await heldBackUntil(client, stable[at]!, from, offset)) : 0)
    }
    return ends
  })
  const untilMs = performance.now() + client.timeoutMs
  for (let looks = 0; needed.some((end) => end > 0); looks++) {
    const held = (await endsOf(ISOLATION.READ_COMMITTED)).find(({ offset }, at) => offset < needed[at]!)
    if (held === undefined) return
    const isOver = performance.now() >= untilMs
    if (isOver || looks === NOTICE_AFTER_LOOKS) {
      const id = await transactionalIdAt(client, held, held.offset)
      const cause = printable(heldBackText(id, held, held.offset))
      if (!isOver) warn(`still trying: ${cause}.`)
      else
        throw new CommandError(
          `--latest: after ${client.timeoutMs / 1000} s, ${cause}, and committed records are among them. Give a longer ` +
            '--timeout, or end the transaction: see odradek transactions --help.',
        )
    }
    await client.pause(POLL_MS)
  }
}

function* withSources(latest: LatestRecords): Generator<DecodedRecord & TopicPartition, void, void> {
  for (const { topic, partition, record } of latest.records()) yield Object.assign(record, { topic, partition })
}
