// Apache Kafka and Odradek use the same data directories in turn. Each must read all that the other has written.
import assert from 'node:assert/strict'
import { run, scenario } from '../../lib/runner.js'
import { SharedNode } from './node.js'
import './open-producers.js'
import './round-trip.js'

/**
 * Runs the brokers named in `programs` (Odradek or Apache Kafka) one after the other on the same data directories.
 * Checks that each broker finds the data that the previous one has left.
 */
async function takeTurns(programs, { note }) {
  const node = await SharedNode.create()
  try {
    await node.format(programs[0])
    let before
    for (const [turn, program] of programs.entries()) {
      await node.start(program)
      const shown = await node.show()
      if (before) assert.deepEqual(shown, before, `data that ${program} finds after ${programs[turn - 1]}`)
      await node.fill(`${turn + 1}-${program}`)
      before = await node.show()
      note(`${program}: found ${shown.length} lines, left ${before.length}`)
      await node.stop()
    }
  } finally {
    await node.remove()
  }
}

for (const programs of [
  ['odradek', 'apache', 'odradek'],
  ['apache', 'odradek', 'apache'],
]) {
  scenario(`a data directory is used by ${programs.join(', ')}`, (context) => takeTurns(programs, context), {
    deadlineMs: 600_000,
  })
}

await run('apache', { ownNodes: true })
