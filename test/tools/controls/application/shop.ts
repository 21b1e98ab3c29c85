import { type ConsumerRunConfig, Kafka, logLevel, Partitioners } from 'kafkajs'
import type { Test } from 'tap'
import { type BrokerOptions, startBroker, startCluster } from '../../../../src/index.ts'
import { Program } from '../../../node/broker-process.ts'
import { QUICK } from '../setup.ts'

export const SOON = { timeoutMs: 1 }
/** Longer than a wait takes that wrongly resolves. */
export const IN_VAIN = { timeoutMs: 500, quietMs: 0 }
export const PATIENT = { timeoutMs: 60_000 }
export const BROKEN = [{ key: '17', value: 'broken' }]

interface ServiceOptions extends Pick<ConsumerRunConfig, 'autoCommit'> {
  readonly topics?: string[]
  readonly isNamed?: boolean
  readonly isService?: boolean
  readonly fromBeginning?: boolean
  handle?(value: string): unknown
}

/** Starts a broker, or a cluster. All clients have the default id and the default retries of kafkajs. */
export async function startShop(t: Test, options: Pick<BrokerOptions, 'config' | 'controls'> = {}, isCluster = false) {
  const written = t.capture(process.stderr, 'write', () => true)
  const topics = ['orders', 'refunds', 'invoices']
  const config = { 'broker.session.timeout.ms': 60_000 }
  const broker = await (isCluster ? startCluster({ topics, config }) : startBroker({ topics, ...options }))
  t.teardown(() => broker.stop())
  const kafka = new Kafka({
    brokers: broker.bootstrapServers.split(','),
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
  })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  t.teardown(() => producer.disconnect())
  const send = (topic: string, value: string) => producer.send({ topic, messages: [{ value }] })

  /** By default it copies orders to invoices, and crashes at a broken one. */
  async function service(groupId: string, given: ServiceOptions = {}) {
    const { topics = ['orders'], isNamed = true, fromBeginning = !isNamed, autoCommit = true } = given
    const { handle = (value) => send('invoices', checked(value)) } = given
    const consumer = kafka.consumer({ groupId, ...QUICK })
    t.teardown(() => consumer.disconnect())
    const crashed = new Promise((resolve) => consumer.on('consumer.crash', resolve))
    const handled = new Promise((resolve) => consumer.on('consumer.end_batch_process', resolve))
    await consumer.subscribe({ topics, fromBeginning })
    await consumer.run({ autoCommit, eachMessage: async ({ message }) => void (await handle(String(message.value))) })
    if (isNamed) await broker.waitForGroup(groupId, { ...PATIENT, service: given.isService ?? false })
    return { consumer, crashed, handled }
  }

  /** Starts billing as a process, which dies in its handler. */
  async function dyingService(isService = false): Promise<Program> {
    const source = `const kafka = new (require('kafkajs').Kafka)({ brokers: ['${broker.bootstrapServers}'] })
      const consumer = kafka.consumer({ groupId: 'billing' })
      consumer.subscribe({ topic: 'orders' }).then(() => consumer.run({ eachMessage: () => process.exit(1) }))`
    const program = new Program({ command: [process.execPath, '-e', source] })
    t.teardown(() => program.kill())
    await broker.waitForGroup('billing', { ...PATIENT, service: isService })
    return program
  }

  /** Starts billing, and stops it gracefully while it handles the first of three orders. */
  async function stopsWithinBatch(given: ServiceOptions): Promise<void> {
    let stop: (stopped: Promise<void>) => void
    const stopped = new Promise<void>((resolve) => {
      stop = resolve
    })
    const { consumer } = await service('billing', { ...given, handle: (): void => stop(consumer.disconnect()) })
    await broker.produce('orders', ['first', 'second', 'third'])
    await stopped
  }

  async function order(value = 'paid'): Promise<void> {
    await broker.produce('orders', [value])
    await broker.waitForIdle(PATIENT)
  }

  /** Like `order`, by a client, whose record no group need read. */
  const sendOrder = (): Promise<void> => send('orders', 'paid').then(() => broker.waitForIdle(PATIENT))

  /** Returns the warnings of waitForIdle since the last call. */
  const warnings = (): string =>
    written()
      .flatMap(({ args }) => /waitForIdle .*/.exec(String(args[0])) ?? [])
      .join('\n')
  return { broker, kafka, send, service, dyingService, stopsWithinBatch, order, sendOrder, warnings }
}

export function checked(value: string): string {
  if (value === 'broken') throw new TypeError('the order is broken')
  return value
}
