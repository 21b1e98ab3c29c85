import t from 'tap'
import { MIN_STEP_BYTES, noteReceived, stepBytes } from '../../../src/base/system/steps.ts'

t.test(
  'large responses to a consumer are split into small writes only if they could delay another active client that gets small responses',
  async (t) => {
    let nowMs = performance.now()
    t.capture(performance, 'now', () => nowMs)
    const stepAfter = (...received: [connection: number, isBulk: boolean][]) => {
      noteReceived(...received[0]!)
      nowMs += 51
      for (const each of received) noteReceived(...each)
      return stepBytes(0)
    }
    t.equal(stepAfter([-1, false], [-1, true], [-1, false]), Number.POSITIVE_INFINITY, 'one connection')
    t.equal(stepAfter([-1, true], [-2, true], [-3, true]), Number.POSITIVE_INFINITY, 'consumers of old records')
    t.equal(stepAfter([-1, true], [-2, false]), MIN_STEP_BYTES, 'a producer after a consumer')
    t.equal(stepAfter([-2, false], [-1, true]), MIN_STEP_BYTES, 'a consumer after a producer')
    // The mocked clock has left a future timestamp in the module under test. Overwrite that timestamp with 0, so that
    // later tests are not affected.
    nowMs = 0
    noteReceived(-2, false)
  },
)
