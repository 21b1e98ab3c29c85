import assert from 'node:assert/strict'
import fc from 'fast-check'
import t from 'tap'
import type { StateBatch } from '../../../protocol/share/state.ts'
import { combineBatches } from '../../../src/coordinator/share/state-batches.ts'

const offset = fc.nat(30)
const batch = fc.record({ firstOffset: offset, lastOffset: offset, deliveryState: fc.nat(4), deliveryCount: fc.nat(3) })

const rankOf = ({ deliveryCount, deliveryState }: StateBatch) => 10 * deliveryCount + deliveryState
const ranksAt = (batches: readonly StateBatch[], at: number) =>
  batches.filter(({ firstOffset, lastOffset }) => firstOffset <= at && at <= lastOffset).map(rankOf)

t.test('each offset gets its furthest state, in as few sorted batches as possible', async (t) => {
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
  t.doesNotThrow(() => fc.assert(property, { numRuns: 300 }))
})
