import t from 'tap'
import { FAILURES } from '../../../src/tools/chaos/failures.ts'
import { drawSchedule } from '../../../src/tools/chaos/schedule.ts'

/**
 * Returns the failures that a chaos run with this seed would inject in its first `durationMs`. There is no cluster
 * here, so each failure picks its target from ten dummy names.
 */
function failuresOf(seed: number, durationMs: number, killsApplication = false) {
  const failures = []
  let usedMs = 0
  for (const { choose, ...planned } of drawSchedule(seed, killsApplication)) {
    if (usedMs >= durationMs) break
    usedMs += planned.costMs
    failures.push({ ...planned, target: choose([...'0123456789']) })
  }
  return failures
}

const kindsOf = (...args: Parameters<typeof failuresOf>) => failuresOf(...args).map(({ kind }) => kind)

t.test('the same seed gives the same failures and targets, and another seed gives other failures', async (t) => {
  t.same(failuresOf(7, 60_000), failuresOf(7, 60_000))
  t.notSame(kindsOf(7, 60_000), kindsOf(8, 60_000))
  const short = failuresOf(7, 20_000)
  t.same(failuresOf(7, 60_000).slice(0, short.length), short, 'a longer run begins with the failures of a shorter run')
})

t.test(
  'with every seed, a chaos run cuts off a leader, drops a response and kills the application under test within the first 15 seconds',
  async (t) => {
    const lacking = Array.from({ length: 500 }, (_, seed) => seed).filter((seed) => {
      const kinds = kindsOf(seed, 15_000, true)
      return !(['leader cut off', 'answer lost', 'application killed'] as const).every((kind) => kinds.includes(kind))
    })
    t.same(lacking, [])
  },
)

t.test(
  'a one-minute chaos run injects every kind of failure, but kills the application under test only if the user allows it',
  async (t) => {
    const all = Object.keys(FAILURES).sort()
    for (const seed of [0, 1, 2 ** 31 - 1]) {
      t.same([...new Set(kindsOf(seed, 60_000, true))].sort(), all)
      t.notOk(kindsOf(seed, 600_000).includes('application killed'))
    }
  },
)
