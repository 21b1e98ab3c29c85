import { createRequire } from 'node:module'
import t from 'tap'
import { Codec } from '../../../protocol/compression/index.ts'
import { withPackageLoader } from '../../../protocol/compression/packages.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchField, BatchView, writeBatchCrc } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { buildMessageSet } from '../../../protocol/records/legacy.ts'
import { REQUEST_LIMITS } from '../../../protocol/request-limits.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { LargeAppends, RequestWork } from '../../../src/replica/serve/large-appends.ts'
import { configWith } from '../../log/world.ts'
import { batchOf, offsets, World } from '../world.ts'

const MIB = 1024 * 1024
const LIMIT = 'max.decompressed.message.bytes'

/** Returns a batch that is small when compressed but large when decompressed (40 MiB by default). */
const large = (codec: Codec = Codec.GZIP, bytes = 40 * MIB, key: Buffer | null = Buffer.from('k')) =>
  buildBatch({
    codec,
    records: [Buffer.alloc(bytes / 2), Buffer.alloc(bytes / 2)].map((value) => ({
      timestamp: 1767225600000,
      key,
      value,
      headers: [{ key: 'h', value: Buffer.from('v') }],
    })),
  })

/** Runs turns of the event loop until the promise has settled. */
async function settled<T>(w: World, promise: Promise<T>): Promise<T> {
  let isDone = false
  const done = () => {
    isDone = true
  }
  promise.then(done, done)
  while (!isDone) {
    await w.time.settle()
  }
  return promise
}

async function world(config: Record<string, string> = {}): Promise<World> {
  const w = await World.start()
  w.createTopic('t', { config: { 'max.message.bytes': String(8 * MIB), ...config } })
  return w
}

t.test('a batch that decompresses to a large size is validated incrementally and stored unchanged', async (t) => {
  for (const codec of [Codec.GZIP, Codec.SNAPPY, Codec.LZ4, Codec.ZSTD]) {
    const w = await world()
    const [result] = await settled(w, w.append([{ records: large(codec) }]))
    t.match(result, { errorCode: ErrorCode.NONE, baseOffset: 0 }, `codec ${codec}`)
    t.equal(w.partition('t').log.logEndOffset, 2)
  }
})

t.test(
  'while a large batch is validated, appends to its partition wait, and appends to other partitions do not',
  async (t) => {
    const w = await World.start()
    w.createTopic('t', { partitions: 2, config: { 'max.message.bytes': String(8 * MIB) } })
    const first = w.append([{ records: large() }])
    const second = w.append([{ records: batchOf(100) }, { records: batchOf(100), partition: 1 }])
    t.equal(w.partition('t', 1).log.logEndOffset, 1, 'the other partition does not wait')
    t.equal(w.partition('t').log.logEndOffset, 0)
    t.match(await settled(w, second), [{ baseOffset: 2 }, { baseOffset: 0 }])
    t.match(await first, [{ baseOffset: 0 }])
    t.same(offsets((await w.fetchOne({ partitionMaxBytes: 8 * MIB })).records), [0, 2])
    t.ok(w.replicas.largeAppends.isEmpty)
  },
)

t.test(
  'a record that is larger than max.decompressed.message.bytes is refused, and the error message names that config',
  async (t) => {
    for (const [limit, codec] of [
      [MIB, Codec.GZIP],
      [20 * MIB, Codec.GZIP],
      [20 * MIB, Codec.LZ4],
    ] as const) {
      const w = await world({ [LIMIT]: String(limit) })
      const [result] = await settled(w, w.append([{ records: large(codec) }]))
      t.match(result, { errorCode: ErrorCode.INVALID_RECORD, baseOffset: -1, errorMessage: LIMIT }, `${limit} bytes`)
      t.equal(w.partition('t').log.logEndOffset, 0)
    }
  },
)

t.test('a large batch with a wrong record count is refused, and later appends continue', async (t) => {
  const w = await world()
  const records = large()
  records.writeInt32BE(3, BatchField.RECORD_COUNT)
  records.writeInt32BE(2, BatchField.LAST_OFFSET_DELTA)
  writeBatchCrc(records, 0, records.length)
  const refused = w.append([{ records }])
  const next = w.append([{ records: batchOf(100) }])
  t.match(await settled(w, refused), [{ errorCode: ErrorCode.INVALID_RECORD }])
  t.match(await settled(w, next), [{ errorCode: ErrorCode.NONE, baseOffset: 0 }])
})

t.test('a large batch is validated with the configs of its topic', async (t) => {
  const late = await world({ 'message.timestamp.before.max.ms': '1' })
  await late.time.run(10)
  t.match(await settled(late, late.append([{ records: large() }])), [{ errorCode: ErrorCode.INVALID_TIMESTAMP }])
  const compacted = await world({ 'cleanup.policy': 'compact' })
  t.match(await settled(compacted, compacted.append([{ records: large(Codec.GZIP, 40 * MIB, null) }])), [
    { errorCode: ErrorCode.INVALID_RECORD, recordErrors: [{ batchIndex: 0 }, { batchIndex: 1 }] },
  ])
})

t.test(
  'small batches are validated over several event loop iterations if their total decompressed size is large',
  async (t) => {
    const w = await World.start()
    w.createTopic('t', { partitions: 8 })
    const records = large(Codec.ZSTD, 6 * MIB)
    const all = w.append([...Array(8).keys()].map((partition) => ({ records: Buffer.from(records), partition })))
    const ends = [...Array(8).keys()].map((partition) => w.partition('t', partition).log.logEndOffset)
    t.same(ends, [2, 2, 2, 0, 0, 0, 0, 0])
    t.match(await settled(w, all), Array(8).fill({ errorCode: ErrorCode.NONE, baseOffset: 0 }))
  },
)

function checker(warnings: string[] = [], config = configWith({})) {
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) }
  const threads = { wants: () => false, check: async () => undefined, close() {} }
  const appends = new LargeAppends({
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    timers: { soon() {} } as never,
    logger,
    threads,
  })
  return (records: Buffer, work = new RequestWork()) =>
    appends.checkNow({ sent: [BatchView.at(records)], config, nowMs: 1767225600000 }, work)
}

t.test(
  'a request whose batches decompress to too many bytes is refused, and the error message names the limit',
  async (t) => {
    const work = new RequestWork()
    work.bytes = REQUEST_LIMITS.decompressedBytes - MIB
    t.throws(() => checker()(large(Codec.LZ4, 2 * MIB), work), {
      code: ErrorCode.MESSAGE_TOO_LARGE,
      message: /more than 4294967296 bytes/,
    })
  },
)

t.test(
  'if the validation of a batch takes several event loop iterations, the time of the later iterations also counts towards the quota of the client',
  async (t) => {
    const w = await world()
    const onLaterWork = t.captureFn((_durationMs: number) => {})
    const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records: large(Codec.LZ4) }]
    const request = { acks: 1, timeoutMs: 1000, origin: 'client', apiVersion: 9, entries, onLaterWork } as const
    t.match(await settled(w, Promise.resolve(w.replicas.append(request))), [{ errorCode: ErrorCode.NONE }])
    t.ok(onLaterWork.calls.length > 1)
  },
)

t.test(
  'large legacy message sets are validated in later event loop iterations, so that they do not delay other requests',
  async (t) => {
    const message = { offset: 0, timestamp: 1767225600000, key: null, value: Buffer.alloc(6 * MIB) }
    const records = Buffer.concat(Array(4).fill(buildMessageSet({ magic: 1, codec: Codec.GZIP, records: [message] })))
    const w = await world()
    const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records }]
    const appending = w.replicas.append({ acks: 1, timeoutMs: 1000, origin: 'client', apiVersion: 2, entries })
    t.equal(w.partition('t').log.logEndOffset, 0, 'their sum is too much for one turn')
    t.match(await settled(w, Promise.resolve(appending)), [{ errorCode: ErrorCode.NONE }])
    t.equal(w.partition('t').log.logEndOffset, 4)
  },
)

t.test(
  'if the native package of a compression codec is missing, the broker warns once and uses a slower implementation of the codec',
  async (t) => {
    const records = large(Codec.GZIP, 100)
    t.teardown(withPackageLoader((name) => createRequire(import.meta.url)(name === 'snappy' ? './missing' : name)))
    const warnings: string[] = []
    const check = checker(warnings, configWith({ 'compression.type': 'snappy' }))
    t.match([check(records), check(records)], Array(2).fill({ maxTimestamp: 1767225600000 }))
    t.match(
      warnings.join('\n'),
      /^the npm package snappy cannot be loaded, so snappy uses the slower snappy-wasm[^\n]*$/,
    )
  },
)
