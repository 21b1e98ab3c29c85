import t from 'tap'
import type { Socket } from '../../src/base/network.ts'
import { AcceptThrottle } from '../../src/net/accept-throttle.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'

t.test('at most 1,000 connections wait to be accepted or refused, and they close with the server', async (t) => {
  for (const refusalMs of [0, 10]) {
    const timers = new ManualTime()
    const rates = { refusalMs: () => refusalMs, delayMs: () => 10 }
    const throttle = new AcceptThrottle({ rates, timers, accept: () => t.fail('accepted'), onRejected() {} })
    const closed: number[] = []
    for (let id = 0; id <= 1000; id++)
      throttle.offer({ remote: { host: 'a' }, destroy: () => closed.push(id) } as unknown as Socket, 'PLAINTEXT')
    t.same(closed, [1000])
    throttle.close()
    t.same([closed.length, timers.pending], [1001, 0])
  }
})
