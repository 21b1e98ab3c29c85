import t from 'tap'
import { ByteRate } from '../../../src/base/scheduling/byte-rate.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'

t.test('a rate forgives only the bytes of the time that has passed', async (t) => {
  let nowMs = 5000
  const rate = new ByteRate({ monotonicMs: () => nowMs, wallMs: () => nowMs }, () => 1000)
  rate.charge(800)
  nowMs += 300
  t.same([rate.delayMs(), rate.delayMs()], [500, 500])
})

t.test('idle time pays for later bytes only as far as the caller allows', async (t) => {
  const time = new ManualTime()
  const rate = new ByteRate(time, () => 1000)
  const owedAfter = (bytes: number, creditMs?: number) => {
    rate.charge(bytes, creditMs)
    return rate.owedMs()
  }
  t.equal(owedAfter(50, 100), 50, 'a new rate has no credit')
  time.advance(5000)
  t.same([owedAfter(60, 100), owedAfter(60, 100), owedAfter(60, 100)], [0, 20, 80])
  time.advance(5000)
  t.same([owedAfter(3000), rate.delayMs()], [3000, 1000])
})

t.test('a rate without a limit never asks for a wait', async (t) => {
  const time = new ManualTime()
  for (const perSecond of [Number.MAX_VALUE, Number.POSITIVE_INFINITY]) {
    const rate = new ByteRate(time, () => perSecond)
    for (const creditMs of [0, 10]) {
      rate.charge(2 ** 31, creditMs)
      t.strictSame([rate.owedMs(), rate.delayMs()], [0, 0])
      time.advance(1)
    }
  }
})
