import t from 'tap'
import { PeriodicTasks } from '../../../src/base/scheduling/periodic-tasks.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'

t.test('a task runs once per interval, and never if the interval is not positive', async (t) => {
  const time = new ManualTime()
  const tasks = new PeriodicTasks(time)
  const runs: number[] = []
  tasks.every(10, () => runs.push(time.monotonicMs()))
  tasks.every(0, () => t.fail('interval 0'))
  tasks.every(-1, () => t.fail('interval -1'))
  time.advance(35)
  t.same(runs, [10, 20, 30])
})

t.test('an asynchronous task that has more work runs again at once', async (t) => {
  const time = new ManualTime()
  const tasks = new PeriodicTasks(time)
  const runs: number[] = []
  tasks.everyAsync(10, async () => runs.push(time.monotonicMs()) % 3 !== 0)
  await time.run(25)
  t.same(runs, [10, 10, 10, 20, 20, 20])
})

t.test('no task runs after stop(), not even a task that is scheduled afterwards', async (t) => {
  const time = new ManualTime()
  const tasks = new PeriodicTasks(time)
  const fail = () => t.fail('ran after stop')
  tasks.every(10, fail)
  tasks.after(10, fail)
  tasks.stop()
  tasks.after(10, fail)
  t.equal(time.pending, 0)
  time.advance(50)
})
