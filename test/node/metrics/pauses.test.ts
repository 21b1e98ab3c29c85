import t from 'tap'
import { PauseWatch } from '../../../src/node/metrics/pauses.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'

t.test('a long turn and a suspension are logged with their length, and a busy event loop is not', async (t) => {
  const time = new ManualTime()
  const spent = { nowMs: 0, activeMs: 0, cpuMs: 0 }
  const logged: unknown[] = []
  const watch = new PauseWatch({ warn: (_, fields) => logged.push(fields) }, time, () => ({ ...spent }))
  const tick = (passedMs: number, activeMs: number) => {
    spent.nowMs += passedMs
    spent.activeMs += activeMs
    spent.cpuMs += activeMs
    return time.run(250)
  }
  const values = () => watch.metrics().map(({ samples }) => samples[0]!.value)
  await tick(260, 260)
  t.same(values(), [0.01, 0])
  await tick(1100, 1050)
  await tick(5250, 0)
  t.same(logged, [
    { durationMs: 1050, cpuMs: 1050 },
    { durationMs: 5000, cpuMs: 0 },
  ])
  t.same(values(), [5, 2])
  for (let ms = 0; ms < 60_000; ms += 250) await tick(250, 1)
  t.same(values(), [0, 2])
})
