import * as fc from 'fast-check'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { Library } from '../../../src/base/request.ts'
import { MAX_SERIES } from '../../../src/replica/serve/first-batch-guard.ts'
import { batchOf, TestBroker, valuesOf } from '../../api/harness.ts'
import { batch, World } from '../world.ts'

const { NONE, NOT_LEADER_OR_FOLLOWER: RETRY, NOT_ENOUGH_REPLICAS, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode
const { INVALID_RECORD, MESSAGE_TOO_LARGE } = ErrorCode
const MINUTE_MS = 60_000

const registration = (brokerId: number) => {
  const incarnationId = `broker${String(brokerId).padStart(15, '0')}A`
  const value = { brokerId, incarnationId, brokerEpoch: 1n, endPoints: [], features: [], rack: null, fenced: false }
  return { type: 'RegisterBrokerRecord', version: 3, value: { ...value, logDirs: [] } } as const
}

/** Starts one of `brokers`. With a `leaderEpoch` above 0, its topic `t` has had another leader. */
async function start({ library = 'Java' as Library, leaderEpoch = 0, brokers = [1, 2] } = {}) {
  const warnings: string[] = []
  const world = await World.start({ logger: { ...silentLogger, warn: (line) => void warnings.push(line) } })
  world.apply(...brokers.map(registration))
  world.createTopic('t', { leaderEpoch })
  /** Lets a batch arrive, and returns what appends it. Without that call, the batch was refused on its way. */
  const arrive = (
    baseSequence: number,
    { host = '10.0.0.1', port = 1, topic = 't', topicId = ZERO_UUID, producerId = 7, producerEpoch = 0 } = {},
  ) => {
    const connection = { library, remote: { host, port } }
    const records = batch([`${baseSequence}`], { producerId, producerEpoch, baseSequence })
    const entry = { topic, topicId, partition: 0, records }
    world.replicas.firstBatchGuard.arrived(connection, entry)
    return async () => {
      const results = world.append([entry], { connection })
      await world.time.settle()
      return (await results)[0]!.errorCode
    }
  }
  const send = async (sequences: number[], options = {}) => {
    const codes = []
    for (const sequence of sequences) codes.push(await arrive(sequence, options)())
    return codes
  }
  const createAgain = async () => {
    world.apply(world.deleteRecord('t'))
    await world.time.settle()
    world.createTopic('t')
  }
  return { world, arrive, send, createAgain, warnings }
}

t.test('batches behind a refused first batch are refused too, until that one is stored', async (t) => {
  const { world, arrive, send } = await start()
  t.same(await send([0], { topic: 'new' }), [UNKNOWN_TOPIC_OR_PARTITION])
  world.createTopic('new')
  t.same(await send([1, 2], { topic: 'new' }), [RETRY, RETRY])
  arrive(0, { topic: 'new' })
  t.same(await send([1, 2], { topic: 'new' }), [RETRY, RETRY], 'also in a second round')
  t.same(await send([0, 1, 2], { topic: 'new' }), [NONE, NONE, NONE])
})

t.test(
  'the log says once that a first batch was saved, and nothing for a producer that was only forgotten',
  async (t) => {
    const { arrive, send, warnings } = await start({ leaderEpoch: 1 })
    t.same(await send([5, 6, 5, 6]), [RETRY, RETRY, NONE, NONE])
    t.same(warnings, [])
    arrive(0, { producerId: 8 })
    t.same(await send([1, 0], { producerId: 8 }), [RETRY, NONE], 'the first batch was refused')
    t.match(warnings, [/^kept a later batch from overtaking a producer's first.*Wait for a producer's first delivery/])
    t.same(await send([1, 0], { producerId: 9 }), [RETRY, NONE], 'it was at the former leader')
    t.equal(warnings.length, 1)
  },
)

t.test('a producer that gives up its first batch goes on with its first retry, or with a new epoch', async (t) => {
  const { arrive, send } = await start()
  arrive(0)
  t.same(await send([1, 2, 1, 2]), [RETRY, RETRY, NONE, NONE])
  arrive(0, { producerId: 8 })
  t.same(await send([0, 1], { producerId: 8, producerEpoch: 1 }), [NONE, NONE])
})

t.test('a new epoch begins at sequence number 0, also if a later batch of it arrives first', async (t) => {
  const { arrive, send } = await start()
  for (const producerId of [1, 2]) {
    arrive(0, { producerId })
    t.same(await send([1, 2], { producerId }), [RETRY, RETRY])
  }
  t.same(await send([2, 0, 1, 2], { producerId: 1, producerEpoch: 1 }), [RETRY, NONE, NONE, NONE])
  t.same(await send([2, 2], { producerId: 2, producerEpoch: 1 }), [RETRY, NONE], 'a retry shows that none is older')
  t.same(await send([2], { producerId: 3, producerEpoch: 1 }), [NONE], 'a forgotten producer')
})

t.test('batches that arrive before their first is appended need no retry', async (t) => {
  const { arrive } = await start({ leaderEpoch: 1 })
  const codes = []
  for (const append of [0, 1, 2].map((sequence) => arrive(sequence))) codes.push(await append())
  t.same(codes, [NONE, NONE, NONE])
})

t.test('a forgotten producer goes on without a retry, unless the leader is new', async (t) => {
  for (const options of [{}, { library: 'librdkafka' as const }]) {
    const { arrive, send, createAgain } = await start(options)
    t.same(await send([0, 1]), [NONE, NONE])
    arrive(0, { producerId: 8 })
    await createAgain()
    t.same(await send([2, 3]), [NONE, NONE], 'a topic that is created again')
    t.same(await send([1], { producerId: 8 }), [NONE], 'also after a refusal in the deleted topic')
  }
  t.same(await (await start()).send([5]), [NONE], 'the first leader of a new topic')
  t.same(await (await start({ leaderEpoch: 1, brokers: [1] })).send([5]), [NONE], 'a single broker after a restart')
  const old = await start({ leaderEpoch: 1 })
  await old.world.time.run(10 * MINUTE_MS)
  t.same(await old.send([5]), [NONE], 'a leader of 10 minutes')
})

t.test('a new leader accepts a sequence number above 0 only as the first of a retry', async (t) => {
  const { world, send } = await start()
  world.change('t', 0, { leader: 2 })
  await world.time.run(20 * MINUTE_MS)
  world.change('t', 0, { leader: 1 })
  t.same(await send([1, 2, 0, 1, 2]), [RETRY, RETRY, NONE, NONE, NONE], 'the first batch was at the old leader')
  t.same(await send([5, 6, 5, 6], { producerId: 8 }), [RETRY, RETRY, NONE, NONE], 'the producer was forgotten')
})

t.test("a batch for a topic's successor does not overtake one with the old id", async (t) => {
  const { world, arrive, send, createAgain } = await start()
  const old = { topicId: world.idOf('t') }
  await createAgain()
  await createAgain()
  arrive(5, old)
  t.same(await send([6, 5, 6], { topicId: world.idOf('t') }), [RETRY, NONE, NONE])
})

t.test('a new leader gives librdkafka 250 ms to find an older batch', async (t) => {
  const { world, send } = await start({ library: 'librdkafka', leaderEpoch: 1 })
  t.same(await send([5]), [RETRY])
  await world.time.run(249)
  t.same(await send([5, 6]), [RETRY, RETRY])
  await world.time.run(1)
  t.same(await send([5, 6]), [NONE, NONE])
})

t.test("a batch from another host does not hold up a producer, and is not taken for that one's retry", async (t) => {
  const { arrive, send } = await start()
  arrive(0, { host: '10.0.0.2' })
  t.same(await send([5]), [NONE])
  arrive(0, { producerId: 8 })
  for (const sequence of [1, 1]) arrive(sequence, { producerId: 8, host: '10.0.0.2' })
  t.same(await send([1], { producerId: 8 }), [RETRY])
})

t.test('a retry counts also on a new connection', async (t) => {
  const { send } = await start({ leaderEpoch: 1 })
  t.same([await send([5]), await send([5], { port: 2 })], [[RETRY], [NONE]])
})

t.test('batches pass behind one that librdkafka gives up, but wait for the parts of the Java client', async (t) => {
  for (const [library, expected] of [
    ['librdkafka', NONE],
    ['Java', RETRY],
  ] as const) {
    const { world, send } = await start({ library })
    world.setTopicConfig('t', 'max.message.bytes', '1')
    t.same(await send([0]), [MESSAGE_TOO_LARGE])
    world.setTopicConfig('t', 'max.message.bytes', '1000')
    t.same(await send([1]), [expected], library)
  }
})

t.test('the batch behind one that is given up is not overtaken either', async (t) => {
  const { world, arrive, send } = await start({ library: 'librdkafka' })
  const [first, , third] = [0, 1, 2].map((sequence) => arrive(sequence))
  world.setTopicConfig('t', 'max.message.bytes', '1')
  t.equal(await first!(), MESSAGE_TOO_LARGE)
  world.setTopicConfig('t', 'max.message.bytes', '1000')
  t.same([await third!(), ...(await send([1, 2]))], [RETRY, NONE, NONE])
})

t.test('a transaction that librdkafka must abort is not guarded any more, also at a new leader', async (t) => {
  for (const [library, isTransactional, code, mayOvertake] of [
    ['librdkafka', true, MESSAGE_TOO_LARGE, false],
    ['librdkafka', true, NOT_ENOUGH_REPLICAS, true],
    ['librdkafka', false, MESSAGE_TOO_LARGE, true],
    ['Java', true, MESSAGE_TOO_LARGE, true],
  ] as const) {
    const { world } = await start({ leaderEpoch: 1 })
    const guard = world.replicas.firstBatchGuard
    const sender = { library, remote: { host: '10.0.0.1', port: 1 } }
    const arrive = (baseSequence: number, producerEpoch = 0) => {
      const records = batch(['v'], { producerId: 7, producerEpoch, baseSequence, isTransactional })
      const entry = { topic: 't', topicId: ZERO_UUID, partition: 0, records }
      guard.arrived(sender, entry)
      return entry
    }
    const judge = (entry: ReturnType<typeof arrive>) =>
      guard.judge(sender, entry, world.replicas.find(entry) as never)!.mayOvertake
    guard.refused(sender, arrive(0), code)
    t.equal(judge(arrive(1)), mayOvertake, `${library}, ${isTransactional}, ${code}`)
    arrive(0, 1)
    t.ok(judge(arrive(1, 1)), 'the next epoch is guarded')
  }
})

t.test('beyond its limit the guard refuses no further producer, and has room again after a minute', async (t) => {
  const { world, arrive, send } = await start({ leaderEpoch: 1 })
  t.same(await send([5]), [RETRY])
  for (let id = 0; id < MAX_SERIES; id++) arrive(0, { producerId: 1000 + id })
  t.same(await send([5], { producerId: 8 }), [NONE])
  t.same(await send([5]), [NONE], 'a producer from before the flood')
  for (let id = 0; id < 2; id++) arrive(0, { producerId: 100 + id })
  await world.time.run(MINUTE_MS)
  t.same(await send([5], { producerId: 9 }), [RETRY])
})

t.test('beyond its limit the guard warns once a minute, and only of a batch that may overtake', async (t) => {
  const { world, arrive, send, warnings } = await start()
  const fill = () => {
    for (let id = 0; id < MAX_SERIES; id++) arrive(0, { producerId: 1000 + id })
  }
  t.same(await send([5], { producerId: 1 }), [NONE], 'a forgotten producer below the limit')
  fill()
  t.same(await send([0, 1], { producerId: 2 }), [NONE, NONE], 'a first batch beyond the limit')
  t.same(warnings, [])
  for (const producerId of [3, 4]) await send([1], { producerId })
  t.match(warnings, { length: 1, 0: /^over 5000 pairs .* may overtake/ })
  await world.time.run(MINUTE_MS)
  await send([5], { producerId: 5 })
  t.equal(warnings.length, 1)
  fill()
  await send([1], { producerId: 6 })
  t.equal(warnings.length, 2)
})

t.test('whichever batches are refused, a producer that retries stores all of them in order', async (t) => {
  const round = fc.array(fc.boolean(), { minLength: 1, maxLength: 5 })
  const cases = fc.record({
    first: fc.constantFrom(0, 40),
    leaderEpoch: fc.constantFrom(0, 1),
    rounds: fc.array(round, { maxLength: 6 }),
  })
  await fc.assert(
    fc.property(cases, async ({ first, leaderEpoch, rounds }) => {
      const { arrive } = await start({ leaderEpoch })
      let next = first
      const play = async (refusals: boolean[]) => {
        const sent = refusals.map((isRefused, at) => ({ isRefused, sequence: next + at, append: arrive(next + at) }))
        for (const { isRefused, sequence, append } of sent)
          if (!isRefused && (await append()) === NONE && sequence !== next++) throw new Error(`${sequence} overtook`)
      }
      for (const refusals of [...rounds, [false], [false]]) await play(refusals)
      return next > first
    }),
    { numRuns: 50 },
  )
  t.pass()
})

t.test('over a socket, the guard sees an injected error, and acts only for its libraries and its key', async (t) => {
  const play = async (broker: TestBroker, software: string, version: number, error = 'NOT_ENOUGH_REPLICAS') => {
    const name = `${software}-${version}-${error}`
    const topicId = await broker.createTopic(name)
    const wire = await broker.connect(software)
    const send = async (baseSequence: number) => {
      const records = batchOf([`${baseSequence}`], { producerId: 7, producerEpoch: 0, baseSequence })
      const topicData = [{ name, topicId, partitionData: [{ index: 0, records }] }]
      const { responses } = await wire.send(API_KEY.PRODUCE, version, { acks: -1, timeoutMs: 10_000, topicData })
      return responses[0]!.partitionResponses[0]!.errorCode
    }
    broker.broker.faults.error('Produce', error, { times: 1 })
    const codes = await Promise.all([0, 1].map(send))
    await Promise.all([0, 1].map(send))
    return [...codes, valuesOf((await broker.fetch(name, 0, 0)).records)]
  }
  const guarded = [NOT_ENOUGH_REPLICAS, RETRY, ['0', '1']]
  const asApacheKafka = [NOT_ENOUGH_REPLICAS, NONE, ['1']]
  const broker = await TestBroker.start(t)
  t.same(await play(broker, 'librdkafka', 7), guarded)
  t.same(await play(broker, 'apache-kafka-java', 13), guarded)
  t.same(
    await play(broker, 'librdkafka', 7, 'INVALID_RECORD'),
    [INVALID_RECORD, NONE, ['1']],
    'a batch that is given up',
  )
  t.same(await play(broker, 'librdkafka', 7, 'BROKER_NOT_AVAILABLE'), [
    ErrorCode.BROKER_NOT_AVAILABLE,
    RETRY,
    ['0', '1'],
  ])
  for (const software of ['kafkajs', 'unknown']) t.same(await play(broker, software, 7), asApacheKafka, software)
  const without = await TestBroker.start(t, { config: { 'odradek.first.batch.guard.enable': false } })
  t.same(await play(without, 'librdkafka', 7), asApacheKafka)
})
