import t from 'tap'
import { diagnose } from '../../../src/quorum/damage/diagnosis.ts'

t.test('a damaged snapshot is a loss only if it reaches beyond the intact metadata', async (t) => {
  const snapshot = { epoch: 1, endOffset: 10 }
  const isLoss = (end: number) => {
    const survey = { snapshot, segments: [], runs: [], damagedSnapshots: [{ file: 'f', reason: 'damaged', end }] }
    return diagnose('/log', survey as never, snapshot).loss !== undefined
  }
  t.strictSame([9, 10, 11].map(isLoss), [false, false, true])
})
