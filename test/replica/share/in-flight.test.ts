import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { InFlightRecords, type Run, sizeOf } from '../../../src/replica/share/in-flight.ts'

const STATES = [0, 1, 2, 3, 4]
const step = fc.record({
  kind: fc.constantFrom('extend', 'set', 'set', 'begin write', 'end write', 'advance', 'drop', 'join'),
  offsets: fc.uniqueArray(fc.nat(40), { minLength: 1, maxLength: 6 }).map((all) => all.sort((a, b) => a - b)),
  state: fc.constantFrom(...STATES),
})

t.test(
  'after any sequence of changes, the ranges of in-flight records have no gaps, and agree with the count of records in each state',
  async (t) => {
    const property = fc.property(fc.array(step, { size: 'medium' }), (steps) => {
      const records = new InFlightRecords(0)
      const writing: Run[] = []
      for (const { kind, offsets, state } of steps) {
        const ranges = offsets.map((offset) => ({ firstOffset: offset, lastOffset: offset }))
        records.split(records.cutsFor(ranges))
        const runs = ranges
          .flatMap((range) => records.overlapping(range))
          .filter(({ pending }) => pending === undefined)
        assert(runs.every((run) => sizeOf(run) === 1))
        if (kind === 'extend') records.extendTo(offsets.at(-1)!, state)
        if (kind === 'set') for (const run of runs) records.setState(run, state)
        if (kind === 'begin write') for (const run of runs) records.setState(run, 1, state)
        if (kind === 'begin write') writing.push(...runs)
        if (kind === 'end write') for (const run of writing.splice(0)) records.setState(run, run.pending!)
        if (kind === 'advance') records.advance()
        const { startOffset } = records
        if (kind === 'drop') records.dropBefore(offsets[0]!)
        const isDone = [2, 4].includes(records.runs[0]?.deliveryState ?? 0)
        assert(records.startOffset === startOffset || !isDone, 'the start moves past finished records')
        const count = records.endOffset - records.startOffset
        const available = records.runs.find(({ deliveryState }) => deliveryState === 0)?.firstOffset
        assert.deepEqual(
          [records.nextOffset(count), records.nextOffset(count + 1)],
          [available, available ?? records.endOffset],
        )
        if (kind === 'join') records.joinDoneRuns()
        assert.deepEqual(
          [records.startOffset, ...records.runs.map(({ lastOffset }) => lastOffset + 1)],
          [...records.runs.map(({ firstOffset }) => firstOffset), records.endOffset],
        )
        const counted = STATES.map(() => 0)
        for (const run of records.runs) counted[run.pending ?? run.deliveryState]! += sizeOf(run)
        assert.deepEqual(
          STATES.map((one) => records.countOf(one)),
          counted,
        )
      }
    })
    await t.resolves(fc.assert(property))
  },
)

t.test('a split into more than a thousand runs keeps the runs before and after it', async (t) => {
  const records = new InFlightRecords(0)
  for (const end of [1, 1200, 1201]) records.extendTo(end)
  const all = [...Array(1201).keys()]
  records.split(all.slice(2, -1))
  t.equal(records.runs.map(({ lastOffset }) => lastOffset).join(), all.join())
})
