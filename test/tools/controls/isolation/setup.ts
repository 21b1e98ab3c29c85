import type { ConsumerRunConfig } from 'kafkajs'
import type { Test } from 'tap'
import { connect, type Running, startBroker } from '../../../../src/index.ts'
import { billingWith } from '../../../entry/runners/setup.ts'

export const services = ['billing']
export const PASSED = { failure: null, crashed: [], unfinished: [], needsRestart: false, warnings: [], report: null }

export async function open(t: Test, start: (options: object) => Promise<Running> = startBroker) {
  t.capture(process.stderr, 'write', () => true)
  const broker = await start({ topics: ['orders', 'invoices'], controls: 0, waitTimeoutMs: 60_000 })
  const stops: (() => Promise<void>)[] = []
  t.teardown(() => Promise.all(stops.map((stop) => stop())).then(broker.stop))
  const startBilling = async (handle?: (value: string) => unknown, config?: ConsumerRunConfig) => {
    stops.push(await billingWith(handle, config).billing(broker))
    return stops.at(-1)!
  }
  return { broker, remote: connect(broker.controlsUrl), startBilling, stops }
}

export async function openWithdrawn(t: Test) {
  const { remote, startBilling } = await open(t)
  const stop = await startBilling()
  await remote.beginTest({ services })
  await remote.endTest()
  await remote.expectStop('billing').then(stop)
  return { remote, startBilling }
}
