import { Kafka } from 'kafkajs'

export async function startStage({ name, source, target, client, passes }) {
  const kafka = new Kafka(client)
  const [consumer, producer] = [kafka.consumer({ groupId: name }), kafka.producer()]
  await Promise.all([producer.connect(), consumer.subscribe({ topic: source })])
  await consumer.run({
    async eachMessage({ message: { value } }) {
      if (passes(String(value))) await producer.send({ topic: target, messages: [{ value }] })
    },
  })
  return { groupId: name, stop: () => Promise.all([consumer.disconnect(), producer.disconnect()]) }
}
