import type { ClockShift } from '../base/adjustable-time.ts'
import { durationMs } from '../base/duration.ts'
import type { TestClock } from './controls.ts'

/** Later times have no four-digit year, and end up beyond those that `Date` has. */
const LAST_MS = Date.UTC(9999, 11, 31)

/** Time that can be set forward. */
export interface SettableTime {
  readonly shift: ClockShift
  wallMs(): number
  advance(ms: number): void
}

/** @param afterwards called when the clock was set */
export function testClock(time: SettableTime, afterwards: () => Promise<void>): TestClock {
  return {
    get now() {
      return new Date(time.wallMs())
    },
    async advance(duration) {
      const isBack = Number(duration) < 0 || /^\s*-./.test(String(duration))
      if (isBack) throw new RangeError('a clock cannot be set back')
      const ms = typeof duration === 'number' ? duration : durationMs(String(duration))
      if (ms === undefined || Number.isNaN(ms)) {
        throw new TypeError(`a clock advances by a duration such as 90s, 2h or 7d; got ${duration}`)
      }
      if (time.wallMs() + ms > LAST_MS) throw new RangeError('a clock can be set forward to the end of the year 9999')
      time.advance(ms)
      await afterwards()
    },
  }
}
