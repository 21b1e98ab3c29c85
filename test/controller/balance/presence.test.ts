import t from 'tap'
import { Presence } from '../../../src/controller/balance/presence.ts'
import { clusterOf } from '../harness.ts'

t.test('a new controller drains a broker that was already away, once the delay is over', async (t) => {
  const presence = new Presence(60_000)
  const at = (nowMs: number, fenced: boolean) => [
    presence.observe(clusterOf(1, { id: 2, fenced }), nowMs),
    presence.role(2),
  ]
  t.strictSame(at(0, true), [false, 'kept'])
  t.strictSame(at(59_999, true), [false, 'kept'])
  t.strictSame(at(60_000, true), [true, 'drained'])
  t.strictSame(at(61_000, true), [false, 'drained'])
  t.strictSame(at(62_000, false), [false, 'kept'])
  t.strictSame(at(72_000, false), [true, 'member'])
})
