import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { DELIVERY_STATE } from '../../../protocol/share/state.ts'
import { acquire, type LogBatch } from '../../../src/replica/share/acquire.ts'
import { InFlightRecords, sizeOf } from '../../../src/replica/share/in-flight.ts'

const { AVAILABLE, ACQUIRED, ACKNOWLEDGED } = DELIVERY_STATE
const SETTINGS = { maxLocks: 12, deliveryLimit: 5 }

const offsetsOf = ({ firstOffset, lastOffset }: { firstOffset: number; lastOffset: number }) =>
  Array.from({ length: sizeOf({ firstOffset, lastOffset }) }, (_, place) => firstOffset + place)

/** Generates the batches of a log. Some are aborted, and there are gaps between them as after compaction. */
const log = fc
  .array(fc.tuple(fc.constantFrom(0, 0, 0, 3, 20), fc.integer({ min: 1, max: 8 }), fc.boolean()), {
    minLength: 1,
    maxLength: 8,
  })
  .map((parts) => {
    let end = 0
    return parts.map(([gap, size, isAborted]): LogBatch => {
      end += gap + size
      return { firstOffset: end - size, lastOffset: end - 1, isAborted }
    })
  })

const step = fc.record({
  maxRecords: fc.integer({ min: 1, max: 10 }),
  batchSize: fc.nat(6),
  isStrict: fc.boolean(),
  batchesRead: fc.integer({ min: 1, max: 4 }),
  /**
   * What the consumer does with each record that it has acquired, in order: accept it (ACKNOWLEDGED), release it
   * (AVAILABLE), or keep it locked (ACQUIRED).
   */
  outcomes: fc.array(fc.constantFrom(ACKNOWLEDGED, AVAILABLE, ACQUIRED), { maxLength: 8 }),
})

t.test(
  'a record cannot be acquired while it is locked, and each acquisition raises its delivery count until the record is accepted',
  async (t) => {
    const property = fc.property(log, fc.array(step, { maxLength: 30 }), (batches, steps) => {
      const records = new InFlightRecords(0)
      const [counts, locked, accepted] = [new Map<number, number>(), new Set<number>(), new Set<number>()]
      const aborted = new Set(batches.filter(({ isAborted }) => isAborted).flatMap(offsetsOf))
      const finish = {
        maxRecords: 5,
        batchSize: 5,
        isStrict: false,
        batchesRead: 2,
        outcomes: new Array(999).fill(ACKNOWLEDGED),
      }
      for (const { batchesRead, outcomes, ...demand } of [...steps, ...new Array<typeof finish>(120).fill(finish)]) {
        const offset = records.nextOffset(SETTINGS.maxLocks) ?? Number.POSITIVE_INFINITY
        const read = batches.filter(({ lastOffset }) => lastOffset >= offset).slice(0, batchesRead)
        const ranges = read.length > 0 ? acquire(records, offset, read, { memberId: 'a', ...demand }, SETTINGS, 0) : []
        assert(!demand.isStrict || ranges.flatMap(offsetsOf).length <= demand.maxRecords)
        for (const range of ranges) {
          for (const one of offsetsOf(range)) {
            assert(!locked.has(one) && !accepted.has(one) && !aborted.has(one), `offset ${one}`)
            assert(one >= read[0]!.firstOffset && one <= read.at(-1)!.lastOffset)
            assert.equal(range.deliveryCount, (counts.get(one) ?? 0) + 1)
            counts.set(one, range.deliveryCount)
            locked.add(one)
          }
        }
        for (const [place, one] of [...locked].slice(0, outcomes.length).entries()) {
          records.setState(records.isolate({ firstOffset: one, lastOffset: one })[0]!, outcomes[place]!)
          if (outcomes[place] !== ACQUIRED) locked.delete(one)
          if (outcomes[place] === ACKNOWLEDGED) accepted.add(one)
        }
        records.advance()
      }
      assert(batches.flatMap(offsetsOf).every((one) => accepted.has(one) || aborted.has(one)))
      assert.equal(records.startOffset, batches.at(-1)!.lastOffset + 1)
    })
    await t.resolves(fc.assert(property, { numRuns: 60 }))
  },
)

t.test('a demand that redelivered records have filled gets no new records of the same batch', async (t) => {
  const records = new InFlightRecords(0)
  const batches = [{ firstOffset: 0, lastOffset: 9, isAborted: false }]
  const demand = { memberId: 'a', maxRecords: 2, batchSize: 10 }
  const take = (isStrict: boolean) => acquire(records, 0, batches, { ...demand, isStrict }, SETTINGS, 0)
  for (const run of records.isolate(take(true)[0]!)) records.setState(run, AVAILABLE)
  t.same(take(false).flatMap(offsetsOf), [0, 1])
})
