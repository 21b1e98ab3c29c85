import t from 'tap'
import { DelayedRemovals } from '../../../../src/log/shared/space/delayed-removals.ts'
import { ManualTime } from '../../../../src/testing/manual-time.ts'

function waiting() {
  const time = new ManualTime()
  const removals = new DelayedRemovals(time)
  const removed: string[] = []
  removals.add(100, () => removed.push('early'))
  removals.add(200, () => removed.push('late'))
  time.advance(100)
  return { time, removals, removed }
}

t.test('each file is removed once, after its delay or as soon as the space is needed', async (t) => {
  const { time, removals, removed } = waiting()
  t.same(removed, ['early'])
  removals.runNow()
  t.same(removed, ['early', 'late'])
  removals.runNow()
  time.advance(1000)
  t.same(removed, ['early', 'late'])
})

t.test('a cancelled removal leaves its file and no timer', async (t) => {
  const { time, removals, removed } = waiting()
  removals.cancel()
  removals.runNow()
  t.same([removed, time.pending], [['early'], 0])
})
