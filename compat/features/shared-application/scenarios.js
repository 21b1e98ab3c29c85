// run.sh lists the variables. Times are printed as notes, and decide nothing.
import assert from 'node:assert/strict'
import { Worker } from 'node:worker_threads'
import { median } from '../../../bench/numbers.ts'
import { LIBRARIES } from '../../../bench/waits/readers.ts'
import { startBroker } from '../../../src/index.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Program } from '../../../test/node/broker-process.ts'
import { eventually, run, scenario } from '../../lib/runner.js'
import { addServiceScenarios } from './services/scenarios.js'
import { SUITES } from './suites.js'

const { TESTS = 100, ROUNDS = 20, SEED = 1, BUSY = 0 } = process.env
const PATIENT = { timeoutMs: 60_000 }
const LONG = { deadlineMs: 900_000 }
const PARTITIONS = [0, 1, 2]

/** Runs `work` for all libraries at once, each with a topic and a group of its own, right after `waitForGroup`. */
async function withReaders(work) {
  const topics = Object.keys(LIBRARIES).map((library) => library.replace(/\W/g, ''))
  const broker = await startBroker({ logLevel: 'error', topics: topics.map((name) => `${name}:${PARTITIONS.length}`) })
  const runs = Object.entries(LIBRARIES).map(async ([library, commandOf], index) => {
    const name = topics[index]
    const reader = new Program({ command: commandOf(broker.bootstrapServers, name) })
    const write = (value) =>
      broker.produce(
        name,
        PARTITIONS.map((partition) => ({ partition, value })),
      )
    const countOf = (value) => reader.stdout.split('\n').filter((line) => line === value).length
    const received = (value) =>
      eventually(
        () => `${library} gets ${value}\n${reader.stderr}`,
        () => countOf(value) === PARTITIONS.length,
      )
    try {
      await broker.waitForGroup(name, PATIENT)
      await work({ broker, library, name, reader, write, received })
    } finally {
      await reader.kill()
    }
  })
  const failures = (await Promise.allSettled(runs)).flatMap(({ reason }) => reason ?? [])
  await broker.stop()
  if (failures.length > 0) throw new AggregateError(failures, `${failures.length} libraries have failed`)
}

async function firstRecord({ note }) {
  for (let round = 0; round < ROUNDS; round++)
    await withReaders(({ write, received }) => write('first').then(() => received('first')))
  note(`${ROUNDS} of ${ROUNDS} for each of ${Object.keys(LIBRARIES).length} libraries`)
}

const belowTheStart = ({ note }) =>
  withReaders(async ({ broker, library, name, reader, write, received }) => {
    const clear = () => broker.clear({ topics: [name] })
    const idle = () => broker.waitForIdle({ groups: [name], ...PATIENT })
    await write('first')
    await received('first')
    // The reader returns once to a log that has the next record, and once to an empty one.
    for (const value of ['waiting', 'later']) {
      reader.signal('SIGSTOP')
      for (let count = 0; count < 3; count++) await write('cleared')
      await clear()
      if (value === 'waiting') await write(value)
      reader.signal('SIGCONT')
      if (value === 'later')
        await broker.waitForIdle({ groups: [name], quietMs: 1000, ...PATIENT }).then(() => write(value))
      await received(value)
    }
    await idle()
    const startMs = performance.now()
    await clear()
    await write('timed')
    await idle()
    note(`${library}: clear, produce and waitForIdle take ${Math.round(performance.now() - startMs)} ms`)
  })

scenario('libraries: a consumer at its defaults gets the first record after waitForGroup', firstRecord, LONG)
scenario('libraries: a consumer reads on after a clear of records that it has not fetched', belowTheStart, LONG)

const random = new SeededRandom(Number(SEED))
const orders = []
for (let id = 0; id < TESTS; id++) orders.splice(random.below(id + 1), 0, `${id % 3 ? 'paid' : 'cancelled'}-${id}`)

async function runSuite({ command, env, passed, failed, durations, unitMs = 1 }, isWrong, note) {
  const ofShop = { ORDERS: orders.join(), FILTERING_STAGE: isWrong ? 'none' : 'shipping' }
  const runner = new Program({ command, env: { ...env, ...ofShop } })
  const { code } = await runner.exited
  const all = (pattern) => Array.from(runner.stdout.matchAll(pattern), (match) => match[1])
  const failing = orders.filter((order) => isWrong && order.startsWith('cancelled'))
  const testMs = Math.round(median(all(durations).map(Number)) * unitMs)
  note(`${all(passed).length} pass and ${all(failed).length} fail; the median test takes ${testMs} ms`)
  assert.deepEqual(
    [all(passed).length, all(failed), code],
    [orders.length - failing.length, failing, Number(isWrong)],
    runner.stdout + runner.stderr,
  )
}

for (const [name, suite] of Object.entries(SUITES)) {
  for (const brokers of [1, 3]) {
    const add = (title, isWrong) =>
      scenario(`${name} on ${brokers}: ${title}`, ({ note }) => runSuite(suite(brokers), isWrong, note), LONG)
    add('all tests pass', false)
    add('a stage that wrongly writes fails each negative test', true)
  }
}

addServiceScenarios(Number(ROUNDS))

for (let count = 0; count < BUSY; count++) new Worker('for (;;);', { eval: true })
await run('shared-application', { ownNodes: true })
