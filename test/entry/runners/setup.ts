import type { ConsumerRunConfig, RetryOptions } from 'kafkajs'
import type { Test } from 'tap'
import { Fixture, type Options, type Starter } from '../../../src/entry/runners/fixture.ts'
import { type Running, type ServiceControls, startBroker } from '../../../src/index.ts'
import { clientOf, QUICK } from '../../tools/controls/setup.ts'

export type Body = (broker: Running, services: Record<string, ServiceControls>) => unknown

export const BROKER: Starter = { name: 'broker', start: startBroker }
export const PATIENT = { timeoutMs: 60_000 }

export const node = (source: string): string[] => [process.execPath, '-e', source]

/** Copies invoices to mails, in a process of its own. It exits at the invoice `fatal`. */
export const MAILER = {
  groups: [/^mailer-/],
  command: node(`
    const kafka = new (require('kafkajs').Kafka)({ clientId: 'mailer', brokers: [process.env.KAFKA_BOOTSTRAP_SERVERS], logLevel: 0 })
    const [consumer, producer] = [kafka.consumer({ groupId: process.env.MAILER_GROUP ?? 'mailer-' + process.pid, heartbeatInterval: 100, maxWaitTimeInMs: 100 }), kafka.producer()]
    const eachMessage = async ({ message: { value } }) =>
      value == 'fatal' ? process.exit(3) : producer.send({ topic: 'mails', messages: [{ value }] })
    Promise.all([producer.connect(), consumer.subscribe({ topic: 'invoices' })]).then(() => consumer.run({ eachMessage }))`),
}

/** Returns a service that copies each order to invoices, after `handle`. */
export function billingWith(
  handle: (value: string) => unknown = () => {},
  { retry, ...config }: ConsumerRunConfig & { retry?: RetryOptions } = {},
) {
  const consumers: ReturnType<ReturnType<typeof clientOf>['consumer']>[] = []
  const billing = async (broker: Running) => {
    const kafka = clientOf(broker, 'billing')
    const [consumer, producer] = [
      kafka.consumer({ groupId: 'billing', ...QUICK, ...(retry && { retry }) }),
      kafka.producer(),
    ]
    consumers.push(consumer)
    await Promise.all([producer.connect(), consumer.subscribe({ topic: 'orders' })])
    await consumer.run({
      ...config,
      async eachMessage({ message: { value } }) {
        await handle(String(value))
        await producer.send({ topic: 'invoices', messages: [{ value }] })
      },
    })
    return () => consumer.disconnect().then(() => producer.disconnect())
  }
  return { billing, consumers }
}

/** Starts a consumer of orders that does nothing with them, and returns what stops it. */
export async function startReader(broker: Running, groupId: string): Promise<() => Promise<void>> {
  const consumer = clientOf(broker, groupId).consumer({ groupId, ...QUICK })
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: async () => {} })
  return () => consumer.disconnect()
}

/** Opens a fixture. Its `run` plays a runner, and returns undefined for a test that passes. */
export async function openFixture(t: Test, options: Options, starter = BROKER) {
  let stderr = ''
  t.capture(process.stderr, 'write', (text: unknown) => {
    stderr += text
    return true
  })
  const fixture = new Fixture(starter, { topics: ['orders', 'invoices', 'mails'], ...options })
  t.teardown(() => fixture.close())
  await fixture.open()
  const run = async (body: Body, { limitMs = 0, isPlain = false } = {}) => {
    const { end, context } = isPlain
      ? { end: await fixture.enter(), context: fixture.context }
      : await fixture.begin(() => limitMs)
    let error: Error | undefined
    try {
      await body(fixture.running, context.services as never)
    } catch (thrown) {
      error = thrown as Error
    }
    const verdict = await end(error !== undefined, 'a title')
    return (verdict ?? error) && { error, ...verdict }
  }
  return { fixture, run, stderr: () => stderr }
}
