import t from 'tap'
import { Scheduler } from '../../../src/base/scheduling/scheduler.ts'
import type { Checkpoints } from '../../../src/log/dirs/checkpoints.ts'
import { RemovalCheckpoints } from '../../../src/log/dirs/removal-checkpoints.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'

t.test('deleting many logs rewrites the checkpoint files at most once a second', async (t) => {
  const time = new ManualTime()
  let writes = 0
  const writeIfRoom = async (name: string) => {
    if (name === 'logStart') writes++
  }
  const removals = new RemovalCheckpoints({ writeIfRoom } as unknown as Checkpoints, time, new Scheduler(time))
  for (let turn = 0; turn < 500; turn++) {
    removals.logRemoved()
    time.advance(1)
  }
  t.equal(writes, 1)
  time.advance(5000)
  t.equal(writes, 2, 'the last removals are written too')
})
