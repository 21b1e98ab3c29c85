import { fromBinary } from '@bufbuild/protobuf'
import { Kafka, logLevel, type Message } from 'kafkajs'
import { OrderSchema } from './gen/order_pb.js'

/** Answers each record of `orders` with a record in the topic `to`. Returns what stops it. */
export async function serve(servers: string, to: string, answer: (key: Buffer, value: Buffer) => Promise<Message>) {
  const kafka = new Kafka({ brokers: servers.split(','), logLevel: logLevel.NOTHING })
  const [consumer, producer] = [kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 }), kafka.producer()]
  await Promise.all([producer.connect(), consumer.subscribe({ topic: 'orders', fromBeginning: true })])
  await consumer.run({
    async eachMessage({ message: { key, value } }) {
      await producer.send({ topic: to, messages: [await answer(key!, value!)] })
    },
  })
  return () => Promise.all([consumer.disconnect(), producer.disconnect()])
}

export const billing = ({ bootstrapServers }: { bootstrapServers: string }) =>
  serve(bootstrapServers, 'invoices', async (key, value) => ({
    key: String(key.readBigInt64BE()),
    value: JSON.stringify({ cents: fromBinary(OrderSchema, value).cents }),
  }))
