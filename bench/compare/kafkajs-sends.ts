// Uses kafkajs to produce each line of FILE, awaiting a separate `send` call per line. Prints the total time in
// seconds.
// Usage: node kafkajs-sends.js BOOTSTRAP TOPIC FILE
import { readFileSync } from 'node:fs'
import kafkajs from 'kafkajs'

const [bootstrap = '', topic = '', file = ''] = process.argv.slice(2)
const lines = readFileSync(file, 'utf8').trimEnd().split('\n')
const kafka = new kafkajs.Kafka({ brokers: bootstrap.split(','), logLevel: kafkajs.logLevel.NOTHING })
const producer = kafka.producer()
await producer.connect()
const startMs = performance.now()
for (const value of lines) await producer.send({ topic, messages: [{ value }] })
process.stdout.write(String((performance.now() - startMs) / 1000))
await producer.disconnect()
