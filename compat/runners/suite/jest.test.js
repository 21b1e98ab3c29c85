const fakes = {
  install: (now) => jest.useFakeTimers({ now }),
  runAll: jest.runAllTimersAsync,
  restore: jest.useRealTimers,
}

function loadAnew() {
  jest.resetModules()
  return require('odradek')
}

require('./scenarios.cjs')((title, run) => test(title, run, 60_000), fakes, loadAnew)
