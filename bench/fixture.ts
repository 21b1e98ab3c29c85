import kafkajs from 'kafkajs'
import { Fixture } from '../src/entry/runners/fixture.ts'
import { type RunningBroker, startBroker } from '../src/index.ts'
import type { Settings } from './main.ts'
import { median, round } from './numbers.ts'

const TOPICS = ['orders', 'invoices']
const TESTS_IN_ROUND = 10

async function billing({ bootstrapServers }: { bootstrapServers: string }): Promise<() => Promise<unknown>> {
  const kafka = new kafkajs.Kafka({ brokers: [bootstrapServers], logLevel: kafkajs.logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'billing' })
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner })
  await Promise.all([producer.connect(), consumer.subscribe({ topic: 'orders' })])
  await consumer.run({
    eachMessage: async ({ message: { value } }) =>
      void (await producer.send({ topic: 'invoices', messages: [{ value }] })),
  })
  return () => Promise.all([consumer.disconnect(), producer.disconnect()])
}

/** Measures a passing test with the core of `withBroker` and with hand-written hooks, in turns. No runner takes part. */
export async function fixture({ rounds }: Settings): Promise<object> {
  const own = new Fixture({ name: 'broker', start: startBroker }, { topics: TOPICS, services: { billing } })
  await own.open()
  await using broker = await startBroker({ topics: TOPICS })
  const stopBilling = await billing(broker)
  await broker.waitForGroup('billing', { service: true })
  const timeOf = async (test: () => Promise<unknown>): Promise<number> => {
    const startMs = performance.now()
    await test()
    return performance.now() - startMs
  }
  const measure = async (wait: (broker: RunningBroker) => Promise<unknown>): Promise<object> => {
    const body = (one: RunningBroker) => one.produce('orders', ['paid']).then(() => wait(one))
    const withFixture = async () => {
      const { context, end } = await own.begin(() => 5000)
      await body(context.broker as RunningBroker)
      await end(false)
    }
    const [byHand, byFixture]: [number[], number[]] = [[], []]
    for (let test = 0; test < rounds * TESTS_IN_ROUND; test++) {
      byHand.push(await timeOf(() => broker.clear().then(() => body(broker))))
      byFixture.push(await timeOf(withFixture))
    }
    const [hooksMs, fixtureMs] = [median(byHand), median(byFixture)]
    return { hooksMs: round(hooksMs, 1), fixtureMs: round(fixtureMs, 1), addedMs: round(fixtureMs - hooksMs, 1) }
  }
  try {
    return {
      waitForIdle: await measure((one) => one.waitForIdle()),
      waitForMessages: await measure((one) => one.waitForMessages('invoices', 1)),
    }
  } finally {
    await Promise.all([stopBilling(), own.close()])
  }
}
