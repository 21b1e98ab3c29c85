import { buildBatch } from '../../../protocol/records/build.ts'
import { buildMarker } from '../../../protocol/records/control.ts'
import { defaultsOf } from '../../../src/base/config.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { LogManager } from '../../../src/log/dirs/log-manager.ts'
import type { Log } from '../../../src/log/log.ts'
import { logConfig } from '../../../src/log/log-config.ts'
import { type TopicConfig, topicConfig } from '../../../src/log/topic-config.ts'
import type { ManualTime } from '../../../src/testing/manual-time.ts'
import type { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import type { Expectation, Outcome, WrittenRecord } from './partition-model.ts'

const DIRS = ['/a', '/b']
const SECOND_MS = 1000
const KEYS = 6
const PRODUCERS = 2

const BROKER_CONFIG = {
  'log.initial.task.delay.ms': 5 * SECOND_MS,
  'log.retention.check.interval.ms': 20 * SECOND_MS,
  'log.cleaner.backoff.ms': 10 * SECOND_MS,
  'log.segment.delete.delay.ms': 5 * SECOND_MS,
}

const TOPIC_CONFIG = {
  'internal.segment.bytes': 800,
  'index.interval.bytes': 200,
  'segment.index.bytes': 240,
  'file.delete.delay.ms': 5 * SECOND_MS,
  'delete.retention.ms': 30 * SECOND_MS,
}

/** The two topics of the workload, with their ids and configs. */
const TOPICS = [
  { topic: 'logged', topicId: 'topic0000000000000001A', config: { 'retention.ms': 60 * SECOND_MS } },
  { topic: 'keyed', topicId: 'topic0000000000000002A', config: { 'cleanup.policy': ['compact'] } },
] as const

/** Holds the log of one partition, and tracks what the workload has written to it. */
class WrittenPartition {
  readonly #definition: (typeof TOPICS)[number]
  readonly #config: TopicConfig
  readonly records = new Map<number, WrittenRecord>()
  readonly outcomes = new Map<number, Outcome>()
  /** The serial number of each producer's open transaction, by producer id. */
  readonly open = new Map<number, number>()
  durable = 0
  start = 0
  /** The log directory that the cluster's metadata assigns to this replica. */
  assigned: string | undefined

  constructor(definition: (typeof TOPICS)[number], flushMessages: number) {
    this.#definition = definition
    const changes = { ...TOPIC_CONFIG, ...definition.config, 'flush.messages': flushMessages }
    this.#config = { ...defaultsOf(topicConfig), ...changes } as TopicConfig
  }

  get topic(): string {
    return this.#definition.topic
  }

  log(logs: LogManager): Log {
    const { topic, topicId } = this.#definition
    const log = logs.getOrCreate(topic, 0, topicId, this.#config)
    this.assigned ??= logs.dirOf(log)?.id
    return log
  }

  expectation(): Expectation {
    return {
      isCompacted: this.#config['cleanup.policy'].includes('compact'),
      records: new Map(this.records),
      outcomes: new Map(this.outcomes),
      durable: this.durable,
      start: this.start,
      deleteRetentionMs: this.#config['delete.retention.ms'],
    }
  }
}

export function openLogs(disk: MemoryDisk, time: ManualTime): Promise<LogManager> {
  return LogManager.start({
    system: { clock: time, timers: time, random: new SeededRandom(1), disk },
    dirs: DIRS,
    config: { ...defaultsOf(logConfig), ...BROKER_CONFIG },
    logger: silentLogger,
    identity: { nodeId: 1 },
  })
}

/** Performs random operations on the logs of two topics. One topic uses retention, and the other uses compaction. */
export class CrashWorkload {
  readonly time: ManualTime
  readonly partitions: readonly WrittenPartition[]
  readonly #random: SeededRandom
  readonly #logs: LogManager
  #transactions = 0
  #values = 0

  constructor(random: SeededRandom, time: ManualTime, logs: LogManager) {
    this.time = time
    this.#random = random
    const flushMessages = random.below(2) === 0 ? 1 : Number.MAX_SAFE_INTEGER
    this.partitions = TOPICS.map((definition) => new WrittenPartition(definition, flushMessages))
    this.#logs = logs
  }

  async step(): Promise<void> {
    const partition = this.partitions[this.#random.below(2)]!
    const kind = this.#random.below(20)
    if (kind < 10) await this.#append(partition)
    else if (kind < 13) await this.#endTransaction(partition)
    else if (kind < 14) partition.log(this.#logs).roll()
    else if (kind < 16) await this.#flush(partition)
    else if (kind < 17) await this.#truncate(partition)
    else if (kind < 18) await this.#move(partition)
    else await this.time.run(this.#random.below(40 * SECOND_MS))
    await this.time.settle()
    for (const each of this.partitions) each.start = each.log(this.#logs).logStartOffset
  }

  async #append(partition: WrittenPartition): Promise<void> {
    const producerId = this.#random.below(PRODUCERS + 1)
    const timeMs = this.time.wallMs()
    const records = Array.from({ length: 1 + this.#random.below(4) }, () => ({
      key: `k${this.#random.below(KEYS)}`,
      value: this.#random.below(4) === 0 ? null : `v${this.#values++}`.padEnd(this.#random.below(100), '.'),
    }))
    // Producer 0 writes without transactions.
    const transaction = producerId === 0 ? undefined : (partition.open.get(producerId) ?? ++this.#transactions)
    const log = partition.log(this.#logs)
    // Continue after the producer's last sequence number in the log, or start at 0 if there is none. A truncation can
    // leave a producer with only a transaction marker, and markers have no sequence number.
    const baseSequence = (log.producers.producers.get(producerId)?.lastSequence ?? -1) + 1
    const batch = buildBatch({
      ...(transaction !== undefined && { producerId, producerEpoch: 0, baseSequence, isTransactional: true }),
      records: records.map(({ key, value }) => ({
        timestamp: timeMs,
        key: Buffer.from(key),
        value: value === null ? null : Buffer.from(value),
      })),
    })
    const { firstOffset } = log.appendAsLeader(batch, { leaderEpoch: 0, origin: 'client', nowMs: timeMs })
    for (const [i, record] of records.entries()) {
      partition.records.set(firstOffset + i, { ...record, timeMs, transaction })
    }
    if (transaction !== undefined) {
      partition.open.set(producerId, transaction)
      partition.outcomes.set(transaction, 'open')
    }
    await this.#write(partition, log)
  }

  async #write(partition: WrittenPartition, log: Log): Promise<void> {
    await log.write()
    log.highWatermark = log.logEndOffset
    partition.durable = Math.max(partition.durable, log.recoveryPoint)
  }

  async #endTransaction(partition: WrittenPartition): Promise<void> {
    const [first] = partition.open
    if (first === undefined) return
    const [producerId, transaction] = first
    const isCommit = this.#random.below(2) === 0
    const nowMs = this.time.wallMs()
    const log = partition.log(this.#logs)
    const marker = buildMarker({ producerId, producerEpoch: 0, isCommit, coordinatorEpoch: 0, timestamp: nowMs })
    log.appendAsLeader(marker, { leaderEpoch: 0, origin: 'coordinator', nowMs })
    partition.open.delete(producerId)
    partition.outcomes.set(transaction, isCommit ? 'committed' : 'aborted')
    await this.#write(partition, log)
  }

  async #flush(partition: WrittenPartition): Promise<void> {
    const log = partition.log(this.#logs)
    await log.flush()
    partition.durable = Math.max(partition.durable, log.recoveryPoint)
  }

  /**
   * Truncates up to three records from the log, unless that would remove transactional records or transaction markers.
   */
  async #truncate(partition: WrittenPartition): Promise<void> {
    const log = partition.log(this.#logs)
    const offset = log.logEndOffset - this.#random.below(4)
    const gone = [...partition.records].filter(([at]) => at >= offset)
    const isPlain = gone.length === log.logEndOffset - offset && gone.every(([, { transaction }]) => !transaction)
    // The compacted range must not be truncated: it holds only committed records, which a real broker never truncates.
    if (!isPlain || offset < Math.max(log.logStartOffset, log.compactedTo ?? 0)) return
    await log.truncate({ kind: 'cut', to: offset })
    for (const at of partition.records.keys()) if (at >= log.logEndOffset) partition.records.delete(at)
    partition.durable = Math.min(partition.durable, log.logEndOffset)
  }

  /**
   * Moves the replica to the other log directory, as the broker would: by copying the log, flushing the copy, assigning
   * the new directory in the metadata, and replacing the old log.
   */
  async #move(partition: WrittenPartition): Promise<void> {
    const current = partition.log(this.#logs)
    const target = this.#logs.dirs.find(({ id }) => id !== this.#logs.dirOf(current)?.id)!
    const future = this.#logs.moves.createFuture(current, target.path)
    if (current.logStartOffset > 0) future.truncateFullyAndStartAt(current.logStartOffset)
    for (const batch of current.batches()) future.appendAsFollower(Buffer.from(batch), { leaderEpoch: 0 })
    if (future.logEndOffset !== current.logEndOffset) {
      this.#logs.deleteFuture(partition.topic, 0)
      return
    }
    await future.write()
    await future.flush()
    partition.assigned = target.id
    this.#logs.moves.replaceWithFuture(partition.topic, 0)
  }
}
