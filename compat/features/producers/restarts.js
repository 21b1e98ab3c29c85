// A broker that starts empty must not give the id of a living producer to a new one, whose batches would then pass for
// duplicates.
import assert from 'node:assert/strict'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { scenario } from '../../lib/runner.js'
import { Producers } from './programs.js'

/** With 1 record before, a shared id loses records. With more than 5, it has a producer refused. */
const CASES = ['idempotent', 'transactional'].flatMap((kind) =>
  [1, 8].map((before) => ({ topic: `${kind}-${before}`, before })),
)
const topics = Object.fromEntries(CASES.map(({ topic }) => [topic, 1]))

const EVENTS = {
  async restart(broker) {
    await broker.stop()
    return startBroker({ topics, port: broker.port })
  },
  async reset(broker) {
    await broker.reset()
    return broker
  },
}

function senderOf(program) {
  let count = 0
  return async (age, topic) => {
    const value = `${age}-${count++}`
    const [{ outcome }] = await program.send(`${age}-${topic}`, topic, [value])
    return { age, value, outcome }
  }
}

for (const client of ['java', 'kafkajs', 'librdkafka']) {
  for (const [event, interrupt] of Object.entries(EVENTS)) {
    scenario(`producers of ${client} outlive a ${event}`, async () => {
      let broker = await startBroker({ topics })
      const program = new Producers(client, broker)
      const send = senderOf(program)
      try {
        for (const { topic, before } of CASES)
          for (let i = 0; i < before; i++) assert.equal((await send('old', topic)).outcome, 'acknowledged')
        broker = await interrupt(broker)
        for (const { topic } of CASES) {
          const sent = []
          for (const age of ['new', 'new', 'old', 'old', 'new']) sent.push(await send(age, topic))
          const failed = sent.filter(({ outcome }) => outcome !== 'acknowledged')
          // A restart loses the coordinator's state, which an old producer learns from an error, as on Apache Kafka.
          const mayFail = ({ age }) => age === 'old' && event === 'restart' && topic.startsWith('transactional')
          assert.deepEqual(
            failed.filter((one) => !mayFail(one)),
            [],
            `${topic}: a producer is refused`,
          )
          const acknowledged = sent.filter((one) => !failed.includes(one)).map(({ value }) => value)
          const stored = (await broker.waitForMessages(topic, acknowledged.length)).map(({ value }) => value)
          assert.deepEqual(stored, acknowledged, topic)
        }
      } finally {
        await program.kill()
        await broker.stop()
      }
    })
  }
}
