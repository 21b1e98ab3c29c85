import * as fc from 'fast-check'
import t, { type Test } from 'tap'
import { Codec, compress, decompress } from '../../../protocol/compression/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BATCH_OVERHEAD, BatchField, BatchView, LOG_OVERHEAD, writeBatchCrc } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { buildMessageSet } from '../../../protocol/records/legacy.ts'
import { MIB } from '../../../src/base/byte-size.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { loopTurn } from '../../../src/base/system/time.ts'
import type { ProduceResult } from '../../../src/replica/types.ts'
import { batch, World } from '../world.ts'

const NOW_MS = 1767225600000
const CODECS = Object.values(Codec)

/** Runs the simulated clock's tasks and real turns, in which a thread answers, until the promise has resolved. */
async function settled<T>(w: World, promise: Promise<T>): Promise<T> {
  let isDone = false
  const ended = promise.finally(() => {
    isDone = true
  })
  while (!isDone) await Promise.all([w.time.settle(), loopTurn()])
  return ended
}

/** Starts a broker without threads, and one whose real thread gets every batch that is gzip or must be recompressed. */
async function bothPaths(t: Test): Promise<[World, World]> {
  const system = { openThread: createSystem().openThread, limits: { threadWork: { least: 1, starting: 1 } } }
  const start = (count: number) => World.start({ config: { 'odradek.codec.threads': count }, system })
  const worlds = [await start(0), await start(1)] as [World, World]
  t.teardown(() => worlds[1].replicas.shutdown())
  for (const each of worlds) each.createTopic('load')
  const w = worlds[1]
  while (w.replicas.codecThreads.accepted === 0)
    await settled(w, w.append([{ topic: 'load', records: batch(100, { codec: Codec.GZIP }) }]))
  return worlds
}

let topics = 0

/** Sends the batches to a new topic without waiting for answers, and returns the answers and the stored bytes. */
async function outcomeOf(w: World, topic: string, config: Record<string, string>, sent: readonly Buffer[]) {
  w.createTopic(topic, { config })
  const versionOf = (records: Buffer) => (records[BatchField.MAGIC] === 2 ? 12 : 2)
  const appends = sent.map((one) => w.append([{ topic, records: Buffer.from(one) }], { apiVersion: versionOf(one) }))
  const results: ProduceResult[] = (await settled(w, Promise.all(appends))).flat()
  const { records } = await settled(w, w.fetchOne({ topic, partitionMaxBytes: 40 * MIB }))
  return { results, stored: Buffer.concat(records).toString('base64') }
}

const rarely = <T>(usual: fc.Arbitrary<T>, odd: fc.Arbitrary<T>, odds = 8) =>
  fc.oneof({ arbitrary: usual, weight: odds }, { arbitrary: odd, weight: 1 })
const bytes = fc.uint8Array({ maxLength: 60 }).map((array) => Buffer.from(array))
const record = fc.record({
  timestamp: rarely(fc.integer({ min: NOW_MS - 50, max: NOW_MS }), fc.constantFrom(-1, 0, NOW_MS + 10 ** 9), 30),
  key: rarely(bytes, fc.constant(null), 20),
  value: rarely<Buffer | null>(
    fc.tuple(bytes, rarely(fc.nat(200), fc.nat(400_000), 20)).map(([part, size]) => Buffer.alloc(size, `x${part}`)),
    fc.constant(null),
  ),
  headers: fc.array(fc.record({ key: fc.string(), value: bytes }), { maxLength: 2 }),
})
const damage = fc.record({
  place: fc.constantFrom('nowhere', 'nowhere', 'nowhere', 'records', 'compressed', 'header', 'end'),
  at: fc.oneof(fc.nat(12), fc.nat()),
  mask: fc.integer({ min: 1, max: 255 }),
})

/** Damages a batch behind a valid checksum, so that only the check of its records can notice. */
function damaged(valid: Buffer, { place, at, mask }: { place: string; at: number; mask: number }): Buffer {
  const flip = (part: Buffer) => part.fill(part[at % part.length]! ^ mask, at % part.length, (at % part.length) + 1)
  const { codec } = BatchView.at(valid)
  const header = valid.subarray(0, BATCH_OVERHEAD)
  let body = valid.subarray(BATCH_OVERHEAD)
  if (place === 'records') body = compress(codec as Codec, flip(decompress(codec, body)))
  else if (place === 'compressed') flip(body)
  else if (place === 'header') flip(header.subarray(BatchField.ATTRIBUTES, BatchField.PRODUCER_ID))
  else if (place === 'end') body = body.subarray(0, at % body.length)
  const whole = Buffer.concat([header, body])
  whole.writeInt32BE(whole.length - LOG_OVERHEAD, BatchField.LENGTH)
  writeBatchCrc(whole, 0, whole.length)
  return whole
}

const records = fc.array(record, { minLength: 1, maxLength: 8 })
const sentBatch = rarely(
  fc
    .tuple(records, fc.constantFrom(...CODECS), damage)
    .map(([all, codec, how]) => damaged(buildBatch({ records: all, codec }), how)),
  fc
    .tuple(records, fc.constantFrom(...CODECS.filter((codec) => codec !== Codec.ZSTD)))
    .map(([all, codec]) =>
      buildMessageSet({ magic: 1, codec, records: all.map((one, offset) => ({ ...one, offset })) }),
    ),
)
const topicConfig = fc.record(
  {
    'compression.type': fc.constantFrom('producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'),
    'compression.gzip.level': fc.constantFrom('1', '9'),
    'compression.zstd.level': fc.constantFrom('-5', '6'),
    'cleanup.policy': fc.constantFrom('compact', 'delete'),
    'message.timestamp.type': fc.constantFrom('CreateTime', 'LogAppendTime'),
    'message.timestamp.before.max.ms': fc.constantFrom('45', '100000'),
    'message.timestamp.after.max.ms': fc.constantFrom('0', '10000000000'),
    'max.message.bytes': fc.constantFrom('1500', '5000000'),
    'max.decompressed.message.bytes': fc.constantFrom('250', '5000000'),
  },
  { requiredKeys: ['compression.type'] },
)

t.test('valid and damaged batches of each codec get the same answers and are stored alike on both paths', async (t) => {
  const [alone, threaded] = await bothPaths(t)
  const codes = new Set<number>()
  const property = fc.property(
    topicConfig,
    fc.array(sentBatch, { minLength: 1, maxLength: 5 }),
    async (config, sent) => {
      const topic = `t${topics++}`
      const wanted = await outcomeOf(alone, topic, config, sent)
      const found = await outcomeOf(threaded, topic, config, sent)
      for (const { errorCode } of found.results) codes.add(errorCode)
      return JSON.stringify(found) === JSON.stringify(wanted)
    },
  )
  await fc.assert(property, { numRuns: 300 })
  t.ok(threaded.replicas.codecThreads.accepted > 100, 'the thread has accepted batches')
  t.equal(alone.replicas.codecThreads.accepted, 0)
  const expected = ['NONE', 'INVALID_RECORD', 'INVALID_TIMESTAMP', 'MESSAGE_TOO_LARGE', 'UNKNOWN_SERVER_ERROR'] as const
  t.same(
    expected.filter((name) => !codes.has(ErrorCode[name])),
    [],
  )
})

t.test('a thread leaves a batch that decompresses to very much to the event loop', async (t) => {
  const [alone, threaded] = await bothPaths(t)
  const before = threaded.replicas.codecThreads.accepted
  const sent = [batch(20 * MIB, { codec: Codec.GZIP }), batch(10)]
  const found = await outcomeOf(threaded, 'huge', {}, sent)
  t.same(found, await outcomeOf(alone, 'huge', {}, sent))
  t.match(found.results, [{ baseOffset: 0 }, { baseOffset: 1 }])
  t.equal(threaded.replicas.codecThreads.accepted, before)
})
