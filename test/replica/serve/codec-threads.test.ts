import t from 'tap'
import { Codec } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { REQUEST_LIMITS } from '../../../protocol/request-limits.ts'
import { CODEC_THREAD_BYTES } from '../../../src/base/budgets/table.ts'
import { MIB } from '../../../src/base/byte-size.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { System } from '../../../src/base/ports.ts'
import { defaultCodecThreads } from '../../../src/node/broker/codec-thread-count.ts'
import { IDLE_MS, RETRY_MS } from '../../../src/replica/codec-threads/codec-threads.ts'
import { answerJob, type ThreadJob } from '../../../src/replica/codec-threads/thread-check.ts'
import { RequestWork, UnfinishedCheck } from '../../../src/replica/serve/large-appends.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { batch, World } from '../world.ts'

const THREAD_MS = 7
const large = (options?: Parameters<typeof batch>[1]) => batch(600_000, options)
const small = () => batch(10)

/** A thread that answers or dies when the test says so. */
class HeldThread {
  hasEnded = false
  #call: { job: ThreadJob | null; resolve(answer: unknown): void; reject(error: Error): void } | undefined

  get isCalled(): boolean {
    return this.#call !== undefined
  }

  call(job: ThreadJob | null): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#call = { job, resolve, reject }
    })
  }

  answer(): void {
    const { job, resolve } = this.#call!
    const readings = [0, THREAD_MS]
    this.#call = undefined
    resolve(structuredClone(answerJob(job, { monotonicMs: () => readings.shift()! })))
  }

  async end(): Promise<void> {
    this.hasEnded = true
    this.#call?.reject(new Error('it has ended'))
  }
}

async function world(count = 2) {
  const [threads, warnings]: [HeldThread[], string[]] = [[], []]
  const openThread = (() => threads[threads.push(new HeldThread()) - 1]) as System['openThread']
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) }
  const w = await World.start({ config: { 'odradek.codec.threads': count }, system: { openThread }, logger })
  const config = { 'compression.type': 'zstd' }
  w.createTopic('t', { partitions: 3, config })
  w.createTopic('load', { partitions: 8, config })
  /** Sends as much as starts a thread. */
  const load = async () => {
    for (let partition = 0; partition < 8; partition++) void w.append([{ topic: 'load', partition, records: large() }])
    await w.time.settle()
  }
  const answer = async (index = 0) => {
    await w.time.settle()
    threads[index]!.answer()
    await w.time.settle()
  }
  return { w, threads, warnings, load, answer, end: (index = 0) => w.partition('t', index).log.logEndOffset }
}

async function withThread(count?: number) {
  const stage = await world(count)
  await stage.load()
  await stage.answer()
  return stage
}

t.test('a thread starts only under load, and no batch waits for its start', async (t) => {
  const { w, threads, load, end } = await world()
  for (let second = 0; second < 20; second++) {
    await w.produce(large())
    await w.time.run(1000)
  }
  for (let count = 0; count < 200; count++) await w.produce(batch(16_000))
  t.equal(threads.length, 0)
  await load()
  await load()
  t.equal(threads.length, 1)
  void w.append([{ records: large() }])
  t.equal(end(), 221)
})

t.test('with 0 threads none starts, and for batches that are stored as sent only with gzip or zstd', async (t) => {
  const without = await world(0)
  await without.load()
  t.same(without.threads, [])
  const noise = new SeededRandom(1).bytes(150_000).toString('base64')
  const threadsFor = async (codec: Codec, value: string, count: number) => {
    const { w, threads } = await world()
    w.createTopic('kept')
    const records = batch([value], { codec })
    for (let sent = 0; sent < count; sent++) await w.produce(Buffer.from(records), { topic: 'kept' })
    return threads.length
  }
  for (const codec of [Codec.NONE, Codec.SNAPPY, Codec.LZ4]) t.equal(await threadsFor(codec, noise, 60), 0)
  for (const codec of [Codec.GZIP, Codec.ZSTD]) t.equal(await threadsFor(codec, noise, 60), 1)
  t.equal(await threadsFor(Codec.ZSTD, noise.slice(0, 160_000), 100), 0, 'zstd below 128 KiB')
})

t.test('a small batch waits for a large one of its partition, and not for those of others', async (t) => {
  const { w, answer, end } = await withThread()
  const appends = [large(), small(), large(), small()].map((records) => w.append([{ records }]))
  await w.produce(small(), { partition: 1 })
  t.same([end(0), end(1)], [0, 1])
  await answer()
  t.equal(end(), 2)
  await answer()
  t.same(
    (await Promise.all(appends)).map(([result]) => result!.baseOffset),
    [0, 1, 2, 3],
  )
})

t.test('a further thread starts when batches wait, up to the configured number, and idle ones end', async (t) => {
  const { w, threads, load, answer } = await withThread()
  await load()
  await load()
  const drain = async () => {
    for (let at = 0; at >= 0; at = threads.findIndex(({ isCalled }) => isCalled)) await answer(at)
  }
  await drain()
  await load()
  await drain()
  t.same([threads.length, w.logs.environment.memory.useOf('codecThreads')], [2, 2 * CODEC_THREAD_BYTES])
  for (let round = 0; round < 4; round++) {
    void w.append([{ records: large() }])
    await answer()
    await w.time.run(IDLE_MS / 2)
  }
  t.same(
    threads.map(({ hasEnded }) => hasEnded),
    [false, true],
  )
  await w.time.run(2 * IDLE_MS)
  t.same([threads[0]!.hasEnded, w.logs.environment.memory.useOf('codecThreads')], [true, 0])
})

t.test('if a thread dies, the event loop checks its batch and those that wait, and another starts later', async (t) => {
  const { w, threads, warnings, load } = await withThread(1)
  const appends = [0, 1, 0].map((partition) => w.append([{ records: large(), partition }]))
  await w.time.settle()
  await threads[0]!.end()
  await w.time.settle()
  t.match(
    (await Promise.all(appends)).flat(),
    [0, 0, 1].map((baseOffset) => ({ errorCode: 0, baseOffset })),
  )
  await load()
  t.equal(threads.length, 1)
  await w.time.run(RETRY_MS)
  await load()
  await threads[1]!.end()
  t.match(await w.produce(large()), { errorCode: 0, baseOffset: 2 }, 'this one could not start')
  t.match(warnings, [/a codec thread has failed/])
})

t.test('threads give their memory up to stored state', async (t) => {
  const { w, threads, warnings, load } = await withThread()
  t.capture(w.logs.environment.memory, 'limitOf', (name: string) => (name === 'codecThreads' ? 0 : 100 * MIB))
  await load()
  await w.time.run(2 * IDLE_MS)
  t.match(threads, [{ hasEnded: true, isCalled: false }])
  t.equal(w.partition('load').log.logEndOffset, 2)
  t.match(warnings, [/no memory for a codec thread/])
})

t.test('the time on a thread counts towards the quota, and the bytes towards the limit of the request', async (t) => {
  const { w, answer } = await withThread()
  const times: number[] = []
  void w.append([{ records: large() }], { onLaterWork: (ms) => times.push(ms) })
  await answer()
  t.same(times, [THREAD_MS])
  const work = new RequestWork()
  work.bytes = REQUEST_LIMITS.decompressedBytes - 100_000
  const records = { sent: [BatchView.at(large())], config: w.partition('t').config, nowMs: w.time.wallMs() }
  const checking = w.replicas.largeAppends.finish(new UnfinishedCheck(records, 'thread'), work)
  await Promise.all([t.rejects(checking, { code: ErrorCode.MESSAGE_TOO_LARGE, message: /4294967296 bytes/ }), answer()])
})

t.test('a client pays once for a new producer id, although its append is tried twice', async (t) => {
  const { w, answer, end } = await withThread()
  const asked = t.capture(w.replicas.producerBudget, 'refusalOf', () => undefined)
  const records = large({ producerId: 5, producerEpoch: 0, baseSequence: 0 })
  void w.append([{ records }], { client: { clientId: 'a', host: 'b' } })
  await answer()
  t.same([end(), asked().length], [1, 1])
})

t.test('a batch is refused if its broker no longer leads, or its topic was created again meanwhile', async (t) => {
  const { w, answer, end } = await withThread()
  w.createTopic('moved', { replicas: [1, 2], config: { 'compression.type': 'zstd' } })
  const moved = w.append([{ topic: 'moved', records: large() }])
  w.change('moved', 0, { leader: 2 })
  await answer()
  const appends = [large(), small()].map((records) => w.append([{ records }]))
  w.apply(w.deleteRecord('t'))
  await w.time.settle()
  w.createTopic('t')
  await answer()
  t.match(
    (await Promise.all([moved, ...appends])).flat(),
    Array(3).fill({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }),
  )
  t.equal(end(), 0)
})

t.test('a stop ends the threads, and stores what they had', async (t) => {
  const { w, threads, warnings, end } = await withThread(1)
  for (const partition of [0, 1, 0]) void w.append([{ records: large(), partition }], { acks: 0 })
  await w.time.settle()
  const ends = w.replicas.largeAppends.drain().then(() => [end(0), end(1)])
  await w.time.settle()
  t.same([await ends, threads[0]!.hasEnded, warnings], [[2, 1], true, []])
})

t.test('while a stop closes the connections, it stores only what no client will send again', async (t) => {
  const { w, end } = await withThread(1)
  void w.append([{ records: large(), partition: 0 }], { acks: 0 })
  void w.append([{ records: large(), partition: 1 }], { acks: -1 })
  await w.time.settle()
  await Promise.all([w.replicas.largeAppends.beforeDisconnect(), w.time.settle()])
  await Promise.all([w.replicas.largeAppends.drain(), w.time.settle()])
  t.same([end(0), end(1)], [1, 0])
  t.match(await w.produce(small(), { partition: 1 }), { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER })
})

t.test('a stop need not wait for batches whose producers will send them again, nor once it has closed', async (t) => {
  const { w, answer } = await withThread(1)
  const { largeAppends } = w.replicas
  const needsDrainAfter = async (acks: number) => {
    void w.append([{ records: large() }], { acks })
    await w.time.settle()
    return largeAppends.needsDrain
  }
  t.same([await needsDrainAfter(-1), await needsDrainAfter(1), await needsDrainAfter(0)], [false, false, true])
  for (let left = 3; left > 0; left--) await answer()
  t.equal(largeAppends.needsDrain, false)
  t.equal(await needsDrainAfter(0), true)
  largeAppends.close()
  t.equal(largeAppends.needsDrain, false)
})

t.test('the waits of a stop share one limit, and it warns of what it may drop', async (t) => {
  const { w, warnings } = await withThread(1)
  const { largeAppends } = w.replicas
  largeAppends.add([...w.replicas.partitions()][0]!, 0, () => new Promise(() => {}))
  let waits = 0
  void largeAppends
    .drain()
    .then(() => waits++)
    .then(() => largeAppends.drain())
    .then(() => waits++)
  await w.time.advance(4999)
  t.same([waits, warnings], [0, []])
  await w.time.advance(1)
  await w.time.settle()
  t.same([waits, warnings], [2, ['the stop has waited 5000 ms for batches with acks=0, and may drop the rest']])
})

t.test('a broker that has closed refuses what was still queued', async (t) => {
  const { w, threads, end } = await withThread(1)
  const appends = [0, 1, 0].map((partition) => w.append([{ records: large(), partition }]))
  await w.time.settle()
  w.replicas.shutdown()
  await w.time.settle()
  t.match((await Promise.all(appends)).flat(), Array(3).fill({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }))
  t.same([end(0), end(1), threads[0]!.hasEnded], [0, 0, true])
})

t.test('a batch waits for a thread behind its equals, and not behind a much costlier one', async (t) => {
  const { w, end } = await withThread(1)
  void w.append([{ records: batch(900_000) }])
  await w.time.settle()
  void w.append([{ records: large(), partition: 1 }])
  void w.append([{ records: batch(70_000), partition: 2 }])
  await w.time.settle()
  t.same([0, 1, 2].map(end), [0, 0, 1])
})

t.test('a request sends only one of its cheap batches to a thread, and all costly ones', async (t) => {
  const { w, answer, end } = await withThread(1)
  void w.append([batch(70_000), batch(70_000), batch(600_000)].map((records, partition) => ({ records, partition })))
  await w.time.settle()
  t.same([0, 1, 2].map(end), [0, 1, 0])
  await answer()
  await answer()
  t.same([0, 1, 2].map(end), [1, 1, 1])
})

t.test(
  'by default a node has a thread for each core, up to four, but none with one core or little memory',
  async (t) => {
    t.same(
      [1, 1.5, 2, 3.5, 64].map((cores) => defaultCodecThreads(512 * MIB, cores, false)),
      [0, 0, 2, 3, 4],
    )
    t.equal(defaultCodecThreads(511 * MIB, 8, false), 0)
    t.equal(defaultCodecThreads(512 * MIB, 8, true), 0, 'nor under a limit on its addresses')
  },
)
