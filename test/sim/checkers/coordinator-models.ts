// Models of the coordinators' states. They share the codecs with the coordinators, but not the replay.
import { isDeepStrictEqual } from 'node:util'
import { decodeShareRecord } from '../../../protocol/share/index.ts'
import type { GroupShard } from '../../../src/coordinator/group/group-shard.ts'
import { groupRecordCodec } from '../../../src/coordinator/group/record-codec.ts'
import type { LoadedBatch } from '../../../src/coordinator/runtime/batches.ts'
import type { ShareShard } from '../../../src/coordinator/share/share-shard.ts'
import { descriptionOf } from '../../../src/coordinator/transaction/listing.ts'
import { transactionRecordCodec } from '../../../src/coordinator/transaction/record-codec.ts'
import type { Transaction } from '../../../src/coordinator/transaction/transaction.ts'
import type { TransactionShard } from '../../../src/coordinator/transaction/transaction-shard.ts'

export interface CoordinatorModel<State> {
  replay(batch: LoadedBatch): void
  /** The state may be ahead by writes that wait for their append. */
  differences(state: State): Iterable<string>
}

const difference = (name: string, held: unknown, logged: unknown): string =>
  `${name} is ${JSON.stringify(held)}, but ${JSON.stringify(logged)} in the log`

function* compare(held: ReadonlyMap<string, unknown>, logged: ReadonlyMap<string, unknown>): Iterable<string> {
  for (const name of new Set([...held.keys(), ...logged.keys()]))
    if (!isDeepStrictEqual(held.get(name), logged.get(name))) yield difference(name, held.get(name), logged.get(name))
}

const TRANSACTION_CODEC = transactionRecordCodec(() => 0)

export class TransactionModel implements CoordinatorModel<TransactionShard> {
  readonly #transactions = new Map<string, unknown>()

  replay({ records }: LoadedBatch): void {
    for (const { key, value } of records) {
      const { transactionalId, transaction } = TRANSACTION_CODEC.decode(key, value)!
      this.#transactions.set(transactionalId, transaction ? descriptionOf(transaction) : undefined)
    }
  }

  differences(state: TransactionShard): Iterable<string> {
    const entryOf = (transaction: Transaction) => [transaction.transactionalId, descriptionOf(transaction)] as const
    return compare(new Map(Array.from(state.all(), entryOf)), this.#transactions)
  }
}

interface Commit {
  readonly name: string
  readonly offset: number | undefined
  readonly position: number
}

export class GroupModel implements CoordinatorModel<GroupShard> {
  readonly #commits = new Map<string, Commit>()
  /** The commits of open transactions, by producer id. */
  readonly #pending = new Map<number, Commit[]>()
  /** The generation or the epoch of each group. */
  readonly #epochs = new Map<string, number>()

  replay({ records, producer, marker }: LoadedBatch): void {
    const commits = (producer && this.#pending.get(producer.producerId)) ?? []
    commits.push(...records.flatMap((record) => this.#read(record)))
    if (producer) this.#pending.set(producer.producerId, marker ? [] : commits)
    if (producer && marker !== 'commit') return
    for (const commit of commits)
      if (commit.position > (this.#commits.get(commit.name)?.position ?? -1)) this.#commits.set(commit.name, commit)
  }

  #read({ key, value, offset: position }: LoadedBatch['records'][number]): Commit[] {
    const record = groupRecordCodec.decode(key, value)!
    if (record.type === 'offset') {
      const offset = record.value ? Number(record.value.offset) : undefined
      return [{ name: `${record.groupId} ${record.topic}-${record.partition}`, offset, position }]
    }
    if (record.type === 'group') this.#epochs.set(record.groupId, record.value?.generation ?? -1)
    else if (record.part === 'group') this.#epochs.set(record.groupId, record.value?.epoch ?? -1)
    return []
  }

  *differences(state: GroupShard): Iterable<string> {
    const held = new Map<string, number>()
    for (const groupId of state.offsets.groupIds())
      for (const { topic, partition, offset } of state.offsets.committedOf(groupId))
        held.set(`${groupId} ${topic}-${partition}`, Number(offset))
    yield* compare(held, new Map(Array.from(this.#commits, ([name, { offset }]) => [name, offset])))
    for (const [groupId, logged] of this.#epochs) {
      // A waiting write may have replaced the group by one of another type, which begins at epoch 0.
      const modern =
        state.committedConsumer(groupId) ?? state.committedShare(groupId) ?? state.committedStreams(groupId)
      const epoch = modern?.header.getCommitted().epoch ?? state.committedClassic(groupId)?.generationId ?? -1
      // A classic group writes a generation only when its assignment arrives.
      if (modern ? epoch !== logged : epoch < logged) yield difference(`the epoch of ${groupId}`, epoch, logged)
      const latest = modern && modern === state.group(groupId) ? modern.header.get().epoch : logged
      if (latest < logged) yield difference(`the latest epoch of ${groupId}`, latest, logged)
    }
  }
}

export class ShareModel implements CoordinatorModel<ShareShard> {
  readonly #last = new Map<string, NonNullable<ReturnType<typeof decodeShareRecord>>>()

  replay({ records }: LoadedBatch): void {
    for (const { key, value } of records) {
      const record = decodeShareRecord(key, value)!
      this.#last.set(JSON.stringify(record.key), record)
    }
  }

  *differences(state: ShareShard): Iterable<string> {
    for (const [name, { key, value }] of this.#last) {
      const start = state.get(key)?.value.startOffset
      if (value && (start === undefined || start < value.startOffset))
        yield difference(`the start of ${name}`, start, value.startOffset)
    }
  }
}
