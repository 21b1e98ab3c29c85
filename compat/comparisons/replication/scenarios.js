// In each experiment every client has a topic of its own, and all clients take each step together.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { API_KEY } from '../../../protocol/api/index.ts'
import { Wire } from '../../../test/api/harness.ts'
import { eventually, run, scenario } from '../../lib/runner.js'
import { clientsOf } from './clients.js'
import { startApacheKafka, startOdradek } from './clusters.js'

const OUTCOMES = new URL('apache-kafka.json', import.meta.url)
const isRecording = process.env.RECORD === 'true'
const outcomes = isRecording ? {} : JSON.parse(readFileSync(OUTCOMES, 'utf8'))
const ALL = -1
const WITHIN_MS = 120_000

const { ports, node, skipLagTime, outlastLagTime } = await (isRecording ? startApacheKafka() : startOdradek())
const clients = Object.entries(clientsOf(ports.map((port) => `127.0.0.1:${port}`).join()))
const running = () => [1, 2, 3].filter((id) => node(id).isRunning)

async function ask(id, ...request) {
  const wire = await Wire.open(ports[id - 1])
  return wire.send(...request).finally(() => wire.close())
}

async function createTopic(name, brokerIds, minIsr) {
  const assignments = [{ partitionIndex: 0, brokerIds }]
  const configs = [{ name: 'min.insync.replicas', value: String(minIsr) }]
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }]
  assert.equal((await ask(1, API_KEY.CREATE_TOPICS, 4, { topics, timeoutMs: WITHIN_MS })).topics[0].errorCode, 0)
}

class Experiment {
  /** What each client has seen at each step. */
  seen = {}

  constructor(number) {
    this.topics = clients.map(([name]) => `${name}-${number}`)
  }

  async #step(name, act) {
    const results = clients.map(async ([label, client], at) => [label, await act(client, this.topics[at])])
    this.seen[name] = Object.fromEntries(await Promise.all(results))
  }

  /** With `timeoutMs`, a client reports its first error instead of retrying. */
  send(value, acks, timeoutMs) {
    const name = `send ${value} with acks=${acks === ALL ? 'all' : acks}`
    return this.#step(name, (client, topic) => client.send(topic, value, acks, timeoutMs))
  }

  read(when) {
    return this.#step(`read ${when}`, (client, topic) => client.read(topic))
  }

  /** Resolves when all running brokers name this leader and ISR. */
  led(leader, isr) {
    const request = { topics: this.topics.map((name) => ({ name })), allowAutoTopicCreation: false }
    const holds = ({ partitions: [one] }) => one?.leaderId === leader && one.isrNodes.toSorted().join() === isr.join()
    const knows = async (id) => (await ask(id, API_KEY.METADATA, 9, request)).topics.every(holds)
    const allKnow = async () => (await Promise.all(running().map(knows))).every(Boolean)
    return eventually(`the leader ${leader} and the ISR ${isr}`, allKnow, WITHIN_MS)
  }

  committed(leader, highWatermark) {
    const topics = this.topics.map((name) => ({ name, partitions: [{ partitionIndex: 0, timestamp: -1n }] }))
    const holds = async () =>
      (await ask(leader, API_KEY.LIST_OFFSETS, 5, { replicaId: -1, isolationLevel: 0, topics })).topics.every(
        ({ partitions }) => Number(partitions[0].offset) === highWatermark,
      )
    return eventually(`the high watermark ${highWatermark}`, holds, WITHIN_MS)
  }

  electUnclean(viaId) {
    const topicPartitions = this.topics.map((topic) => ({ topic, partitions: [0] }))
    return ask(viaId, API_KEY.ELECT_LEADERS, 2, { electionType: 1, topicPartitions, timeoutMs: WITHIN_MS })
  }
}

let count = 0

/** Each experiment begins with the committed record `a` on leader 1, and ends with all brokers running and released. */
function experiment(name, steps, { replicas = [1, 2, 3], minIsr = 2 } = {}) {
  const trial = new Experiment(++count)
  const body = async () => {
    for (const topic of trial.topics) await createTopic(topic, replicas, minIsr)
    await trial.led(1, replicas)
    await trial.send('a', ALL)
    await steps(trial)
    await trial.read('in the end')
    if (isRecording)
      writeFileSync(OUTCOMES, `${JSON.stringify(Object.assign(outcomes, { [name]: trial.seen }), null, 2)}\n`)
    else assert.deepEqual(trial.seen, outcomes[name])
  }
  scenario(name, body, { deadlineMs: 3 * WITHIN_MS })
}

scenario(
  'a topic that is quiet for longer than replica.lag.time.max.ms still has all replicas in sync',
  async () => {
    const trial = new Experiment('quiet')
    for (const topic of trial.topics) await createTopic(topic, [1, 2, 3], 3)
    await trial.led(1, [1, 2, 3])
    await trial.send('a', ALL)
    await outlastLagTime()
    // Without a retry, this write fails if a follower has left the ISR.
    await trial.send('b', ALL, 30_000)
    await trial.read('in the end')
    const byAll = (outcome) => Object.fromEntries(clients.map(([name]) => [name, outcome]))
    assert.deepEqual(Object.values(trial.seen), ['acknowledged', 'acknowledged', 'a,b'].map(byAll))
  },
  { deadlineMs: 3 * WITHIN_MS },
)

experiment('a follower falls behind, and the high watermark waits', async (trial) => {
  await node(3).stall()
  await trial.send('b', 1)
  await trial.read('while broker 3 is behind')
  await node(3).release()
  await trial.committed(1, 2)
})

experiment('acks=1 is answered, and acks=all times out but is stored', async (trial) => {
  await node(3).stall()
  await trial.send('b', 1)
  await trial.send('c', ALL, 2000)
  await node(3).release()
  await trial.committed(1, 3)
})

experiment('the ISR shrinks and grows', async (trial) => {
  await node(3).stall()
  await trial.send('b', 1)
  await skipLagTime()
  await trial.led(1, [1, 2])
  await trial.send('c', ALL)
  await trial.read('without broker 3')
  await node(3).release()
  await trial.led(1, [1, 2, 3])
})

experiment('two of three brokers die, and acks=all is refused', async (trial) => {
  for (const id of [2, 3]) await node(id).kill()
  await trial.led(1, [1])
  await trial.send('b', ALL, 30_000)
  await trial.send('c', 1)
  await trial.read('from the last broker')
  await Promise.all([2, 3].map((id) => node(id).start()))
  await trial.led(1, [1, 2, 3])
  await trial.committed(1, 2)
})

experiment('the leader dies', async (trial) => {
  await node(1).kill()
  await trial.led(2, [2, 3])
  await trial.send('b', ALL)
  await trial.read('from the new leader')
  await node(1).start()
  await trial.led(2, [1, 2, 3])
})

experiment(
  'an unclean election loses records',
  async (trial) => {
    await node(3).stall()
    await trial.send('b', 1)
    await skipLagTime()
    await trial.led(1, [1])
    await trial.send('c', ALL)
    await trial.read('before the leader dies')
    await node(1).kill()
    await trial.led(-1, [])
    await trial.electUnclean(3)
    await trial.led(3, [3])
    await trial.send('d', ALL)
    await node(3).release()
    await node(1).start()
    await trial.led(3, [1, 3])
  },
  { replicas: [1, 3], minIsr: 1 },
)

// kafkajs reads only in a group, whose coordinator must not wait for the broker that is stalled.
await createTopic('__consumer_offsets', [1, 2], 1)
await run('replication', { ownNodes: true })
