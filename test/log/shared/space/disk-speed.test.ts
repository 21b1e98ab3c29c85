import t from 'tap'
import { DiskSpeed } from '../../../../src/log/shared/space/disk-speed.ts'
import { ManualTime } from '../../../../src/testing/manual-time.ts'

/** Returns the speed after a call of 100 kB that ends `restMs` after a turn of one second. */
async function afterLongTurn(restMs: number): Promise<number> {
  const time = new ManualTime()
  let blockedMs = 0
  const clock = { wallMs: () => 0, monotonicMs: () => time.monotonicMs() + blockedMs }
  const speed = new DiskSpeed({ clock, timers: time }, 0)
  const call = speed.begin()
  blockedMs = 1000
  if (restMs > 0) await time.run(restMs)
  speed.end(call, 100_000)
  return speed.bytesPerMs
}

t.test('a long turn of the event loop counts as time of the disk only if a call outlasts it', async (t) => {
  t.ok((await afterLongTurn(0)) > 4000)
  t.equal(Math.round(await afterLongTurn(250)), 80)
})
