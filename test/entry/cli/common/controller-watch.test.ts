import t from 'tap'
import { createSystem } from '../../../../src/base/system/create-system.ts'
import { ControllerWatch } from '../../../../src/entry/cli/common/controller-watch.ts'

t.test(
  'an unexpected error in the look for a controller gives one warning, and does not end the command',
  async (t) => {
    const writes = t.capture(process.stderr, 'write', () => true)
    const watch = new ControllerWatch(createSystem().timers, () => Promise.reject(new TypeError('odd answer')))
    await watch.watch()
    await watch.look()
    t.match(writes.args(), { length: 1, 0: [/cannot check .* controller: TypeError: odd answer/] })
    t.equal(watch.outage, undefined)
  },
)
