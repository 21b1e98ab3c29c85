import t from 'tap'
import { Slices } from '../../../src/base/scheduling/slices.ts'

/** Simulates a clock and an event loop. Each turn of the event loop takes the next duration in `turnsMs`. */
function slicesWith(turnsMs: readonly number[]) {
  const turns = [...turnsMs]
  const pauses: number[] = []
  let nowMs = 0
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs }
  const timers = {
    soon: (task: () => void) => {
      nowMs += turns.shift() ?? 0
      queueMicrotask(task)
    },
    after: (delayMs: number, task: () => void) => {
      pauses.push(delayMs)
      nowMs += delayMs
      queueMicrotask(task)
      return { cancel: () => {} }
    },
  }
  return { slices: new Slices({ clock, timers }, 0.25), pauses }
}

t.test('time slices of background work run back to back while the event loop has no other work', async (t) => {
  const { slices, pauses } = slicesWith([5, 0.01, 5, 0.02])
  await slices.rest()
  await slices.rest()
  t.same(pauses, [], 'the rest of the turn in which a slice ends does not count')
})

t.test('background work pauses between its time slices while the event loop has other work', async (t) => {
  const { slices, pauses } = slicesWith([0, 0.2, 0, 0, 0, 0])
  for (let i = 0; i < 3; i++) await slices.rest()
  t.same(pauses, [1, 1, 1])
  for (let i = 0; i < 200; i++) await slices.rest()
  t.ok(pauses.length < 110, 'until there was none for a while')
})

t.test(
  'background work with a high urgency does not pause between its time slices, even while the event loop is busy',
  async (t) => {
    const { slices, pauses } = slicesWith([0, 5, 5, 5])
    slices.urgency = 2
    for (let i = 0; i < 3; i++) await slices.rest()
    t.same(pauses, [])
  },
)
