// After a restart, a leader must recognize the retry of each batch that it had stored and not yet answered (ADR 43).
// Each program writes the numbers from 0 on, a thousand a second, to the partitions in turn. When its input ends, it waits
// for all answers, and prints `sent COUNT`. It prints `failed: REASON` for each error, and `acknowledged` for every 500th record
// whose answer has taken less than half a second.
import assert from 'node:assert/strict'
import { SeededRandom } from '../../../dist/src/testing/seeded-random.js'
import { Program } from '../../../dist/test/node/broker-process.js'
import { scenario } from '../../lib/runner.js'
import { harmsOf, recordsOf, restartAll, withThreeNodes } from '../../lib/three-nodes.js'
import { STEADY_COMMANDS } from './programs.js'

const RESTARTS = Number(process.env.RESTARTS ?? 20)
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

scenario(
  `${LIBRARIES.join(', ')}: all three nodes restart ${RESTARTS} times`,
  ({ note }) =>
    withThreeNodes(
      new SeededRandom(1),
      Object.fromEntries(LIBRARIES.map((name) => [name, PARTITIONS])),
      async (nodes) => {
        const programs = LIBRARIES.map(
          (name) =>
            new Program({ command: STEADY_COMMANDS[name], args: [nodes.bootstrap.join(), name, `${PARTITIONS}`] }),
        )
        try {
          for (let count = 0; count <= RESTARTS; count++) {
            if (count > 0) await restartAll(nodes)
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
      },
    ),
  { deadlineMs: 120_000 + RESTARTS * 40_000 },
)
