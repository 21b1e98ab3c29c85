// An HTTP server that only produces, and reads the broker's address when it is loaded.
const { createServer } = require('node:http')
const { text } = require('node:stream/consumers')
const { Kafka, logLevel } = require('kafkajs')

const kafka = new Kafka({ clientId: 'shop', brokers: process.env.KAFKA_BROKERS.split(','), logLevel: logLevel.NOTHING })

exports.listen = async () => {
  const producer = kafka.producer()
  await producer.connect()
  const server = createServer(async (request, response) => {
    await producer.send({ topic: 'orders', messages: [{ value: await text(request) }] })
    response.setHeader('connection', 'close').end()
  })
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve))
  return server.on('close', () => producer.disconnect())
}
