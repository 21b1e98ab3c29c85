// Each client has `send(topic, value, acks, timeoutMs)`, which resolves with 'acknowledged' or with the client's name for
// the error, and `read(topic)`, which resolves with all values. With `timeoutMs`, a write is not retried.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'
import kafkajs from 'kafkajs'
import { Program, run } from '../../../test/node/broker-process.ts'
import { SHORT_LIVED_JVM } from '../../../test/soak/apache-kafka.ts'

export const clientsOf = (brokers) => ({ kafkajs: ofKafkajs(brokers), kcat: kcat(brokers), java: java(brokers) })

function ofKafkajs(brokers) {
  const kafka = new kafkajs.Kafka({ brokers: brokers.split(','), logLevel: kafkajs.logLevel.NOTHING })
  const using = async (client, use) => {
    await client.connect()
    return use(client).finally(() => client.disconnect())
  }
  return {
    async send(topic, value, acks, timeout) {
      const createPartitioner = kafkajs.Partitioners.DefaultPartitioner
      const producer = kafka.producer({ createPartitioner, ...(timeout && { retry: { retries: 0 } }) })
      return using(producer, () =>
        producer.send({ topic, acks, timeout, messages: [{ value }] }).then(
          () => 'acknowledged',
          (error) => (error.cause ?? error).type ?? String(error),
        ),
      )
    },
    async read(topic) {
      const [{ high }] = await using(kafka.admin(), (admin) => admin.fetchTopicOffsets(topic))
      const values = []
      await using(kafka.consumer({ groupId: randomUUID(), maxWaitTimeInMs: 100 }), async (consumer) => {
        await consumer.subscribe({ topic, fromBeginning: true })
        await new Promise((resolve, reject) => {
          const eachBatch = async ({ batch }) => {
            if (values.push(...batch.messages.map(({ value }) => String(value))) >= Number(high)) resolve()
          }
          consumer.run({ autoCommit: false, eachBatch }).catch(reject)
        })
      })
      return values.join()
    },
  }
}

function kcat(brokers) {
  const call = (topic, flags, input) => run(['-b', brokers, '-t', topic, ...flags], { command: ['kcat'], input })
  return {
    async send(topic, value, acks, timeoutMs) {
      const settings = [`acks=${acks}`, ...(timeoutMs ? ['retries=0', `request.timeout.ms=${timeoutMs}`] : [])]
      const { code, stderr } = await call(topic, ['-P', ...settings.flatMap((one) => ['-X', one])], `${value}\n`)
      return code === 0 ? 'acknowledged' : (/Delivery failed for message: (.*)/.exec(stderr)?.[1] ?? stderr)
    },
    async read(topic) {
      const { code, stdout, stderr } = await call(topic, ['-C', '-e'])
      assert.equal(code, 0, stderr)
      return stdout.trim().replaceAll('\n', ',')
    },
  }
}

function java(brokers) {
  const classes = ['../../features/retention/target/jars/*', 'target/classes'].map((path) =>
    fileURLToPath(new URL(path, import.meta.url)),
  )
  const quiet = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error'
  const command = ['java', ...SHORT_LIVED_JVM, quiet, '-cp', classes.join(delimiter), 'Client']
  const program = new Program({ command, args: [brokers] })
  const ask = async (...words) => {
    const id = randomUUID()
    program.child.stdin.write(`${id} ${words.join(' ')}\n`)
    const answer = new RegExp(`^${id} (.*)\n`, 'm')
    return (await program.waitFor(`the answer to ${words}`, ({ stdout }) => answer.exec(stdout)))[1]
  }
  return { send: (...words) => ask('send', ...words), read: (topic) => ask('read', topic) }
}
