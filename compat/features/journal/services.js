// Services on the clients for Node, and on kcat; see application.js.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { Kafka, logLevel } from 'kafkajs'

const platformaticKafka = createRequire(new URL('../../clients/platformatic/', import.meta.url))('@platformatic/kafka')
const user = process.env.SCRAM_USER
const login = user && { sasl: { mechanism: 'SCRAM-SHA-256', username: user, password: user } }

async function kafkajs({ bootstrap, clientId, group, from, to, handle }) {
  const kafka = new Kafka({ brokers: bootstrap.split(','), clientId, logLevel: logLevel.NOTHING, ...login })
  const [consumer, producer] = [kafka.consumer({ groupId: group }), kafka.producer()]
  if (to) await producer.connect()
  const send = async (key, value) => {
    const [{ partition, baseOffset }] = await producer.send({ topic: to, messages: [{ key, value }] })
    return [partition, baseOffset]
  }
  await consumer.subscribe({ topic: from })
  await consumer.run({ eachMessage: ({ partition, message }) => handle({ partition, ...message }, send) })
}

async function platformatic({ bootstrap, clientId = 'platformatic', group, from, to, handle }) {
  const { Consumer, Producer } = platformaticKafka
  const options = { clientId, bootstrapBrokers: bootstrap.split(','), ...login }
  const producer = new Producer(options)
  const send = async (key, value) => {
    const { offsets } = await producer.send({
      messages: [{ topic: to, key: Buffer.from(key), value: Buffer.from(value) }],
    })
    return [offsets[0].partition, offsets[0].offset]
  }
  const stream = await new Consumer({ ...options, groupId: group }).consume({ topics: [from] })
  for await (const message of stream) await handle(message, send)
}

async function kcat({ bootstrap, clientId, group, from, to, handle }) {
  const settings = [
    ...(clientId ? [`client.id=${clientId}`] : []),
    ...(login
      ? ['security.protocol=SASL_PLAINTEXT', ...Object.entries(login.sasl).map((one) => `sasl.${one.join('=')}`)]
      : []),
  ]
  const run = (...args) => spawn('kcat', ['-b', bootstrap, ...settings.flatMap((one) => ['-X', one]), ...args])
  const send = async (key, value) => {
    const producer = run('-Pvvv', '-t', to, '-k', key)
    producer.stdin.end(value)
    const [said] = await Promise.all([producer.stderr.toArray(), once(producer, 'exit')])
    return /delivered to partition (\d+) \(offset (\d+)\)/.exec(said.join('')).slice(1)
  }
  const consumer = run('-qu', '-f', '%p %o %k %s\n', '-G', group, from)
  process.on('exit', () => consumer.kill('SIGKILL'))
  for await (const line of createInterface(consumer.stdout)) {
    const [partition, offset, key, value] = line.split(' ')
    await handle({ partition, offset, key, value }, send)
  }
}

for await (const line of createInterface(process.stdin)) {
  const [id, library, bootstrap, group, clientId, from, to] = line
    .split(' ')
    .map((one) => (one === '-' ? undefined : one))
  const handle = async ({ partition, offset, key, value }, send) => {
    console.log(id, 'read', `${partition} ${offset} ${key}`)
    if (to && value.length > 1)
      console.log(id, 'wrote', `${(await send(`${key}`, `${value}`.slice(1))).join(' ')} ${key}`)
  }
  const run = { kafkajs, platformatic, kcat }[library]
  run({ bootstrap, clientId, group, from, to, handle }).catch((error) => console.log(id, 'error', error.message))
}
process.exit()
