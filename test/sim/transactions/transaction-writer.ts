import { isCleaned } from '../cleanup.ts'
import type { World } from '../world.ts'
import type { PartitionWrite, TopicPartition } from './batch-sender.ts'
import type { ClientTransaction, Ledger } from './ledger.ts'
import type { TransactionalClient } from './transactional-client.ts'
import type { ProcessContext } from './transactional-id.ts'

const MAX_RECORDS = 3
const MAX_PARTITIONS = 3
const MAX_WRITES = 3

export interface TransactionWriterOptions {
  readonly client: TransactionalClient
  readonly ledger: Ledger
  readonly partitions: readonly TopicPartition[]
  readonly timeoutMs: number
  readonly pauseMs: number
}

/** Writes records to several partitions in each transaction, until the process is stopped or fenced. */
export async function writeTransactions(
  world: World,
  { process, isStopped }: Pick<ProcessContext, 'process' | 'isStopped'>,
  { client, ledger, partitions, timeoutMs, pauseMs }: TransactionWriterOptions,
): Promise<void> {
  const { random, name } = process.client
  const newWrites = (transaction: ClientTransaction): PartitionWrite[] => {
    const first = random.below(partitions.length)
    const count = Math.min(partitions.length, 1 + random.below(MAX_PARTITIONS))
    return Array.from({ length: count }, (_, index) => {
      const { topic, partition } = partitions[(first + index) % partitions.length]!
      const values = Array.from({ length: 1 + random.below(MAX_RECORDS) }, () =>
        ledger.write(transaction, topic, { isKept: !isCleaned(topic) }),
      )
      return { topic, partition, values }
    })
  }
  for (let number = 0; !isStopped(); number++) {
    await process.sleep(random.below(2 * pauseMs))
    if (world.producersPaused) continue
    await client.transact(ledger.begin(`${name}#${number}`), async (transaction) => {
      for (let left = 1 + random.below(MAX_WRITES); left > 0; left--) {
        await client.write(newWrites(transaction))
        // The producer sometimes sleeps for longer than the transaction timeout, so that the coordinator aborts the
        // transaction.
        if (random.below(20) === 0) await process.sleep(random.below(2 * timeoutMs))
      }
      return random.below(4) > 0
    })
  }
}
