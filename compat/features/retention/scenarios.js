// Tests that retention deletes records on all replicas of a running cluster, and how consumers behave when the next
// record to read has been deleted.
import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Kafka, logLevel } from 'kafkajs'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Program } from '../../../test/node/broker-process.ts'
import { COMBINED, Nodes } from '../../../test/soak/nodes.ts'
import { eventually, run, scenario } from '../../lib/runner.js'

const MIB = 1 << 20
const CONFIG = {
  'log.initial.task.delay.ms': 0,
  'log.retention.check.interval.ms': 500,
  'log.segment.delete.delay.ms': 500,
}
/**
 * The topics under test. `written` is the size of a replica in bytes before retention deletes records. `maxBytes` is
 * the largest size that the test accepts for the replica after the deletion.
 */
const TOPICS = {
  'by-size': { config: { 'retention.bytes': 2 * MIB, 'segment.bytes': MIB }, maxBytes: 3 * MIB, written: 8 * MIB },
  'by-time': { config: { 'retention.ms': 3000, 'segment.ms': 500 }, maxBytes: MIB, written: 4 * MIB },
}
const RECORD_BYTES = 10_000
const path = (name) => fileURLToPath(new URL(name, import.meta.url))
const CLASSES = [path('target/jars/*'), path('target/classes')].join(delimiter)
const QUIET = '-Dorg.slf4j.simpleLogger.defaultLogLevel=error'

/** Returns the size and the first offset of a replica, as shown by its segment files. */
function replica(nodes, id, topic) {
  const dir = join(nodes.dir, `node-${id}`, `${topic}-0`)
  const segments = readdirSync(dir).filter((name) => name.endsWith('.log'))
  const sizes = segments.map((name) => statSync(join(dir, name), { throwIfNoEntry: false })?.size ?? 0)
  return { bytes: sizes.reduce((sum, size) => sum + size, 0), start: Number.parseInt(segments.sort()[0], 10) }
}

/** Returns the first offset that kafkajs reads after a seek to offset 0. */
async function firstOfKafkaJs(kafka, topic, fromBeginning) {
  const consumer = kafka.consumer({ groupId: `readers-${topic}-${fromBeginning}` })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning })
  try {
    return await new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error))
      consumer.run({ eachMessage: async ({ message }) => resolve(Number(message.offset)) }).catch(reject)
      consumer.seek({ topic, partition: 0, offset: '0' })
    })
  } finally {
    await consumer.disconnect()
  }
}

/**
 * Returns the first offset that the Java consumer reads after a seek to offset 0, or the text 'out of range'. `policy`
 * is the consumer's offset reset policy.
 */
async function firstOfJava(bootstrap, topic, policy) {
  const reader = new Program({
    command: ['java', '-XX:TieredStopAtLevel=1', QUIET, '-cp', CLASSES, 'Reader'],
    args: [bootstrap, topic, policy],
  })
  const { code } = await reader.exited
  assert.equal(code, 0, reader.stderr)
  const text = reader.stdout.trim()
  return text === 'out of range' ? text : Number(text)
}

for (const [topic, { config, maxBytes, written }] of Object.entries(TOPICS)) {
  scenario(
    `${topic}: all replicas shrink, and consumers continue as their policy says`,
    async ({ note }) => {
      const nodes = await Nodes.start({
        random: new SeededRandom(randomInt(2 ** 31)),
        roles: COMBINED,
        config: CONFIG,
      })
      const kafka = new Kafka({ brokers: nodes.bootstrap, logLevel: logLevel.NOTHING })
      const [admin, producer] = [kafka.admin(), kafka.producer()]
      let writing
      try {
        await Promise.all([admin.connect(), producer.connect()])
        const configEntries = Object.entries(config).map(([name, value]) => ({ name, value: String(value) }))
        await admin.createTopics({ topics: [{ topic, numPartitions: 1, replicationFactor: 3, configEntries }] })
        const value = Buffer.alloc(RECORD_BYTES, 'x')
        const send = (count) => producer.send({ topic, messages: Array.from({ length: count }, () => ({ value })) })
        for (let bytes = 0; bytes < written; bytes += 50 * RECORD_BYTES) await send(50)
        // Keeps writing, because the active segment rolls only when another record arrives.
        writing = setInterval(() => void send(1).catch(() => {}), 200)
        const replicas = await eventually('all replicas shrink', () => {
          const found = [1, 2, 3].map((id) => replica(nodes, id, topic))
          return found.every(({ bytes, start }) => bytes <= maxBytes && start > 0) && found
        })
        note(replicas.map(({ bytes, start }, i) => `node ${i + 1}: ${bytes} bytes from offset ${start}`).join('\n'))
        const bootstrap = nodes.bootstrap.join()
        const offsets = async () => (await admin.fetchTopicOffsets(topic))[0]
        for (const [policy, first] of [
          ['earliest', () => firstOfKafkaJs(kafka, topic, true)],
          ['latest', () => firstOfKafkaJs(kafka, topic, false)],
          ['earliest', () => firstOfJava(bootstrap, topic, 'earliest')],
          ['latest', () => firstOfJava(bootstrap, topic, 'latest')],
        ]) {
          const before = await offsets()
          const offset = await first()
          const after = await offsets()
          const [from, to] =
            policy === 'earliest' ? [Number(before.low), Number(after.low)] : [Number(before.high), Number(after.high)]
          assert.ok(offset >= from && offset <= to, `${policy}: ${offset} is not between ${from} and ${to}`)
        }
        assert.equal(await firstOfJava(bootstrap, topic, 'none'), 'out of range')
      } finally {
        clearInterval(writing)
        await Promise.allSettled([admin.disconnect(), producer.disconnect()])
        nodes.end()
        nodes.remove()
      }
    },
    { deadlineMs: 180_000 },
  )
}

await run('retention', { ownNodes: true })
