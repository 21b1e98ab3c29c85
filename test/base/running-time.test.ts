import t from 'tap'
import { AdjustableTime, ClockShift } from '../../src/base/adjustable-time.ts'
import { RunningTime } from '../../src/base/running-time.ts'
import { stopwatch } from '../../src/base/time.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'

function runningProcess() {
  const real = new ManualTime()
  const lost = new ClockShift()
  const system = new AdjustableTime({ clock: real, timers: real }, lost)
  const time = new RunningTime({ clock: system, timers: system })
  const fired: number[] = []
  const after = (delayMs: number) => time.after(delayMs, () => fired.push(delayMs))
  /** Lets time pass in which no timer runs. */
  const standStill = (ms: number) => {
    lost.add(ms, real.wallMs())
    system.runDue()
  }
  return { real, time, fired, after, standStill }
}

t.test('timers and the monotonic clock leave out a standstill, and the wall clock does not', async (t) => {
  const { real, time, fired, after, standStill } = runningProcess()
  const startMs = time.wallMs()
  const elapsedMs = stopwatch(time)
  for (const delayMs of [10_000, 3000, 2050]) after(delayMs)
  real.advance(2000)
  standStill(75_000)
  t.same([fired, time.monotonicMs(), time.wallMs() - startMs], [[2050], 2100, 77_000])
  t.equal(elapsedMs(), 77_000)
  real.advance(899)
  t.same(fired, [2050])
  real.advance(7001)
  t.same(fired, [2050, 3000, 10_000])
  t.same([time.standstillSince(startMs), time.standstillSince(startMs + 77_000)], [74_900, 0])
})

t.test('short delays count in full, and timers fire even if the process always stands still', async (t) => {
  const { time, fired, after, standStill } = runningProcess()
  after(2000)
  after(3000)
  for (let round = 0; round < 2; round++) standStill(1000)
  t.same([fired, time.standstillSince(0)], [[2000], 0])
  for (let round = 0; round < 10; round++) standStill(5000)
  t.same(fired, [2000, 3000])
})

t.test('a sleep in which the monotonic clock stops is a standstill', async (t) => {
  const { real, time, after } = runningProcess()
  const startMs = time.wallMs()
  after(10_000)
  real.setWallMs(startMs + 3_600_000)
  t.equal(time.standstillSince(startMs), 3_600_000)
})

t.test('without a pending timer nothing wakes, and a gap counts', async (t) => {
  const { real, time, fired, after } = runningProcess()
  const timer = after(100)
  after(200)
  timer.cancel()
  timer.cancel()
  real.advance(200)
  t.same([fired, real.pending], [[200], 0])
  real.advance(5000)
  t.equal(time.monotonicMs(), 5200)
})

t.test("a test's clock finds the standstills since a time that it has shown", async (t) => {
  const { real, time, after, standStill } = runningProcess()
  const shift = new ClockShift()
  const adjusted = new AdjustableTime({ clock: time, timers: time }, shift)
  after(60_000)
  const beforeMs = adjusted.wallMs()
  standStill(5100)
  shift.add(3_600_000, time.wallMs())
  real.advance(500)
  const betweenMs = adjusted.wallMs()
  standStill(7100)
  t.same([adjusted.standstillSince(beforeMs), adjusted.standstillSince(betweenMs)], [12_000, 7000])
  t.same([adjusted.jumpedSince(beforeMs), adjusted.jumpedSince(betweenMs)], [3_600_000, 0])
})
