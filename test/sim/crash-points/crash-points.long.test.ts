import t from 'tap'
import { runCrashPoints } from './crash-points.ts'

t.test('logs recover correctly after a crash at any disk operation', async (t) => {
  for (let seed = 1; seed <= 10; seed++) {
    const { violation, crashPoints } = await runCrashPoints(seed)
    t.equal(violation, undefined, `seed ${seed}`)
    t.ok(crashPoints > 50)
  }
})
