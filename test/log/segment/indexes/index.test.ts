import t from 'tap'
import { IndexMemory } from '../../../../src/log/segment/indexes/index-memory.ts'
import { OffsetIndex } from '../../../../src/log/segment/indexes/offset-index.ts'
import { TimeIndex } from '../../../../src/log/segment/indexes/time-index.ts'
import { TxnIndex } from '../../../../src/log/segment/indexes/txn-index.ts'
import { MemoryDisk } from '../../../../src/testing/memory-disk.ts'

function disk(): MemoryDisk {
  const disk = new MemoryDisk()
  disk.makeDir('/d')
  return disk
}

t.test('offset index', async (t) => {
  t.test('an entry is stored as an int32 relative offset and an int32 file position', async (t) => {
    const d = disk()
    const index = new OffsetIndex(d, '/d/100.index', 100, true)
    index.append(105, 4096)
    index.append(120, 70000)
    index.trim()
    t.equal(d.readFile('/d/100.index').toString('hex'), '00000005000010000000001400011170')
  })

  t.test('the file takes no more space than its entries', async (t) => {
    const d = disk()
    const index = new OffsetIndex(d, '/d/i', 0, true)
    const time = new TimeIndex(d, '/d/t', 0, true)
    index.open()
    time.open()
    t.equal(d.stat('/d/i')?.size, 0)
    t.equal(d.stat('/d/t')?.size, 0)
    index.append(1, 1)
    index.trim()
    time.trim()
    t.equal(d.stat('/d/i')?.size, 8)
    t.equal(d.stat('/d/t')?.size, 0)
  })

  t.test('a preallocated file is read up to its last entry, not up to its end', async (t) => {
    const d = disk()
    const written = new OffsetIndex(d, '/d/i', 0, true)
    for (let entry = 1; entry <= 5000; entry++) written.append(entry, entry * 10)
    written.trim()
    d.open('/d/i').truncate(10485760)
    const reads = t.capture(Object.getPrototypeOf(d.open('/d/i')), 'read', d.open('/d/i').read)
    const index = new OffsetIndex(d, '/d/i', 0, false)
    t.equal(index.count, 5000)
    t.same(index.last(), { offset: 5000, position: 50_000 })
    const bytes = reads().reduce((sum, { args }) => sum + (args[1] as Buffer).length, 0)
    t.ok(40_000 <= bytes && bytes < 80_000, `${bytes} bytes were read`)
  })

  t.test('lookup returns the last entry at or below an offset, else the start of the segment', async (t) => {
    const index = new OffsetIndex(disk(), '/d/i', 10, true)
    t.same(index.lookup(50), { offset: 10, position: 0 })
    for (const [offset, position] of [
      [15, 100],
      [20, 200],
      [30, 300],
    ] as const)
      index.append(offset, position)
    t.same(index.lookup(14), { offset: 10, position: 0 })
    t.same(index.lookup(15), { offset: 15, position: 100 })
    t.same(index.lookup(29), { offset: 20, position: 200 })
    t.same(index.lookup(99), { offset: 30, position: 300 })
    t.same(index.firstAtPosition(200), { offset: 20, position: 200 })
    t.equal(index.firstAtPosition(301), undefined)
  })

  t.test('appending an offset that is not above the last indexed offset throws', async (t) => {
    const index = new OffsetIndex(disk(), '/d/i', 0, true)
    index.append(5, 10)
    t.throws(() => index.append(5, 20))
    index.append(6, 20)
  })

  t.test('the index is full when another entry would exceed the maximum size of the index file', async (t) => {
    const index = new OffsetIndex(disk(), '/d/i', 0, true)
    index.append(1, 1)
    t.notOk(index.isFull(20))
    index.append(2, 2)
    t.ok(index.isFull(20))
  })

  t.test(
    'an entry that is appended after a truncation is read back from the index file, together with the entries that were kept',
    async (t) => {
      const d = disk()
      const index = new OffsetIndex(d, '/d/i', 0, true)
      index.open()
      for (let i = 1; i <= 50; i++) index.append(i * 10, i)
      index.trim()
      index.truncateTo(300)
      t.same(index.last(), { offset: 290, position: 29 })
      index.append(299, 1000)
      index.trim()
      const again = new OffsetIndex(d, '/d/i', 0, false)
      t.equal(again.count, 30)
      t.same(again.entry(29), { offset: 299, position: 1000 })
      t.same(again.entry(28), { offset: 290, position: 29 })
    },
  )

  t.test('zeros after the entries of a preallocated file are ignored', async (t) => {
    const d = disk()
    const index = new OffsetIndex(d, '/d/i', 0, true)
    index.append(3, 30)
    index.trim()
    d.open('/d/i').truncate(1024)
    t.equal(new OffsetIndex(d, '/d/i', 0, false).count, 1)
    t.equal(new OffsetIndex(d, '/d/missing', 0, false).count, 0)
  })
})

t.test('time index', async (t) => {
  t.test('an entry is stored as an int64 timestamp and an int32 relative offset', async (t) => {
    const d = disk()
    const index = new TimeIndex(d, '/d/t', 100, true)
    index.maybeAppend({ timestamp: 1767225600000, offset: 107 })
    index.trim()
    t.equal(d.readFile('/d/t').toString('hex'), `${(1767225600000).toString(16).padStart(16, '0')}00000007`)
  })

  t.test('an entry is added only if its timestamp is larger than that of the last entry', async (t) => {
    const index = new TimeIndex(disk(), '/d/t', 0, true)
    index.maybeAppend({ timestamp: 10, offset: 1 })
    index.maybeAppend({ timestamp: 10, offset: 2 })
    index.maybeAppend({ timestamp: 9, offset: 3 })
    t.equal(index.count, 1)
    t.throws(() => index.maybeAppend({ timestamp: 11, offset: 0 }))
    t.same(index.lookup(9), { timestamp: -1, offset: 0 })
    t.same(index.lookup(10), { timestamp: 10, offset: 1 })
  })

  t.test('one slot is reserved for the entry that is written when the segment is closed', async (t) => {
    const index = new TimeIndex(disk(), '/d/t', 0, true)
    index.maybeAppend({ timestamp: 1, offset: 1 })
    t.notOk(index.isFull(36))
    index.maybeAppend({ timestamp: 2, offset: 2 })
    t.ok(index.isFull(36))
    t.notOk(index.isFull(48))
    index.maybeAppend({ timestamp: 3, offset: 3 })
    t.equal(index.sizeBytes, 36)
  })

  t.test('a segment without timestamps has an empty index', async (t) => {
    const index = new TimeIndex(disk(), '/d/t', 0, true)
    index.maybeAppend({ timestamp: -1, offset: 3 })
    t.equal(index.count, 0)
  })

  t.test('a truncated index can be read back', async (t) => {
    const d = disk()
    const index = new TimeIndex(d, '/d/t', 0, true)
    index.open()
    for (let i = 1; i <= 20; i++) index.maybeAppend({ timestamp: i * 100, offset: i })
    index.trim()
    index.truncateTo(11)
    t.same(index.last(), { timestamp: 1000, offset: 10 })
    index.trim()
    t.same(new TimeIndex(d, '/d/t', 0, false).last(), { timestamp: 1000, offset: 10 })
  })
})

t.test('transaction index', async (t) => {
  const entry = { producerId: 7, firstOffset: 10, lastOffset: 20, lastStableOffset: 21 }

  t.test('an entry has 34 bytes, and the file is not created before the first entry', async (t) => {
    const d = disk()
    const index = new TxnIndex(d, '/d/x', true)
    index.persist()
    t.notOk(d.exists('/d/x'))
    index.append(entry)
    index.persist()
    t.equal(
      d.readFile('/d/x').toString('hex'),
      '0000' + '0000000000000007' + '000000000000000a' + '0000000000000014' + '0000000000000015',
    )
    t.same(new TxnIndex(d, '/d/x', false).entries(), [entry])
  })

  t.test(
    'the sanity check detects a partial entry, an offset that is out of order, and an unknown format version',
    async (t) => {
      const d = disk()
      const index = new TxnIndex(d, '/d/x', true)
      t.ok(index.isSane(0))
      index.append(entry)
      index.append({ ...entry, lastOffset: 30 })
      index.persist()
      t.ok(index.isSane(0))
      t.notOk(index.isSane(25))
      const file = d.open('/d/x')
      file.write(0, [Buffer.from([0, 1])])
      t.notOk(index.isSane(0), 'newer version')
      file.write(0, [Buffer.from([0, 0])])
      t.ok(index.isSane(0))
      file.truncate(50)
      t.notOk(index.isSane(0), 'partial entry')
    },
  )

  t.test('truncation removes the entries whose abort marker is at or above the truncation offset', async (t) => {
    const d = disk()
    const index = new TxnIndex(d, '/d/x', true)
    index.append(entry)
    index.append({ ...entry, lastOffset: 30 })
    index.persist()
    index.truncateTo(30)
    index.persist()
    t.same(new TxnIndex(d, '/d/x', false).entries(), [entry])
  })
})

t.test(
  'releasing an index drops its entries from memory until they are needed again, unless some entries are not yet in the index file',
  async (t) => {
    const d = disk()
    const index = new OffsetIndex(d, '/d/i', 0, true)
    const time = new TimeIndex(d, '/d/t', 0, true)
    const reads: string[] = []
    const open = d.open.bind(d)
    d.open = (path, options?: { create?: boolean; readOnly?: boolean }) => {
      if (options?.readOnly) reads.push(path)
      return open(path, options)
    }
    for (let i = 1; i <= 1000; i++) {
      index.append(i, 100 * i)
      time.maybeAppend({ timestamp: 10 * i, offset: i })
    }
    for (const one of [index, time]) one.release()
    t.equal(index.count, 1000)
    t.same(reads, [], 'not in the file yet')
    for (const one of [index, time]) one.trim()
    for (const one of [index, time]) one.release()
    t.same(index.lookup(500), { offset: 500, position: 50_000 })
    t.same(time.lookup(5005), { timestamp: 5000, offset: 500 })
    t.same(reads, ['/d/i', '/d/t'])

    index.truncateTo(900)
    index.open()
    index.release()
    index.append(950, 95_000)
    t.same(index.lookup(949), { offset: 899, position: 89_900 })
    index.trim()
    index.release()
    t.equal(index.count, 900)
    t.same(index.last(), { offset: 950, position: 95_000 })
  },
)

t.test(
  'when the indexes of closed segments exceed their shared memory limit, the oldest large index is dropped from memory, and small indexes do not count towards the limit',
  async (t) => {
    const memory = new IndexMemory(() => 20_000)
    const released: string[] = []
    const index = (name: string) => ({ release: () => void released.push(name) })
    const [a, b] = [index('a'), index('b')]
    memory.add(a, 8000)
    memory.add(b, 8000)
    for (let i = 0; i < 100; i++) memory.add(index('small'), 1000)
    t.same(released, [])
    memory.remove(a)
    memory.add(index('c'), 12_000)
    t.same(released, [])
    memory.add(index('d'), 5000)
    t.same(released, ['b'])
  },
)
