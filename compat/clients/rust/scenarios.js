// Runs the commands of src/main.rs against three nodes, or against one broker.
import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Program } from '../../../test/node/broker-process.ts'
import { startBroker } from '../../lib/broker.js'
import { writeEmptyBatches } from '../../lib/empty-batches.js'
import { eventually, run, Skip, scenario } from '../../lib/runner.js'
import { batchesOnDisk, CODECS } from '../../lib/segments.js'
import { harmsOf, recordsOf, withThreeNodes } from '../../lib/three-nodes.js'

const CLIENT = fileURLToPath(new URL('target/debug/odradek-compat-rust', import.meta.url))
const CONFIG = { 'group.initial.rebalance.delay.ms': '0' }
const WITHIN_MS = 60_000

const onCluster = (topics, task) => withThreeNodes(new SeededRandom(randomInt(1e9)), topics, task, CONFIG)
const start = ({ bootstrap }, command, ...args) =>
  new Program({ command: [CLIENT, command, bootstrap.join(), ...args] })
const linesOf = ({ stdout }) => stdout.split('\n').slice(0, -1)

async function finish(program) {
  program.child.stdin.end()
  assert.equal((await program.exited).code, 0, program.stderr)
}

async function leaderOf(nodes, topic) {
  const kcat = new Program({ command: ['kcat', '-LJ', '-b', nodes.bootstrap.join(), '-t', topic] })
  await finish(kcat)
  return nodes.node(JSON.parse(kcat.stdout).topics[0].partitions[0].leader)
}

scenario('records: keys, headers and a tombstone with each codec', () =>
  onCluster(Object.fromEntries(CODECS.map((codec) => [codec, 1])), async (nodes) => {
    for (const codec of CODECS) {
      await finish(start(nodes, 'records', codec))
      const { id } = await leaderOf(nodes, codec)
      assert.equal(batchesOnDisk(join(nodes.dir, `node-${id}`), codec)[0].codec, codec)
    }
  }),
)

for (const protocol of ['classic', 'consumer'])
  scenario(`groups: each record arrives once through a restart and kill -9 of a leader, ${protocol}`, ({ note }) =>
    onCluster({ events: 3 }, async (nodes) => {
      const producer = start(nodes, 'produce')
      const consumers = [start(nodes, 'consume', protocol)]
      const sent = () => Number(linesOf(producer).at(-1) ?? 0)
      const read = () => consumers.flatMap(linesOf)
      const errors = () => [producer, ...consumers].map(({ stderr }) => stderr).join('')
      async function untilRecordsFlow() {
        const later = sent() + 200
        const hasFlowed = () => linesOf(consumers.at(-1)).some((value) => Number(value) > later)
        await eventually(() => `new records arrive\n${errors()}`, hasFlowed, WITHIN_MS)
      }

      await untilRecordsFlow()
      await finish(consumers[0])
      consumers.push(start(nodes, 'consume', protocol))
      await untilRecordsFlow()
      await (await leaderOf(nodes, 'events')).kill()
      await untilRecordsFlow()
      await finish(producer)
      await eventually('all records arrive', () => harmsOf(read(), sent()).lost === 0, WITHIN_MS)
      await finish(consumers[1])

      for (const values of [read(), await recordsOf(nodes, 'events')])
        assert.deepEqual(harmsOf(values, sent()), { lost: 0, duplicates: 0 })
      note(`${sent()} records`)
    }),
  )

scenario('transactions: an abort hides its records and offsets, and a commit shows both', () =>
  onCluster({ orders: 1, invoices: 1 }, (nodes) => finish(start(nodes, 'transactions'))),
)

scenario('admin: topics, configs, partitions, records and groups', () =>
  onCluster({}, (nodes) => finish(start(nodes, 'admin'))),
)

scenario('consume: reads a compacted log with many empty batches to its end', async () => {
  const broker = await startBroker({ config: { ...CONFIG, 'log.cleaner.backoff.ms': '200' } })
  if (broker.external) throw new Skip("only the suite's own broker gets this log")
  const { topic, levels } = await writeEmptyBatches(broker)
  for (const [level, expected] of Object.entries(levels)) {
    const reader = start({ bootstrap: [broker.bootstrap] }, 'read', topic, level)
    await finish(reader)
    assert.deepEqual(linesOf(reader), expected, level)
  }
  await broker.stop()
})

await run('rust', { ownNodes: true, deadlineMs: 240_000 })
