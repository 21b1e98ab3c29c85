// Node's own HTTP server keeps the timer functions that it finds when it is loaded (docs/testing.md).
import 'node:http'
import { mock, test } from 'node:test'
import scenarios from './scenarios.cjs'

const fakes = {
  install: (now) => mock.timers.enable({ now }),
  runAll: () => {
    // `runAll` of node:test fails if no timer is pending, so `tick` is used. A faked timer of the broker would fail
    // elsewhere.
    mock.timers.tick(0)
  },
  restore: () => mock.timers.reset(),
}
scenarios(test, fakes, scenarios.loadAnew)
