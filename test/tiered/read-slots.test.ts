import t from 'tap'
import { Scheduler } from '../../src/base/scheduling/scheduler.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { ReadSlots } from '../../src/tiered/read/read-slots.ts'

/** Returns slots whose reads take 500 ms. `ask` resolves with the result, if that is there in time. */
function slowStore() {
  const time = new ManualTime()
  const slots = new ReadSlots<{ key: string }>(time, new Scheduler(time))
  const started: string[] = []
  const read = (key: string) => {
    started.push(key)
    return new Promise<{ key: string }>((resolve) => time.after(500, () => resolve({ key })))
  }
  const ask = async (key: string, waitMs = 1) => {
    const result = slots.run(key, time.monotonicMs() + waitMs, () => read(key))
    await time.run(waitMs + 20)
    return result
  }
  return { time, slots, started, ask }
}

t.test('a read that outlasts its request serves the next request, and only that one', async (t) => {
  const { time, started, ask } = slowStore()
  t.equal(await ask('a'), undefined)
  await time.run(500)
  t.same([await ask('a'), started], [{ key: 'a' }, ['a']])
  t.same([await ask('a'), started], [undefined, ['a', 'a']])
})

t.test('results that no reader collects give way to other reads after two seconds', async (t) => {
  const { time, slots, ask } = slowStore()
  for (let reader = 0; reader < 20; reader++) await ask(`gone-${reader}`)
  t.equal(await ask('new', 1000), undefined)
  t.equal(slots.size, 20)
  await time.run(2000)
  t.same(await ask('new', 1000), { key: 'new' })
  t.equal(slots.size, 0)
})
