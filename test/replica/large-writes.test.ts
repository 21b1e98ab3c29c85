import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { LARGE_WRITE_BYTES } from '../../src/replica/log-writer.ts'
import { batch, World } from './world.ts'

const SMALL = 3

const large = () =>
  buildBatch({ records: [{ timestamp: 1767225600000, key: null, value: Buffer.alloc(LARGE_WRITE_BYTES) }] })

/** Appends a large batch to each partition below SMALL, and writes nothing yet. */
async function withLargeAppends() {
  const w = await World.start()
  w.createTopic('t', { partitions: SMALL + 1, config: { 'max.message.bytes': String(2 * LARGE_WRITE_BYTES) } })
  await w.time.settle()
  const appended = [0, 1, 2].map((partition) => w.append([{ partition, records: large() }]))
  const written = () => [0, 1, 2, SMALL].map((partition) => w.partition('t', partition).log.writtenEndOffset)
  /** Calls `begin` in each of the next turns, and returns what was written before each. */
  const turns = async (count: number, begin = () => {}) => {
    const seen: number[][] = []
    const note = () => {
      seen.push(written())
      if (seen.length === count) return
      begin()
      w.time.soon(note)
    }
    w.time.soon(note)
    await w.time.settle()
    return seen
  }
  return { w, appended, written, turns }
}

t.test('a small write goes first, and large writes follow in their order, one in each turn', async (t) => {
  const { w, appended, turns } = await withLargeAppends()
  const small = w.append([{ partition: SMALL, records: batch(['a']) }])
  t.same(await turns(4), [
    [0, 0, 0, 1],
    [1, 0, 0, 1],
    [1, 1, 0, 1],
    [1, 1, 1, 1],
  ])
  for (const results of [small, ...appended]) t.match(await results, [{ errorCode: ErrorCode.NONE, baseOffset: 0 }])
})

t.test('small writes in every turn do not hold large writes back for more than a turn each', async (t) => {
  const { w, turns } = await withLargeAppends()
  const seen = await turns(6, () => void w.append([{ partition: SMALL, records: batch(['a']) }]))
  t.same(seen.at(-1), [1, 1, 1, 5])
})

t.test('a small batch behind a large one of its partition is written with that one', async (t) => {
  const { w, turns } = await withLargeAppends()
  const behind = w.append([{ partition: 1, records: batch(['a']) }])
  t.same(await turns(2), [
    [1, 0, 0, 0],
    [1, 2, 0, 0],
  ])
  t.match(await behind, [{ errorCode: ErrorCode.NONE, baseOffset: 1 }])
})

t.test('before a stop disconnects the clients, all large writes are done and answered', async (t) => {
  const { w, appended, written } = await withLargeAppends()
  let answered = 0
  for (const results of appended) void results.then(() => answered++)
  t.ok(w.replicas.writer.needsDrain)
  const drained = w.replicas.writer.drain().then(() => answered)
  t.same(written(), [1, 1, 1, 0])
  await w.time.settle()
  t.equal(await drained, 3)
})
