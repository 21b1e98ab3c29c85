import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import t, { type Test } from 'tap'
import { Program, ready, run } from '../../../node/broker-process.ts'
import { freePortRow } from '../../../ports.ts'
import { consume, producerOf } from '../../../tools/findings/setup.ts'

const MISSED = /\[missed-records\] Group billing began at the end of topic orders, and missed 3 records\./

async function started(t: Test, args: string[], sasl?: { mechanism: 'plain'; username: string; password: string }) {
  const { program, bootstrap } = await ready(new Program({ args: ['start', ...args] }))
  const kafka = new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING, ...(sasl && { sasl }) })
  t.teardown(() => {
    program.signal('SIGTERM')
    return program.exited
  })
  const producer = await producerOf(t, kafka)
  const write = (topic: string) =>
    producer.send({ topic, messages: [0, 1, 2].map((partition) => ({ value: 'x', partition })) })
  const says = (line: RegExp) => program.waitFor(String(line), ({ stderr }) => line.test(stderr))
  const lines = () => program.stderr.match(/(?<=^\S+ )(?:info|warn|error) .*/gm) ?? []
  return { kafka, write, says, lines }
}

const CONTROLLER = `127.0.0.1:${await freePortRow(1)}`
const QUORUM = [
  `controller.quorum.voters=1@${CONTROLLER}`,
  'controller.listener.names=CONTROLLER',
  `listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://${CONTROLLER}`,
].flatMap((setting) => ['-c', setting])
const ALICE = { mechanism: 'plain', username: 'alice', password: 'secret' } as const

for (const [name, args, sasl] of [
  ['a broker with SASL', ['--port', '0', '--sasl', 'plain=alice:secret'], ALICE],
  ['a cluster in one process', ['--port', '0', '--brokers', '2']],
  ['several processes', [...QUORUM, '--processes', '2', '--profile', 'development']],
] as const)
  t.test(`the log of ${name} tells of a new topic, a group's start and a finding, each once`, async (t) => {
    const { kafka, write, says, lines } = await started(t, [...args, '-c', 'num.partitions=3', '--topic', 'old'], sasl)
    await write('orders')
    await consume(t, kafka, 'orders', { fromBeginning: false })
    await says(MISSED)
    await write('later')
    await consume(t, kafka, 'later', { groupId: 'red\u001b[31m' })
    await says(/31m began/)
    t.match(
      lines().filter((line) => /topic old|orders|later/.test(line)),
      [
        /^info +topic orders was created with 3 partitions, because kafkajs asked for it/,
        /^info +billing began orders \(3 partitions\) at the end, since it has no commit\. It will not get 3 offsets of orders/,
        /^warn +\[missed-records\] .* fromBeginning: true\. .* reset-offsets billing .* -b \S+/,
        /^info +topic later was created/,
        /^info +red\\u001b\[31m began later \(3 partitions\) at the start, since it has no commit/,
      ],
    )
  })

const LATE_CONSUMER = `
  const kafka = new (require('kafkajs').Kafka)({ brokers: [process.env.KAFKA_BOOTSTRAP_SERVERS], logLevel: 0 })
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 20 })]
  consumer.on(consumer.events.FETCH, () => {
    if (!process.argv[2] || require('node:fs').existsSync(process.argv[2])) process.exit(Number(process.argv[1]))
  })
  producer.connect()
    .then(() => producer.send({ topic: 'orders', messages: [{ value: 'a' }, { value: 'b' }, { value: 'c' }] }))
    .then(() => consumer.subscribe({ topic: 'orders' }))
    .then(() => consumer.run({ eachMessage: async () => {} }))`

t.test('`odradek run` prints the findings if its command fails, also without the narrator', async (t) => {
  const flags = ['run', '--port', '0', '-c', 'odradek.narrator.enable=false']
  const ends = (code: number) => run([...flags, '--', process.execPath, '-e', LATE_CONSUMER, String(code)])
  const failed = await ends(3)
  t.match(failed, { code: 3, stdout: /^$/, stderr: /^odradek: the command has failed.*\nwarning \[missed-records\]/m })
  t.match(failed.stderr, /has its position\.\n/)
  t.notMatch(failed.stderr, /reset-offsets|Errors: /)
  const passed = await ends(0)
  t.equal(passed.code, 0)
  t.notMatch(passed.stderr, /odradek|missed-records/)
})

t.test('`odradek run` only reminds of a finding that its log has told', async (t) => {
  const mayEnd = join(t.testdir(), 'may-end')
  const program = new Program({
    args: ['run', '--port', '0', '--', process.execPath, '-e', LATE_CONSUMER, '3', mayEnd],
  })
  await program.waitFor('the finding', ({ stderr }) => MISSED.test(stderr))
  writeFileSync(mayEnd, '')
  await program.exited
  t.match(program.stderr, /\nwarning \[missed-records\] .* See the log above\.\n/)
  t.equal(program.stderr.match(/No other group/g)?.length, 1)
})
