import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { type Client, check } from './client.ts'
import { ClientError } from './client-error.ts'
import { type LedPartition, NO_LEADER, nestedInTopics, partitionKey, partitionText } from './topic-partitions.ts'
import { listTransactions, transactionInfo } from './transaction-info.ts'

/** A transaction that has no commit or abort marker in a partition yet. */
export interface OpenTransaction {
  readonly topic: string
  readonly partition: number
  readonly producerId: bigint
  readonly producerEpoch: number
  /**
   * The coordinator epoch of the producer's last transaction marker in the partition, or -1 if there is no such marker.
   */
  readonly coordinatorEpoch: number
  readonly startOffset: number
  /** Time of the producer's last batch in the partition. */
  readonly lastTimestamp: number
}

/**
 * Returns the open transactions in the partitions, as each partition's leader reports them. Throws ClientError if a
 * leader returns an error.
 */
export async function openTransactions(
  client: Client,
  partitions: readonly LedPartition[],
): Promise<readonly OpenTransaction[]> {
  const leaders = Map.groupBy(partitions, ({ leaderId }) => leaderId)
  for (const partition of leaders.get(NO_LEADER) ?? []) check(ErrorCode.LEADER_NOT_AVAILABLE, partitionText(partition))
  const found = await Promise.all([...leaders].map(([brokerId, led]) => openTransactionsAt(client, brokerId, led)))
  return found.flat()
}

async function openTransactionsAt(
  client: Client,
  brokerId: number,
  partitions: readonly LedPartition[],
): Promise<readonly OpenTransaction[]> {
  const broker = await client.broker(brokerId)
  const { topics } = await broker.send(API_KEY.DESCRIBE_PRODUCERS, {
    topics: nestedInTopics(partitions, ({ partition }) => partition).map(({ name, partitions: partitionIndexes }) => ({
      name,
      partitionIndexes,
    })),
  })
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, errorCode, errorMessage, activeProducers }) => {
      check(errorCode, partitionText({ topic, partition }), errorMessage)
      return activeProducers
        .filter(({ currentTxnStartOffset }) => currentTxnStartOffset >= 0)
        .map(({ currentTxnStartOffset, ...producer }) => ({
          topic,
          partition,
          ...producer,
          startOffset: currentTxnStartOffset,
        }))
    }),
  )
}

export type ProducerToAbort = Pick<OpenTransaction, 'producerId' | 'producerEpoch' | 'coordinatorEpoch'>

/**
 * Writes an abort marker directly to one partition, bypassing the transaction's coordinator. Throws ClientError if the
 * partition's leader returns an error.
 */
export async function abortTransaction(
  client: Client,
  led: LedPartition,
  { producerId, producerEpoch, coordinatorEpoch }: ProducerToAbort,
): Promise<void> {
  const { topic, partition } = led
  const marker = {
    producerId,
    producerEpoch,
    // `coordinatorEpoch` is -1 if the partition has no transaction marker of this producer yet. In that case send 0,
    // which is the lowest valid coordinator epoch.
    coordinatorEpoch: Math.max(0, coordinatorEpoch),
    transactionResult: false,
    topics: [{ name: topic, partitionIndexes: [partition] }],
  }
  const leader = await client.broker(led.leaderId)
  const { markers } = await leader.send(API_KEY.WRITE_TXN_MARKERS, { markers: [marker] })
  const result = markers[0]?.topics[0]?.partitions[0]
  if (result === undefined) throw new ClientError(`${partitionText(led)}: the leader did not write the marker.`)
  check(result.errorCode, partitionText(led))
}

/**
 * Finds the hanging transactions: those that are open in a partition but unknown to every coordinator, and so will
 * never be committed or aborted.
 */
export async function withoutCoordinator(
  client: Client,
  open: readonly OpenTransaction[],
): Promise<readonly OpenTransaction[]> {
  const producerIds = [...new Set(open.map(({ producerId }) => producerId))]
  const pending = new Set<string>()
  for (const { transactionalId, producerId } of await listTransactions(client, { producerIds })) {
    const partitions = (await transactionInfo(client, transactionalId))?.partitions ?? []
    for (const partition of partitions) pending.add(`${producerId}/${partition}`)
  }
  return open.filter((one) => !pending.has(`${one.producerId}/${partitionKey(one)}`))
}
