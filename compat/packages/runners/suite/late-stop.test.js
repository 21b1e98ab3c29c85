// Jest fails the run if a module is required after the test file has ended.
const { setTimeout } = require('node:timers')
const { runInThisContext } = require('node:vm')
const { startBroker } = require('odradek')

test('a broker loads a feature and stops after its test file has ended', async () => {
  const broker = await startBroker({ topics: { orders: { seed: ['seeded'] } } })
  const realProcess = runInThisContext('process')
  const fail = () => realProcess.exit(1)
  realProcess.once('exit', fail)
  const stopLate = async () => {
    if (!jest.isEnvironmentTornDown()) return setTimeout(stopLate, 10)
    await broker.findings()
    await broker.stop()
    realProcess.off('exit', fail)
  }
  void stopLate()
}, 60_000)
