import t from 'tap'
import { LineLimit } from '../../src/base/line-limit.ts'

t.test('a new minute begins after a minute, and when the clock goes back', async (t) => {
  let notes = 0
  const limit = new LineLimit(1, () => notes++)
  const week = 7 * 24 * 3_600_000
  const admitted = [week, week + 1, week + 60_000, week + 60_001, 100_000, 100_001].map((ms) => limit.admits(ms))
  t.strictSame([admitted, notes], [[true, false, false, true, true, false], 2])
})
