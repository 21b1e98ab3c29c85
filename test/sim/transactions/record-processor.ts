import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { ClientProcess } from '../client-process.ts'
import { Consumer } from '../consumer.ts'
import type { History } from '../history.ts'
import { must } from '../violation.ts'
import type { World } from '../world.ts'
import type { TopicPartition } from './batch-sender.ts'
import type { CommittedRecord, CommittedRecords } from './committed-records.ts'
import type { CoordinatorChanges } from './coordinator-changes.ts'
import type { Ledger } from './ledger.ts'
import type { TransactionalClient } from './transactional-client.ts'
import type { ProcessContext } from './transactional-id.ts'

const NO_OFFSET = -1
const NO_EPOCH = -1
const NOTHING = { position: 0, epoch: NO_EPOCH }

/** A group's committed offset, and the leader epoch of the record just before that offset. */
interface Committed {
  readonly position: number
  readonly epoch: number
}

export interface ProcessorOptions {
  readonly client: TransactionalClient
  readonly ledger: Ledger
  readonly history: History
  readonly coordinators: CoordinatorChanges
  readonly groupId: string
  readonly source: TopicPartition
  readonly outputs: readonly TopicPartition[]
  readonly pauseMs: number
}

/** Returns the committed offset of a group, or 0 if there is none. */
export async function fetchOffset(
  process: ClientProcess,
  coordinators: CoordinatorChanges,
  groupId: string,
  source: TopicPartition,
): Promise<Committed> {
  const groups = [{ groupId, topics: [{ name: source.topic, partitionIndexes: [source.partition] }] }]
  const { errorCode, position, epoch } = await process.askCoordinator('group', groupId, async (address) => {
    const body = { groups, requireStable: true }
    const answer = await process.client.request(address, API_KEY.OFFSET_FETCH, body, { version: 9 })
    // As in Apache Kafka, a coordinator that has been replaced can return a stale offset. A real consumer avoids stale
    // offsets by joining the group first. This test client never joins, so it asks the simulator whether the
    // coordinator has been replaced.
    if (coordinators.isOutdated(address)) return { errorCode: ErrorCode.NOT_COORDINATOR, ...NOTHING }
    const group = answer.groups[0]!
    // The response has no topics if it reports an error for the whole group.
    const found = group.topics[0]?.partitions[0]
    return {
      errorCode: group.errorCode || found!.errorCode,
      position: found?.committedOffset ?? NO_OFFSET,
      epoch: found?.committedLeaderEpoch ?? NO_EPOCH,
    }
  })
  must(errorCode === ErrorCode.NONE, 'unexpected error for a group', () => `${groupId}: ${errorName(errorCode)}`)
  return position === NO_OFFSET ? NOTHING : { position, epoch }
}

/** Returns the content of the output record that is written for the input record at this offset. */
const contentFor = ({ topic, partition }: ProcessorOptions['source'], offset: number) =>
  `from ${topic}-${partition}@${offset}`

/**
 * Reads a partition, and writes an output record for each input record. The output records and the consumer's offset
 * are committed in the same transaction (KIP-98). Reading starts at the group's committed offset.
 */
export async function processRecords(
  world: World,
  { process, isStopped }: ProcessContext,
  { client, ledger, history, coordinators, groupId, source, outputs, pauseMs }: ProcessorOptions,
): Promise<void> {
  const { topic, partition } = source
  const { random, name } = process.client
  let inputs: CommittedRecord[] = []
  const consumerFrom = (committed: Committed) => {
    inputs = []
    const onCommitted = (offset: number, value: string) => inputs.push({ offset, value })
    return new Consumer(process.client, history, topic, partition, { ...committed, onCommitted })
  }
  let committed = await fetchOffset(process, coordinators, groupId, source)
  let consumer = consumerFrom(committed)
  for (let number = 0; !isStopped(); number++) {
    await process.sleep(random.below(2 * pauseMs))
    await consumer.poll()
    if (inputs.length === 0 || world.producersPaused) continue
    const isCommitted = await client.transact(ledger.begin(`${name}#${number}`), async (transaction) => {
      const writes = outputs.map((output) => ({ ...output, values: [] as string[] }))
      for (const { offset } of inputs)
        writes[random.below(writes.length)]!.values.push(ledger.write(transaction, contentFor(source, offset)))
      await client.write(writes.filter(({ values }) => values.length > 0))
      await client.commitOffset(groupId, consumer)
      return random.below(4) > 0
    })
    if (isCommitted) committed = { position: consumer.position, epoch: consumer.epoch }
    else consumer = consumerFrom(committed)
    inputs = []
  }
}

/**
 * Checks that each input record below the committed offset has exactly one output record, and that the other input
 * records have none.
 */
export function verifyProcessed(
  source: CommittedRecords,
  committedOffset: number,
  outputs: readonly CommittedRecords[],
): void {
  const prefix = `from ${source.name}@`
  const processed = new Set<number>()
  for (const { records } of outputs) {
    for (const { value } of records) {
      const content = value.slice(value.indexOf(' ') + 1)
      if (!content.startsWith(prefix)) continue
      const offset = Number(content.slice(prefix.length))
      must(!processed.has(offset), 'a record was processed twice', () => `${source.name}: offset ${offset}`)
      must(
        offset < committedOffset,
        'a committed offset is missing',
        () => `${source.name}: ${offset} was processed, but the committed offset is ${committedOffset}`,
      )
      processed.add(offset)
    }
  }
  for (const { offset } of source.records) {
    must(
      offset >= committedOffset || processed.has(offset),
      'a record was not processed',
      () => `${source.name}: ${offset} was not processed, but the committed offset is ${committedOffset}`,
    )
  }
}
