import fc from 'fast-check'
import t from 'tap'
import { buildMarker } from '../../../protocol/records/control.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { Log } from '../../../src/log/log.ts'
import { batch, batchOf, LogWorld, NOW_MS } from '../world.ts'

const CONFIG = { 'index.interval.bytes': 150 }

function stateOf({ producers, segments, logEndOffset }: Log) {
  const entries = [...producers.producers.values()].sort((one, other) => one.producerId - other.producerId)
  const { firstUnstableOffset } = producers
  const { maxTimestamp, txnIndex } = segments.at(-1)!
  return JSON.stringify({ entries, firstUnstableOffset, logEndOffset, maxTimestamp, aborts: [...txnIndex.from(0)] })
}

const writes = fc.record({
  producerId: fc.nat(3),
  kind: fc.constantFrom('data', 'data', 'commit', 'abort'),
  bumpsEpoch: fc.boolean(),
  timestamp: fc.integer({ min: NOW_MS, max: NOW_MS + 5 }),
})

function write(w: LogWorld, all: readonly (typeof writes extends fc.Arbitrary<infer Write> ? Write : never)[]): void {
  for (const { producerId, kind, bumpsEpoch, timestamp } of all) {
    const { epoch = 0, lastSequence = -1 } = w.log.producers.producers.get(producerId) ?? {}
    const producer = { producerId, producerEpoch: epoch + Number(bumpsEpoch && kind !== 'data'), timestamp }
    const records =
      kind === 'data'
        ? batch({ ...producer, baseSequence: lastSequence + 1, isTransactional: producerId > 0 })
        : buildMarker({ ...producer, coordinatorEpoch: w.log.logEndOffset, isCommit: kind === 'commit' })
    w.append(records, { origin: 'coordinator' })
  }
}

t.test(
  'a truncated log goes on like one that never had the removed batches, wherever its high watermark is',
  async (t) => {
    const some = fc.array(writes, { maxLength: 12 })
    const property = fc.asyncProperty(some, some, some, fc.nat(16), async (kept, removed, later, highWatermark) => {
      const [cut, model] = [new LogWorld(CONFIG), new LogWorld(CONFIG)]
      write(cut, [...kept, ...removed])
      write(model, kept)
      for (const { log } of [cut, model]) log.highWatermark = highWatermark
      await cut.log.truncate({ kind: 'cut', to: kept.length })
      const wasEqual = stateOf(cut.log) === stateOf(model.log)
      for (const w of [cut, model]) write(w, later)
      return wasEqual && stateOf(cut.log) === stateOf(model.log)
    })
    await t.resolves(fc.assert(property, { numRuns: 60 }))
  },
)

t.test('a cut is synced before a new leader epoch or record can follow it', async (t) => {
  for (const lead of [(w: LogWorld) => w.log.assignEpoch(1, 2), (w: LogWorld) => w.append(batchOf(100))]) {
    const w = new LogWorld()
    for (let i = 0; i < 5; i++) w.append(batchOf(100))
    await w.log.flush()
    await w.log.truncate({ kind: 'cut', to: 2 }, { isWanted: () => w.log.logEndOffset === 5 })
    lead(w)
    w.log.abandon()
    w.disk.crash('synced')
    t.equal(w.open().logEndOffset, 2)
  }
})

t.test('a truncation is given up if a record is appended meanwhile', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 5; i++) w.append(batch())
  const truncating = w.log.truncate({ kind: 'cut', to: 2 })
  w.append(batch())
  t.same([await truncating, w.log.logEndOffset], [false, 6])
})

t.test('records that are set aside are reported once, in the step of the first cut', async (t) => {
  const errors = t.capture(silentLogger, 'error')
  for (const [count, to] of [
    [2, 1],
    [2, 0],
    [80, 1],
  ] as const) {
    const w = new LogWorld({ 'internal.segment.bytes': 200 })
    for (let i = 0; i < count; i++) w.append(batchOf(100))
    const reports: number[] = []
    await w.log.truncate({ kind: 'cut', to }, { keepAs: 'diverged', afterCut: () => reports.push(errors().length) })
    t.same([reports[0], Math.max(...reports.slice(1), errors().length)], [1, 0])
  }
})
