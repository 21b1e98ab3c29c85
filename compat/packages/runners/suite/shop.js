// The web server of the recipe for Playwright. It sends the body of each request as an order.
const { createServer } = require('node:http')
const { text } = require('node:stream/consumers')
const { Kafka } = require('kafkajs')

const producer = new Kafka({ brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(',') }).producer()
const server = createServer(async (request, response) => {
  await producer.send({ topic: 'orders', messages: [{ value: await text(request) }] })
  response.end()
})
producer.connect().then(() => server.listen(3000))
