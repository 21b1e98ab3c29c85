// Sends pipelined Produce requests through all the holds that src/README.md lists. The test runner overwrites each
// buffer that is released, so a hold that uses its request too late stores wrong bytes.
import assert from 'node:assert/strict'
import { setImmediate as nextTurn } from 'node:timers/promises'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { Codec } from '../../protocol/compression/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { ClientPause } from '../../src/api/faults/client-pause.ts'
import { type RunningCluster, startCluster } from '../../src/index.ts'
import { CodecThread } from '../../src/replica/codec-threads/codec-thread.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { freePortRow } from '../ports.ts'
import { seedsFor } from '../property-seed.ts'
import { until } from '../until.ts'
import { Wire } from './harness.ts'

const TOPICS = ['a', 'b', 'checked']
const PARTITIONS = [0, 1, 2]
const SIZES = [10, 10, 6000, 20_000, 20_000, 900_000]
const REQUESTS = 20
/** Further rounds follow until a codec thread has started. */
const ROUNDS = 15
const { NONE, REQUEST_TIMED_OUT, NOT_ENOUGH_REPLICAS, NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode
const REFUSALS: number[] = [NOT_ENOUGH_REPLICAS, NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION]
/** The frame of the schema with id 1, whose values are JSON strings. */
const FRAME = Buffer.from([0, 0, 0, 0, 1])

interface Round {
  readonly name: string
  readonly random: SeededRandom
  /** The partitions to which each topic's records go. */
  readonly targets: Record<string, number[]>
  readonly transaction?: { transactionalId: string; producerId: number; producerEpoch: number }
}

const everywhere = Object.fromEntries(TOPICS.map((topic) => [topic, PARTITIONS]))

/** Sends without waiting for answers. Resolves with the values that each partition must have, in their order. */
async function burst(wire: Wire, { name, random, targets, transaction }: Round): Promise<Map<string, Buffer[]>> {
  const sequences = new Map<string, number>()
  const answers = []
  for (let number = 0; number < REQUESTS; number++) {
    const values = new Map<string, Buffer>()
    const topicData = TOPICS.filter((_, at) => at === number % 3 || random.below(3) > 0).map((topic) => {
      const size = random.pick(SIZES)
      const value = Buffer.concat([FRAME, Buffer.from(`"${`${name} ${number}`.padEnd(size, topic)}"`)])
      const baseSequence = sequences.get(topic) ?? 0
      const records = buildBatch({
        records: [{ key: null, value, timestamp: Date.now() }],
        // One large batch that the broker must compress is enough work to start a codec thread, also on a busy machine.
        codec: size > 100_000 && (topic !== 'b' || number % 5 > 0) ? Codec.GZIP : Codec.NONE,
        ...(transaction && { ...transaction, baseSequence, isTransactional: true }),
      })
      sequences.set(topic, baseSequence + 1)
      values.set(topic, value)
      return { name: topic, partitionData: targets[topic]!.map((index) => ({ index, records })) }
    })
    const acks = transaction ? -1 : random.pick([1, -1, -1])
    const request = { transactionalId: transaction?.transactionalId ?? null, acks, timeoutMs: 60_000, topicData }
    answers.push({ values, answer: wire.send(API_KEY.PRODUCE, 12, request) })
    if (random.below(3) === 0) await nextTurn()
  }
  const stored = new Map<string, Buffer[]>()
  for (const { values, answer } of answers)
    for (const { name: topic, partitionResponses } of (await answer).responses)
      for (const { index, errorCode } of partitionResponses) {
        const key = `${topic}-${index}`
        if (errorCode === NONE || errorCode === REQUEST_TIMED_OUT)
          stored.set(key, [...(stored.get(key) ?? []), values.get(topic)!])
        else assert.ok(REFUSALS.includes(errorCode), `${name}: ${key} got ${errorName(errorCode)}`)
      }
  return stored
}

/** @param mayLackFirst true if a reset may have deleted the first records */
async function check(cluster: RunningCluster, name: string, expected: Map<string, Buffer[]>, mayLackFirst = false) {
  const label = (value: Uint8Array) => `${Buffer.from(value.subarray(6, 30))} (${value.length})`
  for (const topic of TOPICS) {
    // Records with acks=1 are readable once a later one with acks=all is.
    await cluster.produce(
      topic,
      PARTITIONS.map((partition) => ({ partition, key: 'end', value: null })),
    )
    const messages = await cluster.messages(topic)
    for (const partition of PARTITIONS) {
      const found = messages.flatMap((one) => (one.partition === partition && one.bytes.value) || [])
      const all = expected.get(`${topic}-${partition}`) ?? []
      const wanted = mayLackFirst ? all.slice(all.length - found.length) : all
      assert.deepEqual(found.map(label), wanted.map(label), `${name}: ${topic}-${partition}`)
      assert.ok(
        found.every((value, at) => wanted[at]!.equals(value)),
        `${name}: ${topic}-${partition} has other bytes`,
      )
    }
  }
  await cluster.clear()
}

function injectFaults({ faults }: RunningCluster, random: SeededRandom, mayRefuse: boolean): void {
  const sometimes = () => ({ probability: 0.3, seed: 1_000_000 + random.below(1_000_000_000) })
  const inTopic = () => ({ ...sometimes(), topic: random.pick(TOPICS) })
  if (random.below(2) === 0) faults.delay('Produce', random.pick([1, 20]), random.pick([sometimes, inTopic])())
  if (random.below(2) === 0 && mayRefuse) faults.error('Produce', 'NOT_ENOUGH_REPLICAS', inTopic())
  if (random.below(2) === 0) faults.error('Produce', 'REQUEST_TIMED_OUT', inTopic())
}

async function partitionsOfFirstNode(cluster: RunningCluster): Promise<Round['targets']> {
  for (const topic of TOPICS) await cluster.moveLeader(topic, 0, 1)
  return Object.fromEntries(TOPICS.map((topic) => [topic, [0]]))
}

/** Sends a request to each node in turn, until the coordinator has answered it. */
async function askCoordinator<T extends { errorCode: number }>(port: number, ask: (wire: Wire) => Promise<T>) {
  let [answer, tries]: [T | undefined, number] = [undefined, 0]
  await until(async () => {
    const wire = await Wire.open(port + (tries++ % 3))
    await wire.send(API_KEY.FIND_COORDINATOR, 3, { key: 'any', keyType: 1 })
    answer = await ask(wire)
    wire.close()
    return answer.errorCode === NONE
  })
  return answer!
}

async function inTransaction(port: number, wire: Wire, round: Round): Promise<Map<string, Buffer[]>> {
  const transactionalId = round.name
  const { producerId, producerEpoch } = await askCoordinator(port, (coordinator) =>
    coordinator.send(API_KEY.INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 600_000 }),
  )
  const transaction = { transactionalId, producerId: Number(producerId), producerEpoch }
  const stored = await burst(wire, { ...round, transaction })
  await askCoordinator(port, (coordinator) =>
    coordinator.send(API_KEY.END_TXN, 5, { transactionalId, producerId, producerEpoch, committed: true }),
  )
  return stored
}

/** Returns a function whose promise resolves when clients next have to wait. A reset first lets the cluster settle. */
function watchPauses(t: Test): () => Promise<void> {
  const { during } = ClientPause.prototype
  let onPause = () => {}
  t.capture(ClientPause.prototype, 'during', function (this: ClientPause, replace: () => Promise<void>) {
    onPause()
    return during.call(this, replace)
  })
  return () => new Promise((resolve) => (onPause = resolve))
}

t.test('each partition stores exactly the handled batches of a connection, in their order', async (t) => {
  const threadChecks = t.capture(CodecThread.prototype, 'check', CodecThread.prototype.check)
  const nextPause = watchPauses(t)
  const port = await freePortRow(3)
  const starting = startCluster({
    brokers: 3,
    port,
    topics: { a: 3, b: { partitions: 3, config: { 'compression.type': 'gzip' } }, checked: 3 },
    schemaRegistry: { schemas: { 'checked-value': { schemaType: 'JSON', schema: '{"type":"string"}' } } },
    config: { 'odradek.schema.registry.validated.topics': 'checked', 'odradek.codec.threads': 1 },
  })
  t.teardown(async () => (await starting).stop())
  const wire = await until(() => Wire.open(port).catch(() => undefined))
  t.teardown(() => wire.close())
  const early = burst(wire, { name: 'start', random: new SeededRandom(1), targets: everywhere })
  const cluster = await starting
  await check(cluster, 'start', await early)
  for (const [at, seed] of seedsFor(100).entries()) {
    if (at >= ROUNDS && threadChecks.calls.length > 0) break
    const round = { name: `seed ${seed}`, random: new SeededRandom(seed), targets: everywhere }
    const kind = ['plain', 'plain', 'plain', 'transaction', 'reset'][at % 5]
    if (kind === 'reset') {
      // An earlier write could still be in the check of its schema when the reset deletes that schema.
      const [stored] = await Promise.all([nextPause().then(() => burst(wire, round)), cluster.reset()])
      await check(cluster, round.name, stored, true)
      continue
    }
    round.targets = await partitionsOfFirstNode(cluster)
    injectFaults(cluster, round.random, kind === 'plain')
    const stored = await (kind === 'plain' ? burst(wire, round) : inTransaction(port, wire, round))
    for (const fault of cluster.faults.list()) fault.remove()
    await check(cluster, round.name, stored)
  }
  t.ok(threadChecks.calls.length > 0, 'a codec thread has checked batches')
})
