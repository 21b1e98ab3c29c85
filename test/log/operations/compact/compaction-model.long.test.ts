import * as fc from 'fast-check'
import t from 'tap'
import { batches } from '../../../../protocol/records/batch.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import { CompactionCancelled } from '../../../../src/log/operations/compact/batch-reader.ts'
import { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { LogWorld } from '../../world.ts'

const CONFIG = {
  'cleanup.policy': ['compact'],
  'internal.segment.bytes': 600,
  'index.interval.bytes': 100,
  'delete.retention.ms': 5000,
}

interface Write {
  offset: number
  value: string | null
  timeMs: number
}

/** Maps each key to the records that a read_committed reader may see for that key, in order. */
type Model = Map<string, Write[]>

type Step =
  | { do: 'put'; records: [key: number, value: number][]; producer: number }
  | { do: 'end'; producer: number; isCommit: boolean }
  | { do: 'compact'; maxKeys: number; killAfter: number }
  | { do: 'wait'; ms: number }
  | { do: 'restart' }

const steps = fc.array(
  fc.oneof(
    {
      weight: 8,
      arbitrary: fc.record({
        do: fc.constant('put' as const),
        // Each record is generated as a pair of numbers for its key and its value. The value 0 stands for a tombstone.
        records: fc.array(fc.tuple(fc.nat(7), fc.nat(3)), { minLength: 1, maxLength: 6 }),
        // Producer 0 writes without transactions.
        producer: fc.nat(2),
      }),
    },
    {
      weight: 3,
      arbitrary: fc.record({
        do: fc.constant('end' as const),
        producer: fc.integer({ min: 1, max: 2 }),
        isCommit: fc.boolean(),
      }),
    },
    {
      weight: 3,
      arbitrary: fc.record({
        do: fc.constant('compact' as const),
        maxKeys: fc.integer({ min: 3, max: 20 }),
        // The number of disk operations after which the process is killed.
        killAfter: fc.oneof(fc.constant(Number.POSITIVE_INFINITY), fc.nat(60)),
      }),
    },
    { weight: 1, arbitrary: fc.record({ do: fc.constant('wait' as const), ms: fc.integer({ min: 1, max: 6000 }) }) },
    { weight: 1, arbitrary: fc.constant({ do: 'restart' as const }) },
  ),
  { minLength: 5, maxLength: 60 },
)

class Workload {
  readonly disk = new MemoryDisk()
  readonly w = new LogWorld(CONFIG, { disk: this.disk })
  readonly model: Model = new Map()
  /** Records of open transactions, by producer. */
  readonly #open = new Map<number, [key: string, write: Write][]>()
  readonly #sequences = new Map<number, number>()
  #sequence = 0

  async run(step: Step): Promise<void> {
    if (step.do === 'put') this.#put(step.records, step.producer)
    else if (step.do === 'end') this.#end(step.producer, step.isCommit)
    else if (step.do === 'compact') await this.#compact(step.maxKeys, step.killAfter)
    else if (step.do === 'wait') await this.w.time.run(step.ms)
    else this.#reopen()
    this.w.log.highWatermark = this.w.log.logEndOffset
  }

  #put(records: [number, number][], producerId: number): void {
    const timeMs = this.w.time.wallMs()
    const writes = records.map(([key, value]): [string, string | null] => [
      `key ${key}`,
      value === 0 ? null : `value ${this.#sequence++}`,
    ])
    const baseSequence = this.#sequences.get(producerId) ?? 0
    this.#sequences.set(producerId, baseSequence + records.length)
    const { firstOffset } = this.w.append(
      buildBatch({
        ...(producerId > 0 && { producerId, producerEpoch: 0, baseSequence, isTransactional: true }),
        records: writes.map(([key, value]) => ({
          timestamp: timeMs,
          key: Buffer.from(key),
          value: value === null ? null : Buffer.from(value),
        })),
      }),
    )
    const written = writes.map(([key, value], i): [string, Write] => [key, { offset: firstOffset + i, value, timeMs }])
    if (producerId > 0) this.#open.set(producerId, [...(this.#open.get(producerId) ?? []), ...written])
    else this.#commit(written)
  }

  #commit(written: readonly [string, Write][]): void {
    for (const [key, write] of written) {
      const writes = [...(this.model.get(key) ?? []), write]
      this.model.set(
        key,
        writes.sort((one, other) => one.offset - other.offset),
      )
    }
  }

  #end(producerId: number, isCommit: boolean): void {
    const timestamp = this.w.time.wallMs()
    const marker = buildMarker({ producerId, producerEpoch: 0, isCommit, coordinatorEpoch: 0, timestamp })
    this.w.append(marker, { origin: 'coordinator' })
    if (isCommit) this.#commit(this.#open.get(producerId) ?? [])
    this.#open.delete(producerId)
  }

  async #compact(maxKeys: number, killAfter: number): Promise<void> {
    const { log } = this.w
    const plan = log.compaction.plan()
    let operations = 0
    this.disk.hook = () => (operations++ < killAfter ? undefined : new Error('killed'))
    try {
      await log.compaction.run(plan, {
        slices: this.w.slices,
        maxKeyBytes: 24 * maxKeys,
        loadFactor: 0.9,
        maxBytesPerSecond: Number.MAX_VALUE,
      })
    } catch (error) {
      // A kill that hits a flush in the background cancels the compaction.
      const isCancelled = error instanceof CompactionCancelled && operations > killAfter
      if ((error as Error).message !== 'killed' && !isCancelled) throw error
    }
    this.disk.hook = undefined
    if (operations > killAfter) this.#reopen()
  }

  #reopen(): void {
    const { compactedTo, recoveryPoint, logStartOffset } = this.w.log
    this.w.reopenUnclean({ recoveryPoint, logStartOffset, ...(compactedTo !== undefined && { compactedTo }) })
  }

  /**
   * Reads the log as a read_committed consumer. Checks that the consumer sees only committed records, and that it sees
   * the latest record of every key. Expired tombstones may be missing.
   */
  check(): void {
    const { log, time } = this.w
    const found = new Map<string, number[]>()
    for (const [key, offset] of this.#read()) found.set(key, [...(found.get(key) ?? []), offset])
    for (const [key, writes] of this.model) {
      const offsets = new Set(writes.map(({ offset }) => offset))
      const stray = (found.get(key) ?? []).find((offset) => !offsets.has(offset))
      if (stray !== undefined) throw new Error(`${key} has a record at ${stray} that was never committed`)
      const last = writes.findLast(({ offset }) => offset < log.lastStableOffset())
      if (last === undefined) continue
      const isLost = found.get(key)?.at(-1) !== last.offset
      const mayBeGone = last.value === null && time.wallMs() - last.timeMs >= CONFIG['delete.retention.ms']
      if (isLost && !mayBeGone) throw new Error(`${key} lacks its last record, at ${last.offset}`)
      if (isLost && found.has(key)) throw new Error(`${key} has an old record after its tombstone was removed`)
    }
    if (log.logEndOffset !== log.segments.at(-1)!.readEndOffset()) throw new Error('the end of the log has moved')
  }

  *#read(): Generator<[key: string, offset: number]> {
    const { log } = this.w
    const aborted = log.segments.flatMap((segment) => segment.txnIndex.entries())
    const end = log.lastStableOffset()
    for (const batch of [...log.batches()].flatMap((buffer) => [...batches(buffer)])) {
      if (batch.isControl || batch.baseOffset >= end) continue
      const { producerId, baseOffset, isTransactional } = batch
      const isAborted = aborted.some(
        (one) => one.producerId === producerId && one.firstOffset <= baseOffset && baseOffset <= one.lastOffset,
      )
      if (isTransactional && isAborted) continue
      for (const { key, offset } of readRecords(batch)) yield [String(key), offset]
    }
  }
}

t.test('a reader of a compacted log finds the last record of each key, also after crashes', async () => {
  await fc.assert(
    fc.property(steps, async (list) => {
      const workload = new Workload()
      for (const step of list) {
        await workload.run(step as Step)
        workload.check()
      }
    }),
    { numRuns: 300 },
  )
})
