import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { Catalog } from '../../src/tiered/metadata/catalog.ts'
import { gapsIn, pieceAt, piecesFrom } from '../../src/tiered/metadata/lineage.ts'

const END = 12
const OFFSETS = Array.from({ length: END }, (_, offset) => offset)
const PARTITION = { topic: 't', topicId: 'id', partition: 0 }
const DETAILS = { sizeBytes: 1, maxTimestampMs: 0, brokerId: 1, eventTimestampMs: 0, txnIndexEmpty: true }
const offset = fc.nat(END - 1)

/** Returns where the epochs begin in [from, to), for a log that has `epochs[offset]` at each offset. */
const entriesOf = (epochs: number[], from: number, to: number) =>
  OFFSETS.slice(from, to)
    .filter((at) => at === from || epochs[at] !== epochs[at - 1])
    .map((at) => ({ epoch: epochs[at]!, startOffset: at }))

const offsetsOf = (ranges: { start: number; end: number }[]) =>
  ranges.flatMap(({ start, end }) => OFFSETS.slice(start, end))

t.test('the pieces of a log have each of its stored offsets once, and the gaps have the others', async (t) => {
  // The writer of a segment shares the log up to `forkAt`, and has records of a lost epoch from there on.
  const segments = fc.array(
    fc.record({ start: offset, length: fc.integer({ min: 1, max: 6 }), forkAt: fc.nat(2 * END) }),
  )
  const property = fc.property(fc.array(offset, { maxLength: 3 }), segments, offset, (elections, segments, from) => {
    const own = OFFSETS.map((at) => 2 * elections.filter((one) => one <= at).length)
    const catalog = new Catalog(PARTITION)
    const stored = new Set<number>()
    for (const [id, { start, length, forkAt }] of segments.entries()) {
      const end = Math.min(END, start + length)
      const epochs = own.map((epoch, at) => (at < forkAt ? epoch : own[forkAt]! + 1))
      const leaderEpochs = entriesOf(epochs, start, end)
      catalog.assume({
        ...PARTITION,
        ...DETAILS,
        segmentId: `${id}`,
        startOffset: start,
        endOffset: end - 1,
        leaderEpochs,
        customMetadata: null,
      })
      for (const at of OFFSETS.slice(start, Math.min(end, forkAt))) stored.add(at)
    }
    const epochs = entriesOf(own, 0, END)
    const wanted = OFFSETS.slice(from)
    const expected = wanted.filter((at) => stored.has(at))
    assert.deepEqual(offsetsOf(piecesFrom(catalog, epochs, from)), expected)
    assert.deepEqual(
      wanted.filter((at) => pieceAt(catalog, epochs, at)),
      expected,
    )
    assert.deepEqual(
      offsetsOf(gapsIn(catalog, epochs, from, END)),
      wanted.filter((at) => !stored.has(at)),
    )
  })
  await t.resolves(fc.assert(property, { numRuns: 300 }))
})
