import t from 'tap'
import { BATCH_OVERHEAD, batches } from '../../../protocol/records/batch.ts'
import { buffersOf, isFileRange } from '../../../src/base/chunks.ts'
import { giveBack } from '../../../src/base/slabs.ts'
import { filler } from '../../../src/log/state/damage/copies.ts'
import { readPastEmpty } from '../../../src/replica/serve/empty-batches.ts'
import { batch, LogWorld } from '../../log/world.ts'

const LARGE_BYTES = 64 * 1024

/** Returns a log with a record for each `r`, a large one for each `R`, and an empty batch for each `-`. A `|` begins a segment. */
function logOf(shape: string): LogWorld {
  const w = new LogWorld()
  for (const kind of shape) {
    const baseOffset = w.log.logEndOffset
    const valueBytes = kind === 'R' ? LARGE_BYTES : 10
    const bytes =
      kind === '-' ? filler(baseOffset, baseOffset + 1, 0).bytes : batch({ baseOffset, leaderEpoch: 0, valueBytes })
    if (kind === '|') w.log.roll()
    else w.log.appendAsFollower(bytes, { leaderEpoch: 0 })
  }
  w.log.write()
  w.log.highWatermark = w.log.logEndOffset
  return w
}

t.test('a consumer gets only empty batches if no record follows them', async (t) => {
  const cases: [shape: string, limits: { maxBytes?: number; upTo?: number }, offsets: number[]][] = [
    ['r-|r', {}, [0, 1]],
    ['-r|r', {}, [0, 1]],
    ['--|-|-r', {}, [3, 4]],
    ['---r', { maxBytes: 1 }, [3]],
    ['-r', { maxBytes: BATCH_OVERHEAD + 20 }, [1]],
    ['-|--', {}, [2]],
    ['-|-|r', { upTo: 2 }, [1]],
  ]
  for (const [shape, limits, expected] of cases)
    for (const isCached of [true, false]) {
      const w = logOf(shape)
      if (!isCached) w.forgetTail()
      const options = { offset: 0, maxBytes: 1000, upTo: w.log.logEndOffset, minOneBatch: true, ...limits }
      const { records } = await readPastEmpty(
        w.log,
        options,
        limits.maxBytes || shape.startsWith('r') ? undefined : () => true,
      )
      const offsets = [...batches(Buffer.concat(buffersOf(records)))].map(({ baseOffset }) => baseOffset)
      t.strictSame(offsets, expected, shape)
    }
})

t.test('a consumer gets only the last of several empty batches in a row', async (t) => {
  const cases: [shape: string, offsets: number[]][] = [
    ['r----r|r', [0, 4, 5]],
    ['---r-r--|r', [2, 3, 4, 5, 7]],
    ['rr---', [0, 1, 4]],
  ]
  for (const [shape, expected] of cases)
    for (const state of ['in memory', 'written', 'reopened']) {
      const w = logOf(shape)
      if (state === 'reopened') await w.reopenClean({ highWatermark: w.log.logEndOffset })
      if (state !== 'in memory') w.forgetTail()
      const options = { offset: 0, maxBytes: 10_000, upTo: w.log.logEndOffset, minOneBatch: true }
      for (const read of ['first', 'second']) {
        const { records, bytes } = await readPastEmpty(w.log, options, () => true)
        const sent = Buffer.concat(buffersOf(records))
        const offsets = [...batches(sent)].map(({ baseOffset }) => baseOffset)
        t.strictSame([offsets, bytes], [expected, sent.length], `${shape}, ${state}, ${read} read`)
      }
    }
})

t.test('only the reads near an empty batch are not sent from the file', async (t) => {
  for (const state of ['written', 'reopened']) {
    const w = logOf('--RRR--R|r')
    if (state === 'reopened') await w.reopenClean({ highWatermark: w.log.logEndOffset })
    w.forgetTail()
    const read = async (offset: number) => {
      const options = {
        offset,
        maxBytes: LARGE_BYTES + 300,
        upTo: w.log.logEndOffset,
        minOneBatch: true,
        enoughBytes: 1,
      }
      const { records } = await readPastEmpty(w.log, options, () => true)
      const sent = records.some(isFileRange)
        ? 'file'
        : buffersOf(records).flatMap((bytes) => [...batches(bytes)].map(({ baseOffset }) => baseOffset))
      giveBack(records)
      return sent
    }
    for (const pass of ['first', 'second'])
      t.strictSame([await read(0), await read(3), await read(4)], [[1, 2], 'file', [4, 6]], `${state}, ${pass} pass`)
  }
})

t.test('a batch that is cut off at the limit stays behind the empty batches', async (t) => {
  const w = logOf('r---r')
  const options = { offset: 0, maxBytes: w.log.sizeBytes - 1, upTo: 5, minOneBatch: true }
  const { bytes } = await readPastEmpty(w.log, options, undefined)
  t.equal(bytes, options.maxBytes - 2 * BATCH_OVERHEAD)
})

t.test('a consumer still advances by the empty batches if the next record exceeds its limit', async (t) => {
  for (const shape of ['--r', '--|r'])
    for (const isCached of [true, false]) {
      const w = logOf(shape)
      if (!isCached) w.forgetTail()
      const options = { offset: 0, maxBytes: BATCH_OVERHEAD, upTo: 3, minOneBatch: false }
      const { records, firstBatchIncomplete } = await readPastEmpty(w.log, options, undefined)
      const offsets = [...batches(Buffer.concat(buffersOf(records)))].map(({ baseOffset }) => baseOffset)
      t.strictSame([offsets, firstBatchIncomplete], [[1], false], shape)
      t.has(await readPastEmpty(w.log, options, undefined, true), { firstBatchIncomplete: true }, 'Fetch v0 to v2')
    }
})
