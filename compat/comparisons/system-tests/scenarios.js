import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Program } from '../../../test/node/broker-process.ts'
import { SHORT_LIVED_JVM } from '../../../test/soak/apache-kafka.ts'
import { propertiesText } from '../../../test/soak/secured.ts'
import { eventually, run, scenario } from '../../lib/runner.js'
import { harmsOf, recordsOf, withThreeNodes } from '../../lib/three-nodes.js'
import { causeFaults } from './faults.js'

const SEED = Number(process.env.SEED ?? 1)
const JARS = fileURLToPath(new URL('target/jars/*', import.meta.url))
const FAULTS_MS = 80_000
const SETTLE_MS = 180_000
const SMOKE_TOPICS = 'data echo max min min-suppressed min-raw dif sum sws-raw sws-suppressed cnt avg tagg fk'.split(
  ' ',
)

/** The driver of the smoke test lists thousands of records after a failure. */
const endOf = ({ stdout, stderr }) =>
  `${stdout.replace(/^\s+ConsumerRecord.*\n/gm, '').slice(-3000)}\n${stderr.slice(-3000)}`

/** Runs `task` with a function that starts a class of the jars. Those programs are killed afterwards. */
const withPrograms = (topics, task) => {
  const random = new SeededRandom(SEED)
  return withThreeNodes(random, topics, async (nodes) => {
    const programs = []
    const flags = [
      ...SHORT_LIVED_JVM,
      '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
      `-Djava.io.tmpdir=${nodes.dir}`,
    ]
    const java = (name, ...args) => {
      programs.push(new Program({ command: ['java', ...flags, '-cp', JARS, `org.apache.kafka.${name}`], args }))
      return programs.at(-1)
    }
    const fileWith = (name, properties) => {
      writeFileSync(join(nodes.dir, name), propertiesText(properties))
      return join(nodes.dir, name)
    }
    const faults = () => {
      const endMs = Date.now() + FAULTS_MS
      return causeFaults(nodes, random, Object.keys(topics), () => Date.now() < endMs)
    }
    try {
      await task({ nodes, servers: nodes.bootstrap.join(), java, fileWith, faults })
    } finally {
      await Promise.all(programs.map((program) => program.kill()))
    }
  })
}

/** Returns the lines of JSON with this name that a verifiable client has printed. */
const eventsOf = ({ stdout }, name) =>
  stdout
    .split('\n')
    .slice(0, -1)
    .flatMap((line) => (line.includes(`"name":"${name}"`) ? JSON.parse(line) : []))

scenario('StreamsSmokeTest with exactly_once_v2', ({ note }) =>
  withPrograms(
    Object.fromEntries(SMOKE_TOPICS.map((topic) => [topic, 3])),
    async ({ servers, java, fileWith, faults }) => {
      const file = fileWith('streams.properties', {
        'bootstrap.servers': servers,
        'processing.guarantee': 'exactly_once_v2',
        'replication.factor': '3',
      })
      const application = java('streams.tests.StreamsSmokeTest', file, 'process')
      await application.waitFor('it had started', ({ stdout }) => stdout.includes('SMOKE-TEST-CLIENT-STARTED'))
      const driver = java('streams.tests.StreamsSmokeTest', file, 'run')
      note(`seed ${SEED}: ${(await faults()).join(', ')}`)
      await driver.exited
      assert.doesNotMatch(application.stdout, /SMOKE-TEST-CLIENT-EXCEPTION/, endOf(application))
      assert.match(driver.stdout, /^ALL-RECORDS-DELIVERED$.*^SUCCESS$/ms, endOf(driver))
      assert.doesNotMatch(driver.stdout, /^PROCESSED-(MORE|LESS)-THAN-GENERATED$/m, endOf(driver))
      note(/^recordProcessed=.*/m.exec(driver.stdout)[0])
    },
  ),
)

scenario('VerifiableProducer, TransactionalMessageCopier and VerifiableConsumer', ({ note }) =>
  withPrograms({ input: 1, output: 3 }, async ({ nodes, servers, java, fileWith, faults }) => {
    const tool = (name, flags) => java(`tools.${name}`, ...flags.split(' '))
    // The tool turns retries off, and so idempotence too.
    const config = fileWith('producer.properties', { retries: '2147483647', 'enable.idempotence': 'true' })
    const producer = tool(
      'VerifiableProducer',
      `--bootstrap-server ${servers} --topic input --throughput 500 --command-config ${config}`,
    )
    const consumer = tool(
      'VerifiableConsumer',
      `--bootstrap-server ${servers} --topic output --group-id reader --verbose`,
    )
    const copy = async () => {
      const copier = tool(
        'TransactionalMessageCopier',
        `--broker-list ${servers} --input-topic input --input-partition 0 --output-topic output --consumer-group copier ` +
          '--transactional-id copier --transaction-size 100 --enable-random-aborts',
      )
      assert.equal((await copier.exited).code, 0, endOf(copier))
    }
    let isOver = false
    // A copier ends at the offset at which the input ended when it began.
    const copying = (async () => {
      while (!isOver) await copy()
    })()
    const [caused] = await Promise.all([faults().finally(() => (isOver = true)), copying])
    note(`seed ${SEED}: ${caused.join(', ')}`)
    producer.signal('SIGTERM')
    await producer.exited
    await copy()

    assert.deepEqual(eventsOf(producer, 'producer_send_error'), [])
    const acknowledged = eventsOf(producer, 'producer_send_success').map(({ offset, value }) => `${offset} ${value}`)
    assert.deepEqual(await recordsOf(nodes, 'input', '%o %s'), acknowledged)
    const committed = await recordsOf(nodes, 'output', '%s %p %o')
    const values = committed.map((line) => line.split(' ')[0])
    assert.deepEqual(harmsOf(values, acknowledged.length), { lost: 0, duplicates: 0 })
    // The consumer reads uncommitted records too, and repeats those whose offsets it could not commit.
    const hasReadAll = () => {
      const read = new Set(
        eventsOf(consumer, 'record_data').map((one) => `${one.value} ${one.partition} ${one.offset}`),
      )
      return committed.every((line) => read.has(line))
    }
    await eventually(() => `the consumer has read all committed records:\n${endOf(consumer)}`, hasReadAll, SETTLE_MS)
    note(`${acknowledged.length} records`)
  }),
)

await run('system-tests', { ownNodes: true, deadlineMs: 900_000 })
