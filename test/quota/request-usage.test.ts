import t from 'tap'
import type { Clock } from '../../src/base/time.ts'
import { MeterTable, RateMeter } from '../../src/quota/meters.ts'
import { type ClientMeters, RequestUsage } from '../../src/quota/request-usage.ts'

t.test(
  'the request quota counts the processing time of a request exactly once, and does not count waiting time',
  async (t) => {
    let nowMs = 0
    const windows = { count: 11, sizeMs: 1000 }
    const meters = { windows, request: new MeterTable(() => new RateMeter(windows)) } as ClientMeters
    const limits = { request_percentage: { meter: 'a', perSecond: 100 } }
    const usage = new RequestUsage(limits, meters, { monotonicMs: () => nowMs } as Clock)
    const pass = (durationMs: number) => {
      nowMs += durationMs
    }
    pass(10)
    usage.during(() => pass(20))
    usage.waits()
    pass(500)
    usage.during(() => usage.during(() => pass(30)))
    usage.worked(40)
    usage.answered()
    t.equal(meters.request.use('a', nowMs).used(nowMs), 10, '100 ms are 10 percent of a second')
  },
)
