// After a restart, a leader must recognize the retry of each batch that it had stored and not yet answered (ADR 43).
// Each program writes the numbers from 0 on, a thousand a second, to the partitions in turn. When its input ends, it waits
// for all answers, and prints `sent COUNT`. It prints `failed: REASON` for each error, and `acknowledged` for every 500th record
// whose answer has taken less than half a second. It dates its records back by its last argument, in milliseconds.
import assert from 'node:assert/strict'
import { setTimeout as pass } from 'node:timers/promises'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Program } from '../../../test/node/broker-process.ts'
import { scenario } from '../../lib/runner.js'
import { harmsOf, recordsOf, restartAll, withThreeNodes } from '../../lib/three-nodes.js'
import { STEADY_COMMANDS } from './programs.js'

const RESTARTS = Number(process.env.RESTARTS ?? 20)
const KILLS = Number(process.env.KILLS ?? 10)
/** The old records are older than `producer.id.expiration.ms`. */
const AGES_MS = { old: 2 * 86_400_000, fresh: 0 }
const PARTITIONS = 6
const LIBRARIES = Object.keys(STEADY_COMMANDS)

/** Resolves when the producer has caught up with what it has sent during the restart, or has failed. */
function goesOn(program) {
  const from = program.stdout.length
  const isDone = ({ stdout }) => stdout.includes('failed: ') || stdout.slice(from).includes('acknowledged')
  return program.waitFor('it wrote on', isDone)
}

async function outcomeOf(nodes, library, program) {
  program.child.stdin.end()
  await program.exited
  const sent = Number(/^sent (\d+)$/m.exec(program.stdout)?.[1] ?? assert.fail(`${library}: ${program.stderr}`))
  const failure = /^failed: (.*)/m.exec(program.stdout)?.[1]
  return { library, sent, failure, ...harmsOf(await recordsOf(nodes, library), sent) }
}

/** Two leaders die with batches that wait for the third node. They return after their sessions, and the third dies. */
async function killInTurn({ all }, round) {
  const third = all[round % all.length]
  const leaders = all.filter((node) => node !== third)
  third.pause()
  await pass(300)
  await Promise.all(leaders.map((node) => node.kill()))
  third.resume()
  await pass(13_000)
  const started = Promise.all(leaders.map((node) => node.start()))
  await pass(1000)
  await third.kill()
  await Promise.all([started, third.start()])
}

async function writeThrough(nodes, { interrupt, times, ageMs }, note) {
  const programs = LIBRARIES.map((name) => {
    const args = [nodes.bootstrap.join(), name, `${PARTITIONS}`, `${ageMs}`]
    return new Program({ command: STEADY_COMMANDS[name], args })
  })
  try {
    for (let count = 0; count <= times; count++) {
      if (count > 0) await interrupt(nodes, count)
      await Promise.all(programs.map(goesOn))
    }
    const outcomes = await Promise.all(LIBRARIES.map((name, at) => outcomeOf(nodes, name, programs[at])))
    for (const { library, sent, lost, duplicates, failure = 'no error' } of outcomes)
      note(`${library}: ${sent} records, ${lost} lost, ${duplicates} duplicates, ${failure}`)
    assert.deepEqual(
      outcomes.filter(({ lost, duplicates, failure }) => lost > 0 || duplicates > 0 || failure),
      [],
    )
  } finally {
    await Promise.all(programs.map((program) => program.kill()))
  }
}

const EVENTS = {
  [`all three nodes restart ${RESTARTS} times`]: { interrupt: restartAll, times: RESTARTS },
  [`all three nodes are killed in turn ${KILLS} times`]: { interrupt: killInTurn, times: KILLS },
}
const topics = Object.fromEntries(LIBRARIES.map((name) => [name, PARTITIONS]))

for (const [event, { interrupt, times }] of Object.entries(EVENTS)) {
  for (const [age, ageMs] of times > 0 ? Object.entries(AGES_MS) : []) {
    const task = (note) => (nodes) => writeThrough(nodes, { interrupt, times, ageMs }, note)
    scenario(
      `${LIBRARIES.join(', ')} with ${age} records: ${event}`,
      ({ note }) => withThreeNodes(new SeededRandom(1), topics, task(note)),
      { deadlineMs: 120_000 + times * 60_000 },
    )
  }
}
