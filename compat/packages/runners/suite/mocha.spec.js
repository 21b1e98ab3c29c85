const assert = require('node:assert')
const FakeTimers = require('@sinonjs/fake-timers')
const scenarios = require('./scenarios.cjs')

// Loads node:http before the fake timers are installed. Otherwise the module would keep the fake setInterval, and every
// HTTP server in the process would use it.
require('node:http')

const toFake = Object.keys(FakeTimers.timers).filter((name) => name !== 'nextTick')
let clock
const fakes = {
  install(now) {
    clock = FakeTimers.install({ now, toFake })
  },
  runAll: () => clock.runAllAsync(),
  restore: () => clock.uninstall(),
}
scenarios((title, run) => it(title, run).timeout(60_000), fakes, scenarios.loadAnew)

it('a start with a faked process.nextTick is refused', async () => {
  const { startBroker } = require('odradek')
  const ticks = FakeTimers.install({ toFake: ['nextTick'] })
  const starting = startBroker()
  ticks.uninstall()
  await assert.rejects(starting, /process.nextTick is faked/)
})
