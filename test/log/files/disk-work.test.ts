import t from 'tap'
import { call, DiskWorker } from '../../../src/log/files/disk-work.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'

t.test('work whose call was skipped is given up, even if it is wanted again', async (t) => {
  const time = new ManualTime()
  const steps: string[] = []
  function* work() {
    try {
      yield* call({ now: () => {}, later: async () => void steps.push('call') })
      steps.push('after the call')
    } finally {
      steps.push('end')
    }
  }
  let questions = 0
  await new DiskWorker(time, time).run(work(), { isWanted: () => ++questions !== 2 })
  t.same(steps, ['end'])
})
