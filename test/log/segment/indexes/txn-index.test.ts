import t from 'tap'
import { crc32c } from '../../../../protocol/checksum.ts'
import { IndexMemory } from '../../../../src/log/segment/indexes/index-memory.ts'
import { type AbortedTxn, encodeTxnIndex, TxnIndex } from '../../../../src/log/segment/indexes/txn-index.ts'
import { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../../../src/testing/seeded-random.ts'

const FILE = '/d/0.txnindex'
const abortAt = (offset: number, producerId = 1): AbortedTxn => ({
  producerId,
  firstOffset: offset,
  lastOffset: offset,
  lastStableOffset: offset + 1,
})

/** Writes an index of three blocks. The memory of an opened index has room for one. */
function stored() {
  const disk = new MemoryDisk()
  const entries = Array.from({ length: 10_000 }, (_, offset) => abortAt(offset))
  disk.makeDir('/d')
  disk.replaceFile(FILE, encodeTxnIndex(entries), { sync: true })
  return { disk, entries, open: () => new TxnIndex(disk, FILE, false, new IndexMemory(() => 150_000)) }
}

t.test('aborted transactions beyond the memory limit are read again, one block for a search', async (t) => {
  const { disk, open } = stored()
  const index = open()
  t.ok(index.isSane(0))
  const { calls } = t.capture(disk, 'open', disk.open)
  t.equal(index.count, 10_000)
  for (const offset of [7, 8, 5000, 7]) t.same(index.from(offset).next().value, abortAt(offset))
  t.equal(calls.length, 3)
})

t.test('an entry that was damaged after it left the memory is an error', async (t) => {
  const { disk, entries, open } = stored()
  const index = open()
  t.ok(index.isSane(0))
  disk.tamper(FILE, encodeTxnIndex(entries.with(5000, abortAt(5000, 2))))
  t.throws(() => index.at(5000), { code: 'EIO', message: /does not match its checksum/ })
  t.same(index.at(0), abortAt(0))
})

t.test('appends and truncations at the borders of blocks keep entries, file and checksum right', async (t) => {
  const { disk, entries, open } = stored()
  const random = new SeededRandom(1)
  let index = open()
  for (let step = 0; step < 40; step++) {
    const count = Math.max(0, 4096 * random.below(3) + random.below(3) - 1)
    index.truncateTo(count)
    entries.splice(count)
    while (entries.length < count) {
      entries.push(abortAt(entries.length, step))
      index.append(entries.at(-1)!)
    }
    const bytes = encodeTxnIndex(entries)
    t.ok(encodeTxnIndex([...index.from(0)]).equals(bytes))
    if (random.below(2) === 0) continue
    index.persist()
    t.ok(count === 0 ? !disk.exists(FILE) : disk.peek(FILE).equals(bytes))
    t.equal(index.checksum, count === 0 ? undefined : crc32c(bytes))
    if (random.below(2) === 0) index = open()
  }
})

t.test('an index that was never read is not opened to be written', async (t) => {
  const { disk, open } = stored()
  const opened = t.capture(disk, 'open', disk.open)
  open().persist()
  t.equal(opened().length, 0)
})

t.test('a part of an entry at the start of a block does not count', async (t) => {
  const { disk, entries, open } = stored()
  for (const count of [4096, 0]) {
    disk.tamper(FILE, encodeTxnIndex(entries.slice(0, count + 1)).subarray(0, -1))
    t.equal(open().count, count)
  }
})
