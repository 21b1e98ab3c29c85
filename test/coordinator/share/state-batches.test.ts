import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import type { StateBatch } from '../../../protocol/share/state.ts'
import { applyBatches, combineBatches } from '../../../src/coordinator/share/state-batches.ts'

const offset = fc.nat(30)
const batch = fc.record({ firstOffset: offset, lastOffset: offset, deliveryState: fc.nat(4), deliveryCount: fc.nat(3) })

const rankOf = ({ deliveryCount, deliveryState }: StateBatch) => 10 * deliveryCount + deliveryState
const ranksAt = (batches: readonly StateBatch[], at: number) =>
  batches.filter(({ firstOffset, lastOffset }) => firstOffset <= at && at <= lastOffset).map(rankOf)

t.test(
  'combineBatches keeps the most advanced delivery state of each offset, in a minimal sorted list of batches',
  async (t) => {
    const property = fc.property(fc.array(batch), offset, (batches, startOffset) => {
      const combined = combineBatches(batches, startOffset)
      for (let at = 0; at <= 30; at++) {
        const ranks = at < startOffset ? [] : ranksAt(batches, at)
        assert.deepEqual(ranksAt(combined, at), ranks.length > 0 ? [Math.max(...ranks)] : [])
      }
      for (const [place, next] of combined.slice(1).entries()) {
        const gap = next.firstOffset - combined[place]!.lastOffset - 1
        assert(gap > 0 || (gap === 0 && rankOf(next) !== rankOf(combined[place]!)))
      }
    })
    await t.resolves(fc.assert(property, { numRuns: 300 }))
  },
)

t.test(
  'merging new state batches into an already merged list gives the same result as merging all old and new batches from scratch',
  async (t) => {
    const property = fc.property(fc.array(batch), fc.array(batch), offset, (earlier, changes, startOffset) => {
      const applied = applyBatches(combineBatches(earlier, 0), changes, startOffset)
      const fields = (batches: StateBatch[]) => batches.map((one) => [one.firstOffset, one.lastOffset, rankOf(one)])
      assert.deepEqual(fields(applied), fields(combineBatches([...earlier, ...changes], startOffset)))
    })
    await t.resolves(fc.assert(property, { numRuns: 300 }))
  },
)

t.test(
  'applying a small change to the state of a share partition reads only a few of its stored state batches',
  async (t) => {
    let reads = 0
    const at = (offset: number) => ({ firstOffset: offset, lastOffset: offset, deliveryState: 2, deliveryCount: 1 })
    const counted = (offset: number) =>
      Object.defineProperty(at(offset), 'lastOffset', { get: () => ++reads && offset })
    const stored = Array.from({ length: 10_000 }, (_, place) => counted(2 * place))
    t.equal(applyBatches(stored, [at(5001)], 0).length, 9999)
    t.ok(reads < 100, `${reads} reads`)
  },
)
