// Writes the same records to Apache Kafka and to Odradek, and tests that both brokers keep the same records after
// compaction. Each broker starts with its own data directory. After half of the records have been written, the brokers
// swap directories, so that each broker also compacts a log that the other broker has written.
import assert from 'node:assert/strict'
import { eventually, run, scenario } from '../../lib/runner.js'
import { java, SharedNode } from './node.js'

const CONFIG = { 'log.cleaner.backoff.ms': 500, 'log.segment.delete.delay.ms': 1000 }
const COMPACTED_WITHIN_MS = 120_000

/** Waits until all segments but the newest are compacted, and returns the offset at which the compacted part ends. */
async function compacted(node) {
  const newest = () => Math.max(...node.segments('keyed-0'))
  const compactedTo = () => Number(/^keyed 0 (\d+)$/m.exec(node.checkpoint('cleaner-offset-checkpoint'))?.[1] ?? -1)
  await eventually('all closed segments are compacted', () => compactedTo() === newest(), COMPACTED_WITHIN_MS)
  return newest()
}

scenario(
  'both programs leave the same records, also in the directory of the other one',
  async ({ note }) => {
    const nodes = [await SharedNode.create(CONFIG), await SharedNode.create(CONFIG)]
    let programs = ['odradek', 'apache']
    try {
      for (const round of [1, 2]) {
        const results = await Promise.all(
          nodes.map(async (node, i) => {
            if (round === 1) await node.format(programs[i])
            await node.start(programs[i])
            await java('Compaction', 'write', node.bootstrap, round)
            const written = (await java('Compaction', 'show', node.bootstrap)).trim().split('\n')
            await java('Compaction', 'compact', node.bootstrap)
            const upTo = await compacted(node)
            const kept = (await java('Compaction', 'show', node.bootstrap)).trim().split('\n')
            await node.stop()
            return { written, upTo, kept }
          }),
        )
        assert.deepEqual(results[0], results[1], `${programs[0]} (actual) and ${programs[1]} (expected)`)
        const [{ written, kept, upTo }] = results
        assert.ok(kept.length < written.length / 2, `${kept.length} of ${written.length} records are left`)
        note(`round ${round}: ${kept.length} of ${written.length} records are left, compacted up to ${upTo}`)
        programs = programs.toReversed()
      }
    } finally {
      for (const node of nodes) await node.remove()
    }
  },
  { deadlineMs: 600_000 },
)

await run('apache', { ownNodes: true })
