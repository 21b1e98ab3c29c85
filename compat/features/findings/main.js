// Runs each case on a broker of its own, and prints one line of TAP for it.
//
// A worker gets the arguments BOOTSTRAP and COUNT. It reads the topic jobs in the group workers, and commits after each
// record. After COUNT records, or at the value `poison`, it prints `waits`. It closes its consumer when its input ends.
import assert from 'node:assert/strict'
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { startBroker } from '../../../src/index.ts'
import { Client } from '../../../src/tools/client/client.ts'
import { offsetsOfGroup } from '../../../src/tools/client/group-offsets.ts'
import { examine } from '../../../src/tools/findings/examine.ts'
import { reportText } from '../../../src/tools/findings/report-text.ts'
import { Program } from '../../../test/node/broker-process.ts'
import { SHORT_LIVED_JVM } from '../../../test/soak/apache-kafka.ts'

const BACKLOG = 10_000
const STOPS = 5
const RECORDS_A_RUN = 50
const POISON_OFFSET = 20
/** With this size the backlog of one partition is larger than a fetch. */
const VALUE = 'x'.repeat(200)
const LIMIT_MS = 240_000

const path = (name) => fileURLToPath(new URL(name, import.meta.url))
const CLASSES = [path('../groups/target/streams-jars/*'), path('target/classes')].join(delimiter)
const WORKERS = {
  kafkajs: [process.execPath, path('worker.js')],
  librdkafka: [path('../../clients/python/target/bin/python'), path('worker.py')],
  Java: ['java', ...SHORT_LIVED_JVM, '-cp', CLASSES, 'Worker'],
}

async function runOnce(broker, { library, isKilled }, meanwhile) {
  const worker = new Program({ command: WORKERS[library], args: [broker.bootstrapServers, String(RECORDS_A_RUN)] })
  const limit = setTimeout(() => worker.kill(), LIMIT_MS)
  try {
    await worker.waitFor('it has done its work', ({ stdout }) => stdout.includes('waits'))
    await meanwhile()
    if (isKilled) return
    worker.child.stdin.end()
    assert.equal((await worker.exited).code, 0, worker.stderr)
  } finally {
    clearTimeout(limit)
    await worker.kill()
  }
}

async function play(broker, client, { partitions, hasPoison, ...how }) {
  const recordAt = (_, at) => ({
    partition: at % partitions,
    value: hasPoison && at === POISON_OFFSET ? 'poison' : VALUE,
  })
  await broker.produce('jobs', Array.from({ length: BACKLOG }, recordAt))
  const report = async () => reportText(await examine(client))
  const look = async () => hasPoison || assert.equal(await report(), 'No findings.\n')
  for (let stop = 0; stop < STOPS; stop++) {
    await runOnce(broker, how, look)
    await look()
  }
  const offsets = await offsetsOfGroup(await client.coordinator('workers'), { groupId: 'workers', type: 'classic' })
  const committed = offsets.reduce((sum, { offset }) => sum + offset, 0)
  assert.equal(committed, hasPoison ? POISON_OFFSET : STOPS * RECORDS_A_RUN)
  if (!hasPoison) return
  const place = `offset ${POISON_OFFSET} of jobs-0`
  // A kill is also what a file watcher does to a healthy consumer.
  const expected = how.isKilled
    ? `^Undecided:\n.*${place}.*"poison"`
    : `^error .group-stuck.*${place}.*"poison".*--to-offset ${POISON_OFFSET + 1} `
  assert.match(await report(), new RegExp(expected, 's'))
}

const BACKLOGS = {
  'a healthy consumer of one partition is not named': { partitions: 1, hasPoison: false },
  'a healthy consumer of three partitions is not named': { partitions: 3, hasPoison: false },
  'a poison pill is named': { partitions: 1, hasPoison: true },
}
const wanted = process.argv.slice(2)
const cases = Object.keys(WORKERS)
  .flatMap((library) => [false, true].map((isKilled) => ({ library, isKilled })))
  .flatMap((how) =>
    Object.entries(BACKLOGS).map(([title, backlog]) => ({
      name: `${how.library}, ${how.isKilled ? 'killed' : 'stopped'} ${STOPS} times: ${title}`,
      ...how,
      ...backlog,
    })),
  )
  .filter(({ name }) => wanted.length === 0 || wanted.some((part) => name.includes(part)))

let failed = 0
for (const one of cases) {
  const broker = await startBroker({ topics: { jobs: { partitions: one.partitions } } })
  const options = { clientId: 'odradek-doctor', software: { name: 'suite', version: '1' }, security: {} }
  const client = await Client.connect(createSystem(), [{ host: '127.0.0.1', port: broker.port }], options)
  const error = await play(broker, client, one).catch((error) => error)
  console.log(`${error ? 'not ok' : 'ok'} - ${one.name}`)
  if (error) console.log(error.message.replace(/^/gm, '  # '))
  failed += error ? 1 : 0
  await client.close()
  await broker.stop()
}
console.log(`${cases.length - failed} passed, ${failed} failed, 0 skipped`)
process.exit(failed > 0 || cases.length === 0 ? 1 : 0)
