import type { FetchResponse } from '../../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchField, LOG_OVERHEAD } from '../../../protocol/records/batch.ts'
import { attempt, type ClusterClient } from '../cluster-client.ts'
import { AbortedTransactions } from '../transactions/aborted-transactions.ts'
import { must } from '../violation.ts'
import type { World } from '../world.ts'
import type { InjectedBatches, ReferenceLog } from './reference-log.ts'
import { intactBatches, recordsOf, type StoredRecord } from './stored-records.ts'

const READ_COMMITTED = 1
const FETCH_BYTES = [400, 65_536, 65_536]

type Answer = FetchResponse['responses'][number]['partitions'][number]

/**
 * A read_committed consumer that asks again after any error. Checks that it gets exactly the committed records, and is
 * led past none of them. Like kafkajs it does not rely on checksums, so a whole batch with a wrong one is a violation.
 */
export class Reader {
  readonly log: ReferenceLog
  position = 0
  /** The records of committed transactions and outside of transactions, since the last seek. */
  delivered: StoredRecord[] = []
  readonly #world: World
  readonly #client: ClusterClient
  readonly #topic: string

  constructor(world: World, client: ClusterClient, topic: string, log: ReferenceLog) {
    this.#world = world
    this.#client = client
    this.#topic = topic
    this.log = log
  }

  seek(offset: number): void {
    this.position = offset
    this.delivered = []
  }

  /** Sends one Fetch. Returns whether the position has advanced. */
  async poll(): Promise<boolean> {
    const [client, topic, fetchOffset] = [this.#client, this.#topic, this.position]
    const { address, topicId, epoch } = (await client.findLeader(topic, 0, () => true))!
    const partitions = [
      { partition: 0, fetchOffset, currentLeaderEpoch: epoch, partitionMaxBytes: client.random.pick(FETCH_BYTES) },
    ]
    const body = {
      maxWaitMs: 0,
      minBytes: 1,
      isolationLevel: READ_COMMITTED,
      topics: [{ topic, topicId, partitions }],
      forgottenTopicsData: [],
    }
    const { injected } = this.log
    const response = await attempt(() => client.request(address, API_KEY.FETCH, body, { timeoutMs: 1000 }))
    const answer = response?.responses[0]?.partitions[0]
    if (answer?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && fetchOffset < this.log.start) {
      this.seek(this.log.start)
      return true
    }
    // Consumers answer this error by jumping to the start or the end of the log, and tell the application nothing.
    must(
      answer?.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE,
      'a committed offset is out of range',
      () => `${this.log.name}: ${address.host} refuses offset ${fetchOffset}`,
    )
    if (answer?.errorCode === ErrorCode.CORRUPT_MESSAGE) this.#world.count('readers: got CORRUPT_MESSAGE')
    if (answer?.errorCode === ErrorCode.NONE) this.#read(answer, address.host, injected ?? this.log.injected)
    else await client.refresh()
    return this.position > fetchOffset
  }

  /** Searches for the time of a record that the leader has just delivered. The result must not lie behind it. */
  async search(): Promise<void> {
    const [client, log, name] = [this.#client, this.log, this.#topic]
    const [record, leader] = [this.delivered.at(-1), client.leader(name, 0)]
    if (record === undefined || leader === undefined || log.injected) return
    const { offset, timestamp } = record
    const partitions = [{ partitionIndex: 0, timestamp: BigInt(timestamp) }]
    const body = { replicaId: -1, isolationLevel: 0, topics: [{ name, partitions }] }
    const answer = await attempt(() => client.request(leader.address, API_KEY.LIST_OFFSETS, body, { timeoutMs: 1000 }))
    const found = answer?.topics[0]?.partitions[0]
    if (found?.errorCode !== ErrorCode.NONE || offset < log.start || !log.isNeeded(record) || log.injected) return
    this.#world.count('searches by time')
    must(
      found.offset >= 0 && found.offset <= offset,
      'a search by time skips a record',
      () => `${log.name}: ${leader.address.host} finds offset ${found.offset} for ${timestamp}, not ${offset}`,
    )
  }

  #read({ records, abortedTransactions }: Answer, host: string, injected: InjectedBatches | undefined): void {
    const aborted = new AbortedTransactions(abortedTransactions)
    let at = 0
    for (const batch of intactBatches(records ?? Buffer.alloc(0))) {
      if (batch.start !== at) break
      if (injected?.has(batch)) {
        this.#world.count(`legal: a reader got ${injected.kind} before the next round`)
        return
      }
      if (
        injected?.offsets?.some(
          ({ start, end }) => start <= this.position && this.position < end && end === batch.baseOffset,
        )
      ) {
        this.#world.count(`legal: a reader was led past ${injected.kind} before the next round`)
        return
      }
      at = batch.end
      const isAborted = aborted.has(batch)
      for (const record of recordsOf(batch)) if (record.offset >= this.position) this.#take(record, isAborted, host)
      this.#skipTo(batch.nextOffset, host)
    }
    const rest = records?.subarray(at) ?? Buffer.alloc(0)
    const isCutOff = rest.length < LOG_OVERHEAD || rest.length < LOG_OVERHEAD + rest.readInt32BE(BatchField.LENGTH)
    must(isCutOff, 'a reader got damaged bytes', () => `${this.log.name}: offset ${this.position} from ${host}`)
  }

  #take({ offset, key, value, control }: StoredRecord, isAborted: boolean, host: string): void {
    this.#skipTo(offset, host)
    const committed = this.log.at(offset)
    const where = () => `${this.log.name}: offset ${offset} from ${host}`
    must(
      committed !== undefined && committed.key === key && committed.value === value,
      'a reader got a wrong record',
      where,
    )
    this.position = offset + 1
    if (control !== undefined) return
    if (isAborted) this.log.expectAbortIfOpen(committed)
    if (!this.log.isAborted(committed)) {
      must(!isAborted || this.log.mayLackAborts.has(host), 'a committed record is read as aborted', where)
      if (isAborted) this.#world.count('outside the promise: committed records hidden by a damaged transaction index')
      this.delivered.push(committed)
    } else if (!isAborted) {
      must(this.log.mayLackAborts.has(host), 'an aborted record is read as committed', where)
      this.#world.count('outside the promise: aborted records read through a damaged transaction index')
    }
  }

  #skipTo(next: number, host: string): void {
    const { log, position } = this
    if (next <= position) return
    must(
      next <= Math.max(log.end, log.givenUpTo) &&
        !log.records.some((record) => record.offset >= position && record.offset < next && log.isNeeded(record)),
      'a reader is led past a record',
      () => `${log.name}: ${host} leads it from offset ${position} to ${next}`,
    )
    this.position = next
  }
}
