// Node's own HTTP server keeps the timer functions that it finds when it is loaded (docs/testing.md).
import 'node:http'
import { mock, test } from 'node:test'
import scenarios from './scenarios.cjs'

const fakes = {
  install: (now) => mock.timers.enable({ now }),
  runAll: () => {
    // Unlike `runAll`, this works without a timer. A timer of the broker would fail its test in other ways.
    mock.timers.tick(0)
  },
  restore: () => mock.timers.reset(),
}
scenarios(test, fakes, scenarios.loadAnew)
