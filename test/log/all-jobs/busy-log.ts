import assert from 'node:assert/strict'
import { buildBatch } from '../../../protocol/records/build.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { Log, type LogOptions } from '../../../src/log/log.ts'
import type { TruncationTarget } from '../../../src/log/operations/truncate/truncation.ts'
import { createLogEnvironment, type LogEnvironment } from '../../../src/log/shared/environment.ts'
import type { TopicConfig } from '../../../src/log/topic-config.ts'
import { FetchState } from '../../../src/replica/follow/fetch-state.ts'
import { Partition } from '../../../src/replica/partition.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { BusyTime } from '../../sim/busy-time.ts'
import { delayedBy, slowDisk } from '../../sim/node-system.ts'
import { drawTraits } from '../../sim/traits.ts'
import { configWith, DIR, TOPIC_ID } from '../world.ts'
import { Model } from './model.ts'

/** The log of a follower, with tiny segments on a slow disk, and its model. */
export class BusyLog {
  readonly time = new ManualTime()
  readonly disk = new MemoryDisk({ wallMs: () => this.nowMs })
  readonly model = new Model()
  readonly random: SeededRandom
  readonly environment: LogEnvironment
  partition!: Partition
  /** A search by time and the scrubber are then not held to the model. */
  hasWrongIndex = false
  givenUp = 0
  readonly #config: TopicConfig
  readonly #timestamp: () => number
  #fetch!: FetchState
  #epoch = 0
  #values = 0

  constructor(seed: number) {
    const random = new SeededRandom(seed)
    const timers = new BusyTime(this.time, random, random.pick([3, 20]))
    const delayed = delayedBy(timers, {
      diskMs: () => random.below(random.below(12) === 0 ? 200 : 4),
      actsEarly: () => random.below(2) === 0,
    })
    const disk = slowDisk({ disk: this.disk, host: 'localhost', renaming() {}, written() {} }, delayed)
    const clock = { wallMs: () => this.nowMs, monotonicMs: () => timers.monotonicMs() }
    this.random = random
    this.environment = createLogEnvironment(
      { clock, timers, random, disk, limits: drawTraits(random).limits },
      silentLogger,
    )
    const odd = () => this.nowMs - random.below(800)
    this.#timestamp = random.pick([() => -1, () => this.nowMs, odd])
    this.#config = configWith({
      'cleanup.policy': random.pick([['delete'], ['compact'], ['compact', 'delete']]),
      'internal.segment.bytes': random.pick([250, 600]),
      'index.interval.bytes': random.pick([1, 200]),
      'segment.index.bytes': 240,
      'retention.ms': random.pick([800, 3000]),
      'file.delete.delay.ms': random.pick([0, 100]),
    })
    this.#follow(this.open(DIR))
  }

  get log(): Log {
    return this.partition.log
  }

  get nowMs(): number {
    return Math.floor(this.time.wallMs())
  }

  between(least: number, most: number): number {
    return least + this.random.below(most - least + 1)
  }

  open(dir: string, options: Partial<LogOptions> = {}): Log {
    const { environment } = this
    return Log.open({ environment, dir, topic: 't', partition: 0, topicId: TOPIC_ID, config: this.#config, ...options })
  }

  /** Appends the leader's next batch. An empty log may begin within it, and it may be of an epoch that is not known yet. */
  append(): void {
    const { log, random } = this
    const count = this.between(1, 4)
    const isNew = log.sizeBytes === 0 && this.model.records.length === 0
    const baseOffset = Math.max(0, this.#fetch.fetchOffset - (isNew ? random.below(count) : 0))
    const added = Array.from({ length: count }, (_, place) => ({
      offset: baseOffset + place,
      key: `k${random.below(20)}`,
      value: `v${this.#values++}`,
      timestamp: this.#timestamp(),
      writtenMs: this.nowMs,
    }))
    const isAhead = random.below(8) === 0
    const batch = buildBatch({
      baseOffset,
      leaderEpoch: this.#epoch + Number(isAhead),
      producerId: random.below(3),
      producerEpoch: 0,
      baseSequence: baseOffset,
      codec: random.pick([0, 0, 2, 3] as const),
      records: added.map(({ key, value, timestamp }) => ({
        key: Buffer.from(key),
        value: Buffer.from(value),
        timestamp,
      })),
    })
    assert.equal(this.#fetch.append(batch), !isAhead)
    if (isAhead) return
    this.model.append(added)
    log.write()
    this.partition.written(log.logEndOffset)
    this.partition.future?.wake()
  }

  /** Follows a new leader, which has other records. Yet another election may come before the truncation ends. */
  async truncate(target: TruncationTarget): Promise<void> {
    const { log, model } = this
    const cutModel = () => {
      const isEmptied = target.kind === 'restart' && log.logStartOffset === target.at
      model.cut(isEmptied ? 0 : log.logEndOffset)
    }
    const isCut = target.kind === 'cut'
    if (!isCut) model.leaderStart = target.at
    const endMs = isCut ? this.nowMs + this.random.below(300) : Number.POSITIVE_INFINITY
    const keepAs = this.random.pick([undefined, 'refetched'] as const)
    const isWanted = () => this.nowMs < endMs
    this.#elect()
    if (!(await this.partition.truncate(target, { keepAs, isWanted, afterCut: cutModel }))) {
      assert(!isWanted(), 'housekeeping has made a truncation give up')
      this.givenUp++
    }
    if (isCut && isWanted()) assert(log.logEndOffset <= target.to, `a cut at ${target.to} leaves ${log.logEndOffset}`)
    this.#fetch = new FetchState(this.partition)
  }

  async restart(whileDown: () => void): Promise<void> {
    const { log } = this
    const clean = this.random.below(2) === 0
    if (clean) await log.close()
    else log.abandon()
    const { logStartOffset, logEndOffset, highWatermark, checkpointOffset: recoveryPoint, compactedTo } = log
    whileDown()
    this.#follow(
      this.open(DIR, { clean, logStartOffset, highWatermark, recoveryPoint, ...(compactedTo && { compactedTo }) }),
    )
    assert.deepEqual([this.log.logEndOffset, this.log.damage.ranges], [logEndOffset, []])
  }

  #follow(log: Log): void {
    this.partition = new Partition(log, this.#config, { brokerId: 1 } as never)
    this.#elect()
  }

  #elect(): void {
    const epoch = ++this.#epoch
    const lists = { replicas: [1, 2], isr: [2], adding: [], removing: [], elr: [], lastKnownElr: [], directories: [] }
    this.partition.apply({
      ...lists,
      index: 0,
      leader: 2,
      leaderEpoch: epoch,
      partitionEpoch: epoch,
      leaderRecoveryState: 0,
    })
    this.#fetch = new FetchState(this.partition)
  }
}
