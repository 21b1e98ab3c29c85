import t from 'tap'
import { AdjustableTime, ClockShift } from '../../src/base/adjustable-time.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'

t.test('a timer fires when its delay has passed, whether in real time or by advancing the test clock', async (t) => {
  const real = new ManualTime()
  const shift = new ClockShift()
  const time = new AdjustableTime({ clock: real, timers: real }, shift)
  const done: string[] = []
  time.after(300, () => done.push('c'))
  time.after(100, () => done.push('a'))
  const never = time.after(250, () => done.push('never'))
  time.after(200, () => {
    done.push('b')
    never.cancel()
    time.after(100, () => done.push('d'))
  })
  const startMs = time.wallMs()
  real.advance(100)
  t.same(done, ['a'])
  shift.add(1000, real.wallMs())
  time.runDue()
  t.same(done, ['a', 'b', 'c'])
  t.equal(time.wallMs(), startMs + 1100)
  real.advance(99)
  t.equal(done.length, 3)
  real.advance(1)
  t.same(done, ['a', 'b', 'c', 'd'])
  t.equal(real.pending, 0)
})

t.test(
  'the age of a timestamp is the elapsed real time plus every advance of the test clock since the timestamp was taken',
  async (t) => {
    const real = new ManualTime()
    const shift = new ClockShift()
    const time = new AdjustableTime({ clock: real, timers: real }, shift)
    const before = real.wallMs()
    shift.add(8000, real.wallMs())
    const ofBroker = time.wallMs()
    real.advance(10)
    const after = real.wallMs()
    t.equal(time.ageMs(before - 5), 8015)
    t.equal(time.ageMs(before), 8010, 'a timestamp from the millisecond of the advance')
    t.equal(time.ageMs(after), 0)
    t.equal(time.ageMs(ofBroker), 10)
    real.advance(1)
    shift.add(1000, real.wallMs())
    t.equal(time.ageMs(after), 1001)
    t.equal(time.ageMs(ofBroker), 1011)
  },
)

t.test('a 60 s timer fires after 10 s of real time if the test clock is advanced by 50 s', async (t) => {
  const real = new ManualTime()
  const shift = new ClockShift()
  const time = new AdjustableTime({ clock: real, timers: real }, shift)
  const done: string[] = []
  time.after(60_000, () => done.push('a'))
  const never = time.after(60_000, () => done.push('never'))
  shift.add(50_000, real.wallMs())
  time.runDue()
  never.cancel()
  real.advance(9999)
  t.same(done, [])
  real.advance(1)
  t.same(done, ['a'])
  t.equal(real.pending, 0)
})
