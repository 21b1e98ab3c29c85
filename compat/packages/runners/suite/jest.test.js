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

test("results and errors are instances of the test's own classes, and the package leaves no global", async () => {
  const globals = Reflect.ownKeys(globalThis)
  const { startBroker } = loadAnew()
  await expect(startBroker({ port: -1 })).rejects.toBeInstanceOf(Error)
  const broker = await startBroker({ topics: { orders: { seed: ['seeded'] } } })
  const messages = await broker.messages('orders').finally(broker.stop)
  expect(messages).toBeInstanceOf(Array)
  expect(messages[0].timestamp).toBeInstanceOf(Date)
  expect(Reflect.ownKeys(globalThis)).toEqual(globals)
}, 60_000)

test('a feature that loads after resetModules throws the error classes of its own copy of the package', async () => {
  const { startBroker, ConfigError } = loadAnew()
  jest.resetModules()
  await expect(startBroker({ schemaRegistry: { unknown: true } })).rejects.toBeInstanceOf(ConfigError)
}, 60_000)
