import type { Client } from '../../../tools/client/client.ts'
import { openTransactions, withoutCoordinator } from '../../../tools/client/open-transactions.ts'
import type { LedPartition } from '../../../tools/client/topic-partitions.ts'
import type { ArgumentsOf, ClusterArgv } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { jsonLine, jsonOption } from '../common/json.ts'
import { tabbedTable } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'

const MINUTE_MS = 60_000

type FindHangingArguments = ArgumentsOf<typeof findHangingOptions>

export const findHangingOptions = (yargs: ClusterArgv) =>
  yargs
    .option('topic', { type: 'string', describe: 'only partitions of this topic' })
    .option('partition', { type: 'number', describe: 'only this partition of --topic' })
    .option('broker-id', { type: 'number', describe: 'ask this broker about its replicas [default: the leaders]' })
    .option('max-transaction-timeout', {
      type: 'number',
      default: 15,
      describe: 'only open transactions whose last record is older than this many minutes',
    })
    .options(jsonOption)

const COLUMNS = [
  'Topic',
  'Partition',
  'ProducerId',
  'ProducerEpoch',
  'CoordinatorEpoch',
  'StartOffset',
  'LastTimestamp',
  'Duration(min)',
]

/**
 * Prints hanging transactions: those that are still open in a partition without their coordinator knowing. They never
 * end by themselves, because the coordinator will not write their marker.
 */
export async function findHanging(args: FindHangingArguments): Promise<void> {
  if (args.partition !== undefined && args.topic === undefined) throw new CommandError('--partition needs --topic.')
  const hanging = await withClient(args.bootstrapServer, async (client) => {
    const open = await openTransactions(client, await partitionsOf(client, args))
    const old = open.filter(({ lastTimestamp }) => ageMs(lastTimestamp) > args.maxTransactionTimeout * MINUTE_MS)
    return old.length === 0 ? [] : withoutCoordinator(client, old)
  })
  const rows = hanging.map((one) => [
    one.topic,
    one.partition,
    String(one.producerId),
    one.producerEpoch,
    one.coordinatorEpoch,
    one.startOffset,
    one.lastTimestamp,
    Math.floor(ageMs(one.lastTimestamp) / MINUTE_MS),
  ])
  process.stdout.write(args.json ? jsonLine(hanging) : tabbedTable(COLUMNS, rows))
}

const ageMs = (timestamp: number): number => Date.now() - timestamp

/**
 * Returns the partitions to search for hanging transactions. In each result, `leaderId` is the broker to ask for the
 * partition's open transactions: `brokerId` if it is given, and otherwise the partition's leader.
 */
async function partitionsOf(
  client: Client,
  { topic, partition, brokerId }: FindHangingArguments,
): Promise<LedPartition[]> {
  const topics = await client.topics(topic === undefined ? null : [topic])
  return topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ partitionIndex }) => partition === undefined || partitionIndex === partition)
      .filter(({ replicaNodes }) => brokerId === undefined || replicaNodes.includes(brokerId))
      .map(({ partitionIndex, leaderId }) => ({
        topic: name,
        partition: partitionIndex,
        leaderId: brokerId ?? leaderId,
      })),
  )
}
