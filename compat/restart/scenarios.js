// A broker that starts empty must not give the id of a living producer to a new one, whose batches would then pass for
// duplicates. Each client program reads lines `PRODUCER TOPIC VALUE`, and prints `VALUE acknowledged` or `VALUE failed`.
// It opens a producer at its first line, with transactions if the name says so.
import assert from 'node:assert/strict'
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'
import { startBroker } from '../../dist/src/entry/library/start-broker.js'
import { Program } from '../../dist/test/node/broker-process.js'
import { run, scenario } from '../lib/runner.js'

const path = (name) => fileURLToPath(new URL(name, import.meta.url))
const CLASSES = [path('../retention/target/jars/*'), path('target/classes')].join(delimiter)
const COMMANDS = {
  java: [
    'java',
    '-XX:TieredStopAtLevel=1',
    '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
    '-cp',
    CLASSES,
    'Producers',
  ],
  kafkajs: [process.execPath, path('producers.js')],
  librdkafka: [path('../python/target/bin/python'), path('producers.py')],
}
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
    program.child.stdin.write(`${age}-${topic} ${topic} ${value}\n`)
    const answer = new RegExp(`^${value} (.*)\n`, 'm')
    const [, outcome] = await program.waitFor(`the answer to ${value}`, ({ stdout }) => answer.exec(stdout))
    return { age, value, outcome }
  }
}

for (const [client, command] of Object.entries(COMMANDS)) {
  for (const [event, interrupt] of Object.entries(EVENTS)) {
    scenario(`producers of ${client} outlive a ${event}`, async () => {
      let broker = await startBroker({ topics })
      const program = new Program({ command, args: [broker.bootstrapServers] })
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

await run('restart', { ownNodes: true })
