// Partitions without traffic, in a cluster of one Odradek broker and one Apache Kafka broker that follow each other.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { programsOf } from '../../../test/soak/apache-kafka.ts'
import { eventually, run, scenario } from '../../lib/runner.js'
import { withNodes } from './with-nodes.js'

const [ODRADEK, APACHE] = [1, 2]
const ROLES = [['broker'], ['broker', 'controller']]
const LAG_MS = 10_000
const WITHIN_MS = 60_000
const CONFIG = {
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'replica.lag.time.max.ms': String(LAG_MS),
  'broker.session.timeout.ms': String(WITHIN_MS),
  'min.insync.replicas': '2',
}

/** Writes to each partition of a topic with acks=all, which takes both brokers. */
async function write(client, topic) {
  for (const { leader, index } of await client.partitions([topic])) {
    const isAcknowledged = () =>
      client.produce(leader, topic, index, ['x']).then(
        ({ errorCode }) => errorCode === 0,
        () => false,
      )
    await eventually(`a write to ${topic}-${index}`, isAcknowledged, WITHIN_MS)
  }
}

async function stayQuiet(nodes, client) {
  await client.createTopic('busy', 2, 2)
  await client.createTopic('quiet', 6, 2)
  await write(client, 'quiet')
  await client.waitForIsr(null)
  const states = async () => (await client.partitions(['quiet'], ODRADEK)).sort((one, other) => one.index - other.index)
  const before = await states()
  assert.deepEqual(new Set(before.map(({ leader }) => leader)), new Set([ODRADEK, APACHE]))
  // A leader looks for lagging followers twice in the lag time.
  for (const endMs = performance.now() + 1.5 * LAG_MS; performance.now() < endMs; await sleep(500)) {
    await write(client, 'busy')
    assert.deepEqual(await states(), before)
  }
  await write(client, 'quiet')
  assert.deepEqual(await states(), before)

  // The restarted follower asks Apache Kafka about the last batches of all partitions in one request.
  await nodes.node(ODRADEK).stop()
  await nodes.node(ODRADEK).start()
  await client.waitForIsr(null)
  await write(client, 'quiet')
}

scenario(
  'a quiet topic keeps its ISR and replicates its next records, under a leader of each program',
  ({ note }) => withNodes({ roles: ROLES, config: CONFIG, program: programsOf([APACHE]) }, note, stayQuiet),
  { deadlineMs: 300_000 },
)

await run('apache', { ownNodes: true })
