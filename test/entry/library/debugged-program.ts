// A user's test that stops at a breakpoint of the inspector, with its broker in the same process. It prints its results.
// Arguments: broker or cluster; handler, transaction or test; the milliseconds of the stop; those of all timeouts, or 0 for
// the defaults.
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { Worker } from 'node:worker_threads'
import { Kafka, logLevel } from 'kafkajs'
import { startBroker, startCluster } from '../../../src/index.ts'

const [kind, place, stopMs, limit] = process.argv.slice(2)
const limitMs = Number(limit)

const DEBUGGER = `
  const { parentPort } = require('node:worker_threads')
  const session = new (require('node:inspector').Session)()
  session.connectToMainThread()
  session.on('Debugger.paused', () => setTimeout(() => session.post('Debugger.resume'), ${stopMs}))
  session.post('Debugger.enable', () => parentPort.postMessage('attached'))
  parentPort.on('message', () => {})`
const attached = once(new Worker(DEBUGGER, { eval: true }), 'message')

const config = {
  'group.min.session.timeout.ms': 1000,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 100,
}
const topics = { orders: { partitions: 3 }, invoices: { partitions: 3 } }
const broker = await (kind === 'cluster' ? startCluster : startBroker)({ config, topics, logLevel: 'warn' })
const kafka = new Kafka({ brokers: broker.bootstrapServers.split(','), logLevel: logLevel.NOTHING })
const consumer = kafka.consumer({
  groupId: 'billing',
  ...(limitMs && { sessionTimeout: limitMs, heartbeatInterval: 500, maxWaitTimeInMs: 500 }),
})
const producer = kafka.producer(
  place === 'transaction' ? { transactionalId: 'billing', ...(limitMs && { transactionTimeout: limitMs }) } : {},
)
const handled: string[] = []
const crashes: string[] = []
let stoppedMs = 0

async function stopOnce(): Promise<void> {
  if (handled.length < 2 || stoppedMs > 0) return
  const startMs = performance.now()
  // biome-ignore lint/suspicious/noDebugger: this is the breakpoint
  debugger
  stoppedMs = performance.now() - startMs
  // The handler works on, so that the broker's timers run before it hears from the clients.
  await sleep(300)
}

consumer.on('consumer.crash', ({ payload }) => crashes.push(payload.error.message))
await Promise.all([attached, producer.connect(), consumer.subscribe({ topic: 'orders', fromBeginning: true })])
await consumer.run({
  async eachMessage({ message: { value } }) {
    handled.push(String(value))
    const invoice = { topic: 'invoices', messages: [{ partition: 0, value }] }
    if (place === 'handler') await stopOnce()
    if (place !== 'transaction') return void (await producer.send(invoice))
    const transaction = await producer.transaction()
    await transaction.send(invoice)
    await stopOnce()
    await transaction.commit()
  },
})

const order = (value: string) => broker.produce('orders', [{ partition: 0, value }])
const caughtUp = () => broker.waitForNoLag('billing', { timeoutMs: 120_000 })
// The first record takes long on a busy machine.
await order('before')
await caughtUp()
await order('during')
await broker.waitForMessages('invoices', 2, limitMs ? { timeoutMs: limitMs } : {})
if (place === 'test') {
  // The consumer has an open Fetch by then.
  await sleep(100)
  await stopOnce()
}
await order('after')
await caughtUp()
const invoices = (await broker.messages('invoices')).map(({ value }) => String(value))
console.log(JSON.stringify({ handled, invoices, crashes, hasStopped: stoppedMs > Number(stopMs) / 2 }))
await broker.stop()
process.exit()
