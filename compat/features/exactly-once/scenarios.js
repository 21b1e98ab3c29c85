// Tests exactly-once processing. Each client copies one topic to another in transactions, while the client and the
// brokers are killed and restarted. The environment variable KILLS sets the number of kills for each client and cluster
// layout. KEEP=1 keeps the data and the logs afterwards.
import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { ClusterClient } from '../../../test/soak/cluster-client.ts'
import { Ledger } from '../../../test/soak/ledger.ts'
import { KafkaJsLoad } from '../../../test/soak/loads.ts'
import { Nodes } from '../../../test/soak/nodes.ts'
import { sleep } from '../../../test/soak/waiting.ts'
import { eventually, run, scenario } from '../../lib/runner.js'
import { CLIENTS, readOutput, Transformer } from './clients.js'

const KILLS = Number(process.env.KILLS)
const PARTITIONS = 3
/**
 * After a transaction commits, the test pauses for a random time before killing the next process. This is the longest
 * possible pause.
 */
const PAUSE_MS = 200
/**
 * Usually the test kills one process at a time. With a probability of 1 / ALL_TOGETHER, it kills all processes at once.
 */
const ALL_TOGETHER = 8
/** The time limit for the client to transform the remaining input records after the last kill. */
const CATCH_UP_MS = 120_000
const LAYOUTS = { 'one node': 1, 'three nodes': 3 }

for (const client of CLIENTS) {
  for (const [layout, size] of Object.entries(LAYOUTS)) {
    scenario(`${client}, ${layout}`, (context) => transformAndKill(client, size, context), {
      deadlineMs: 300_000 + KILLS * 20_000,
    })
  }
}

const config = (size) => ({
  'broker.session.timeout.ms': 1000,
  'broker.heartbeat.interval.ms': 200,
  'group.min.session.timeout.ms': 500,
  'group.initial.rebalance.delay.ms': 0,
  'min.insync.replicas': Math.min(size, 2),
  'offsets.topic.replication.factor': size,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.replication.factor': size,
  'transaction.state.log.num.partitions': 3,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500,
  // The segments are small, so that a restarted broker has several segments to recover.
  'log.segment.bytes': 1 << 20,
})

async function transformAndKill(client, size, { note }) {
  const seed = randomInt(2 ** 31)
  const random = new SeededRandom(seed)
  const roles = Array.from({ length: size }, () => ['broker', 'controller'])
  const nodes = await Nodes.start({ random, roles, config: config(size) })
  const transformer = new Transformer(client, nodes.bootstrap, join(nodes.dir, 'client.log'))
  try {
    const cluster = new ClusterClient(nodes)
    for (const topic of ['input', 'output']) await cluster.createTopic(topic, PARTITIONS, size)
    const ledger = new Ledger('input', PARTITIONS, true)
    const load = new KafkaJsLoad(nodes.bootstrap, ledger, random.fork(), { pauseMs: 100, patient: true })
    await load.start()
    transformer.start()
    note(await killAround(transformer, nodes, random))
    await load.stop()
    // A single produce error could leave the test's input incomplete. After an error, kafkajs reuses sequence numbers,
    // so the broker would drop new records as duplicates.
    assert.deepEqual(load.errors, [], 'errors of the producer that writes the input')
    const input = await readInput(cluster, ledger)
    await commitsReach(nodes.bootstrap, input)
    await transformer.kill()
    note(`${transformer.committed} transactions; the client ended by itself ${transformer.exits} times`)

    const written = await endOutput(cluster)
    const output = await readOutput(client, nodes.bootstrap, PARTITIONS)
    for (const [partition, records] of input.entries()) compare(partition, records, output[partition])
    const count = output.flat().length
    note(`${count} records, each once, and ${written - count} in aborted transactions`)
    await cluster.close()
  } catch (error) {
    note(`seed ${seed}, data in ${nodes.dir}\n${nodes.describe()}`)
    throw error
  } finally {
    await transformer.kill()
    nodes.end()
  }
  if (!process.env.KEEP) nodes.remove()
}

/**
 * In each round, waits for a transaction to be committed, and then kills and restarts either one process or all
 * processes. Returns a summary of how many times the client and the brokers were killed.
 */
async function killAround(transformer, nodes, random) {
  const started = performance.now()
  const all = [transformer, ...nodes.all]
  const log = join(nodes.dir, 'kills.log')
  const killed = []
  while (killed.length < KILLS) {
    await transformer.progress()
    await sleep(random.below(PAUSE_MS))
    const victims = random.below(ALL_TOGETHER) === 0 ? all : [all[killed.length % all.length]]
    await Promise.all(victims.map((victim) => victim.kill()))
    appendFileSync(log, `${new Date().toISOString()} ${victims.map(({ id }) => id ?? 'client').join(' ')}\n`)
    await Promise.all(victims.map((victim) => victim.start()))
    killed.push(...victims)
  }
  await transformer.progress()
  const clients = killed.filter((victim) => victim === transformer).length
  const seconds = (performance.now() - started) / 1000
  return `killed the client ${clients} times and brokers ${killed.length - clients} times in ${seconds.toFixed(1)} s`
}

/**
 * Returns the records of each partition of the input topic. Fails if an acknowledged record is missing or duplicated.
 */
async function readInput(cluster, ledger) {
  const input = []
  for (let partition = 0; partition < PARTITIONS; partition++) {
    input.push(await cluster.readAll('input', partition))
    ledger.verify(partition, input[partition])
  }
  return input
}

/** Waits until the group has committed the end offset of each partition of the input topic. */
async function commitsReach(brokers, input) {
  const admin = new Kafka({ brokers, logLevel: logLevel.NOTHING }).admin()
  await admin.connect()
  const wanted = input.map((records) => records.at(-1).offset + 1)
  let committed
  const what = () => `the committed offsets are ${committed} instead of ${wanted}`
  const isReached = async () => {
    const [{ partitions }] = await admin.fetchOffsets({ groupId: 'transformers', topics: ['input'] })
    committed = wanted.map((_, index) => Number(partitions.find(({ partition }) => partition === index)?.offset))
    return committed.join() === wanted.join()
  }
  await eventually(what, isReached, CATCH_UP_MS)
  await admin.disconnect()
}

/**
 * Appends a record with the value `end` to each partition of the output topic. Returns the number of records that the
 * topic had before, including the records of aborted transactions.
 */
async function endOutput(cluster) {
  let written = 0
  for (const { index, leader } of await cluster.partitions(['output'])) {
    written += (await cluster.readAll('output', index)).length
    const { errorCode } = await cluster.produce(leader, 'output', index, ['end'])
    assert.equal(errorCode, 0, `error code of Produce to output-${index}`)
  }
  return written
}

/** Fails unless the output partition has each record of the input partition exactly once, and in the same order. */
function compare(partition, input, output) {
  const wrong = input.findIndex(({ offset, value }, i) => {
    return output[i]?.offset !== offset || output[i].value !== value.toUpperCase()
  })
  const at = wrong === -1 ? input.length : wrong
  const found = output.slice(at, at + 5).map(({ offset }) => offset)
  const isEqual = wrong === -1 && output.length === input.length
  assert(isEqual, `output-${partition}: after ${at} of ${input.length} records come those of offsets ${found}`)
}

await run('exactly-once', { ownNodes: true })
