// The service of services.js on the clients for Node.
import { createRequire } from 'node:module'
import { setTimeout as sleep } from 'node:timers/promises'

const [library, bootstrap, variant] = process.argv.slice(2)
const require = createRequire(import.meta.url)

async function isBilled(order) {
  await sleep(300)
  if (String(order) === 'broken') throw new TypeError('the handler has failed')
  return String(order) !== 'cancelled'
}

async function withEachMessage(consumer, producer) {
  await Promise.all([consumer.connect(), producer.connect()])
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({
    async eachMessage({ message: { value } }) {
      if (await isBilled(value)) await producer.send({ topic: 'invoices', messages: [{ value }] })
    },
  })
}

const SERVICES = {
  kafkajs() {
    const kafka = new (require('kafkajs').Kafka)({ brokers: [bootstrap] })
    return withEachMessage(kafka.consumer({ groupId: 'billing' }), kafka.producer())
  },
  async nestjs() {
    const { startStage } = await import('../node/nestjs.js')
    const client = { brokers: [bootstrap] }
    await startStage({ name: 'billing', source: 'orders', target: 'invoices', client, passes: isBilled })
  },
  confluent() {
    const kafka = new (require('@confluentinc/kafka-javascript').KafkaJS.Kafka)({ 'bootstrap.servers': bootstrap })
    const commits = variant === 'slow' ? {} : { 'auto.commit.interval.ms': 100 }
    return withEachMessage(kafka.consumer({ 'group.id': 'billing', ...commits }), kafka.producer())
  },
  async platformatic() {
    const { Consumer, Producer } = createRequire(new URL('../../../clients/platformatic/', import.meta.url))(
      '@platformatic/kafka',
    )
    const client = { clientId: 'billing', bootstrapBrokers: [bootstrap] }
    const [consumer, producer] = [new Consumer({ ...client, groupId: 'billing' }), new Producer(client)]
    const autocommit = variant === 'early'
    for await (const message of await consumer.consume({ topics: ['orders'], autocommit })) {
      const { value } = message
      if (await isBilled(value)) await producer.send({ messages: [{ topic: 'invoices', value }] })
      if (!autocommit) await message.commit()
    }
  },
}
await SERVICES[library]()
