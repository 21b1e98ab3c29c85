import t from 'tap'
import { BatchField } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { buildMessageSet } from '../../../protocol/records/legacy.ts'
import { SlabPool } from '../../../src/base/slabs.ts'
import { bufferFor, runSync } from '../../../src/log/files/disk-reader.ts'
import { scanSegment } from '../../../src/log/segment/scan-segment.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'

const OFFSETS = [0, 1, 2, 3, 4]
const batchAt = (baseOffset: number) => buildBatch({ baseOffset, records: [{ timestamp: 0, key: null, value: null }] })
const BYTES = batchAt(0).length

t.test(
  'whichever batches are damaged, a scan reports each batch as valid, as damage, or as behind the end',
  async (t) => {
    for (let mask = 0; mask < 2 ** OFFSETS.length; mask++) {
      const isDamaged = (offset: number) => (mask & (1 << offset)) !== 0
      const bytes = Buffer.concat(OFFSETS.map(batchAt))
      for (const offset of OFFSETS.filter(isDamaged)) bytes[(offset + 1) * BYTES - 1]! ^= 1
      const disk = new MemoryDisk()
      disk.makeDir('/data')
      disk.replaceFile('/data/segment', bytes, { sync: false })
      const valid: number[] = []
      const scan = scanSegment({ sizeBytes: bytes.length, baseOffset: 0 }, ({ baseOffset }) => valid.push(baseOffset))
      const { stretches, endOffset, endPosition } = runSync(disk.open('/data/segment'), scan)
      const lost = [...stretches, { start: endOffset, end: OFFSETS.length, from: endPosition, to: bytes.length }]
      const byOffset = lost.flatMap(({ start, end }) => OFFSETS.slice(start, end))
      const byPosition = lost.flatMap(({ from, to }) => OFFSETS.slice(from / BYTES, to / BYTES))
      t.same(
        [valid, byOffset, byPosition],
        [OFFSETS.filter((offset) => !isDamaged(offset)), OFFSETS.filter(isDamaged), byOffset],
      )
    }
  },
)

function validOffsets(parts: Buffer[]): number[] {
  const file = new MemoryDisk().open('/segment', { create: true })
  file.write(0, parts)
  const valid: number[] = []
  runSync(
    file,
    scanSegment({ sizeBytes: file.size(), baseOffset: 0 }, ({ baseOffset }) => valid.push(baseOffset)),
  )
  return valid
}

t.test('of two batches whose offsets overlap, one stays only if the other must be wrong', async (t) => {
  t.same(validOffsets([0, 1, 1, 3].map(batchAt)), [0, 1, 3])
  t.same(validOffsets([0, 5, 2, 3].map(batchAt)), [0, 2, 3])
  t.same(validOffsets([0, 5, 3, 7].map(batchAt)), [0, 7])
})

t.test('batches in the value of a damaged record do not enter the log, and do not hide the next batch', async (t) => {
  for (const count of [1, 300]) {
    const value = Buffer.concat(Array.from({ length: count }, () => batchAt(1)))
    const outer = buildBatch({ baseOffset: 1, records: [{ timestamp: 0, key: null, value }] })
    outer[BatchField.CRC]! ^= 1
    t.same(validOffsets([batchAt(0), outer, batchAt(2)]), [0, 2])
  }
})

t.test('a scan finds the messages of an old format that follow a damaged one', async (t) => {
  const messages = OFFSETS.map((offset) =>
    buildMessageSet({ magic: 1, records: [{ offset, timestamp: 0, key: null, value: Buffer.alloc(50) }] }),
  )
  messages[1]![60]! ^= 1
  t.same(validOffsets(messages), [0, 2, 3, 4])
})

t.test('a scan reads a segment into two buffers, and shows each batch intact, also behind stale ones', async (t) => {
  const large = (baseOffset: number) =>
    buildBatch({ baseOffset, records: [{ timestamp: 0, key: null, value: Buffer.alloc(700_000, baseOffset) }] })
  const bytes = Buffer.concat([0, 1, 2, 0, 0, 0, 3, 4, 5].map(large))
  const seen: number[] = []
  const bounds = { sizeBytes: bytes.length, baseOffset: 0, slabs: new SlabPool({ poison: true }) }
  const scan = scanSegment(bounds, (batch) => seen.push(batch.verifyCrc() ? batch.baseOffset : -1))
  const buffers = new Set<ArrayBufferLike>()
  for (let step = scan.next(); !step.done;) {
    const into = bufferFor(step.value)
    if (into.length === 2 ** 20) buffers.add(into.buffer)
    step = scan.next(into.subarray(0, bytes.copy(into, 0, step.value.position)))
  }
  t.same([seen, buffers.size], [[0, 1, 2, 3, 4, 5], 2])
})

t.test('a scan gives up behind a lost header after 256 others that only look like batches', async (t) => {
  const fake = batchAt(1)
  fake[BatchField.CRC]! ^= 1
  const behind = (count: number) =>
    validOffsets([batchAt(0), Buffer.alloc(BYTES), ...Array(count).fill(fake), batchAt(2)])
  t.same([behind(255), behind(256)], [[0, 2], [0]])
})
