import type { Client } from '../../../tools/client/client.ts'
import { abortTransaction, openTransactions, type ProducerToAbort } from '../../../tools/client/open-transactions.ts'
import { type LedPartition, namedPartitions, partitionText } from '../../../tools/client/topic-partitions.ts'
import type { ArgumentsOf, ClusterArgv } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { withClient } from '../common/with-client.ts'

type AbortArguments = ArgumentsOf<typeof abortOptions>

export const abortOptions = (yargs: ClusterArgv) =>
  yargs
    .option('topic', { type: 'string', demandOption: true, describe: 'topic of the partition' })
    .option('partition', { type: 'number', demandOption: true, describe: 'partition with the transaction' })
    .option('start-offset', { type: 'number', describe: 'first offset of the transaction; this alone identifies it' })
    .option('producer-id', { type: 'number', describe: 'producer id, instead of --start-offset; needs both epochs' })
    .option('producer-epoch', { type: 'number', describe: 'epoch of its producer' })
    .option('coordinator-epoch', { type: 'number', describe: 'epoch of its coordinator, as find-hanging shows it' })

/** Aborts a transaction in one partition by writing a transaction marker, bypassing the transaction coordinator. */
export async function abort(args: AbortArguments): Promise<void> {
  const { bootstrapServer, topic, partition } = args
  await withClient(bootstrapServer, async (client) => {
    const [led] = await namedPartitions(client, [`${topic}:${partition}`])
    await abortTransaction(client, led!, await producerToAbort(client, led!, args))
  })
}

async function producerToAbort(client: Client, led: LedPartition, args: AbortArguments): Promise<ProducerToAbort> {
  const { startOffset, producerId, producerEpoch, coordinatorEpoch } = args
  if (startOffset !== undefined) {
    const open = (await openTransactions(client, [led])).find((one) => one.startOffset === startOffset)
    if (open === undefined)
      throw new CommandError(`${partitionText(led)}: no open transaction starts at offset ${startOffset}.`)
    return open
  }
  if (producerId === undefined || producerEpoch === undefined || coordinatorEpoch === undefined)
    throw new CommandError(
      'Name the transaction: --start-offset, or --producer-id, --producer-epoch and --coordinator-epoch.',
    )
  return { producerId: BigInt(producerId), producerEpoch, coordinatorEpoch }
}
