import t from 'tap'
import { Scheduler } from '../../../src/base/scheduling/scheduler.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'

t.test('a task runs once per interval, and never if the interval is not positive', async (t) => {
  const time = new ManualTime()
  const tasks = new Scheduler(time)
  const runs: number[] = []
  tasks.every(10, () => runs.push(time.monotonicMs()))
  tasks.every(0, () => t.fail('interval 0'))
  tasks.every(-1, () => t.fail('interval -1'))
  time.advance(35)
  t.same(runs, [10, 20, 30])
})

t.test('an asynchronous task that has more work runs again at once', async (t) => {
  const time = new ManualTime()
  const tasks = new Scheduler(time)
  const runs: number[] = []
  tasks.everyAsync(10, async () => runs.push(time.monotonicMs()) % 3 !== 0)
  await time.run(25)
  t.same(runs, [10, 10, 10, 20, 20, 20])
})

t.test('no task runs after stop(), not even a task that is scheduled afterwards', async (t) => {
  const time = new ManualTime()
  const tasks = new Scheduler(time)
  const fail = () => t.fail('ran after stop')
  tasks.every(10, fail)
  tasks.after(10, fail)
  tasks.stop()
  tasks.after(10, fail)
  t.equal(time.pending, 0)
  time.advance(50)
})

t.test('a cancelled repetition ends, also from within its task, and the others go on', async (t) => {
  const time = new ManualTime()
  const tasks = new Scheduler(time)
  const runs: string[] = []
  const inside = tasks.every(10, () => {
    runs.push('inside')
    inside.cancel()
  })
  const outside = tasks.every(11, () => runs.push('outside'))
  tasks.every(15, () => runs.push('other'))
  time.advance(25)
  outside.cancel()
  time.advance(20)
  t.same(runs, ['inside', 'outside', 'other', 'outside', 'other', 'other'])
  t.equal(time.pending, 1)
})

t.test('a limited wait has the outcome of work that ends in time, and leaves no timer', async (t) => {
  const time = new ManualTime()
  const tasks = new Scheduler(time)
  const work = (ms: number) => tasks.pause(ms).then(() => ms)
  const results = Promise.all([tasks.atMost(100, work(10)), tasks.atMost(20, work(30))])
  await t.rejects(tasks.atMost(100, Promise.reject(new Error('failed'))), /failed/)
  await time.run(40)
  t.same([await results, time.pending], [[10, undefined], 0])
})

t.test('stop() ends present and later waits, with an error if the scheduler has one', async (t) => {
  const time = new ManualTime()
  const endless = new Promise<never>(() => {})
  const outcomes = async (tasks: Scheduler) => {
    const before = [tasks.pause(10), tasks.atMost(10, endless)]
    tasks.stop()
    const all = [...before, tasks.pause(10), tasks.atMost(10, endless)]
    return Promise.all(all.map((wait) => wait.catch((error: Error) => error.message)))
  }
  t.strictSame(await outcomes(new Scheduler(time)), Array(4).fill(undefined))
  t.strictSame(await outcomes(new Scheduler(time, () => new Error('stopped'))), Array(4).fill('stopped'))
  t.equal(time.pending, 0)
})
