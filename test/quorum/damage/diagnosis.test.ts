import t from 'tap'
import { diagnose } from '../../../src/quorum/damage/diagnosis.ts'
import { topic } from '../cluster.ts'
import { LogFiles } from '../log-files.ts'

t.test('a damaged snapshot is a loss only if it reaches beyond the intact metadata', async (t) => {
  const snapshot = { epoch: 1, endOffset: 10 }
  const isLoss = (end: number) => {
    const survey = { snapshot, segments: [], runs: [], damagedSnapshots: [{ file: 'f', reason: 'damaged', end }] }
    return diagnose('/log', survey as never, snapshot).loss !== undefined
  }
  t.strictSame([9, 10, 11].map(isLoss), [false, false, true])
})

t.test('without a record of the last sync, a last batch whose epoch has decreased is a loss', async (t) => {
  const files = new LogFiles()
  files.segment(0, [2, topic('a')])
  files.segment(2, [topic('b')], { epoch: 1 })
  t.hasStrict(diagnose(files.logDir, files.survey, undefined), { end: { epoch: 2, endOffset: 2 }, loss: { start: 2 } })
})
