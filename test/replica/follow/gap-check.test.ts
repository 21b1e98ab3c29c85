import t from 'tap'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { filler } from '../../../src/log/state/damage/copies.ts'
import { checkGaps, hasUnexplainedGap } from '../../../src/replica/follow/gap-check.ts'
import { offsets, storedAt } from '../world.ts'

const inEpoch = (epoch: number, ...bases: number[]) => bases.map((offset) => storedAt(offset, epoch))

t.test('only a gap below the high watermark of a topic that is not compacted needs an explanation', async (t) => {
  const hasGap = (bases: number[], highWatermark: number, policy = 'delete', compactedTo = -1) => {
    const log = { logEndOffset: 1, config: { 'cleanup.policy': [policy] }, mayHaveGaps: true }
    const records = Buffer.concat(inEpoch(0, ...bases).map(({ bytes }) => bytes))
    return hasUnexplainedGap({ log } as never, records, { highWatermark, compactedTo } as never)
  }
  t.notOk(hasGap([2], 9, 'delete', 0), 'nor one of a leader that says that its log was compacted')
  t.strictSame([hasGap([2], 2), hasGap([1, 3], 3)], [true, true])
  t.strictSame(
    [hasGap([2], 1), hasGap([1, 3], 2), hasGap([1, 2], 9), hasGap([2], 9, 'compact')],
    [false, false, false, false],
  )
})

t.test('what a follower appends of the offsets 0, 2 and 4 depends on the third replica', async (t) => {
  const cases: [what: string, isInSync: boolean, copy: BatchView[] | undefined, appended: number[]][] = [
    ['in sync and silent', true, undefined, []],
    ['out of sync and silent', false, undefined, [0, 2, 4]],
    ['no copy', true, [], [0, 2, 4]],
    ['the same gaps', true, inEpoch(1, 0, 2, 4), [0, 2, 4]],
    ['an answer that ends before the second gap', true, inEpoch(1, 0, 2), [0, 2]],
    ['an empty batch in the gap', true, [storedAt(0, 1), filler(1, 2, 1), ...inEpoch(1, 2, 4)], [0, 2, 4]],
    ['records in the gap, and past the fetched ones', true, inEpoch(1, 0, 1, 2, 4, 5), [0, 1, 2, 4]],
    ['records in the first gap, and a gap of its own after them', true, inEpoch(1, 0, 1, 4), [0, 1]],
    ['a gap of its own, and records in the second gap', true, inEpoch(1, 0, 3, 4), [0, 2]],
    ['in sync, in an older epoch', true, inEpoch(0, 0, 1), [0, 1]],
    ['out of sync, in the same epoch', false, inEpoch(1, 0, 1), [0, 1]],
    ['out of sync, in an older epoch', false, inEpoch(0, 0, 1), [0, 2, 4]],
  ]
  for (const [what, isInSync, copy, appended] of cases) {
    const peers = { of: () => [1, 3], read: async (id: number) => (id === 3 && copy ? { batches: copy } : undefined) }
    const state = { partition: { leader: 1, isr: isInSync ? [1, 3] : [1] }, fetchOffset: 0 }
    const { records } = await checkGaps(peers as never, state as never, inEpoch(1, 0, 2, 4))
    t.strictSame(records ? offsets([records]) : [], appended, what)
  }
  t.strictSame(await checkGaps({} as never, {} as never, []), {}, 'all fetched batches have an unknown epoch')
})

t.test('the gaps in the copy of a third replica are compared with a fourth', async (t) => {
  const appended = async (third: number[], fourth?: number[]) => {
    const read = async (id: number) =>
      id === 3 ? { batches: inEpoch(0, ...third) } : fourth && { batches: inEpoch(0, ...fourth) }
    const state = { partition: { leader: 1, isr: [1, 3, 4] }, fetchOffset: 0 }
    const { records } = await checkGaps({ of: () => [3, 4], read } as never, state as never, inEpoch(0, 2))
    return records && offsets([records])
  }
  t.strictSame(await appended([1, 2], [0, 1, 2]), [0, 1, 2])
  t.strictSame(await appended([1, 2]), undefined)
  t.strictSame(await appended([0, 1, 2]), [0, 1, 2], 'a copy without gaps needs no further answer')
})
