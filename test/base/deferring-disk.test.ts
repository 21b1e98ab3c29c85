import { basename, join, resolve } from 'node:path'
import * as fc from 'fast-check'
import t from 'tap'
import { DEFER_MS, DeferringDisk } from '../../src/base/deferring-disk.ts'
import { type Disk, DiskError, type DiskFile } from '../../src/base/disk.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'

const ROOT = resolve('/data')
const DIR = join(ROOT, 'deferred')
const LOG = join(DIR, 'log')

function setUp() {
  const time = new ManualTime()
  const below = new MemoryDisk()
  below.makeDir(ROOT)
  const state = { isWanted: true }
  const mayDefer = (dir: string) => state.isWanted && basename(dir) === 'deferred'
  const disk = new DeferringDisk(below, { clock: time, timers: time, mayDefer })
  disk.makeDir(DIR)
  return { time, below, disk, state }
}

t.test(
  'a new directory and a tiny file in it are first held in memory, and are written to disk after a delay',
  async (t) => {
    const { time, below, disk } = setUp()
    const file = disk.open(LOG, { create: true })
    file.write(0, [Buffer.from('id')])
    await file.syncAsync()
    await disk.syncDirAsync(DIR)
    t.equal(disk.stat(LOG)?.size, 2)
    t.notOk(below.exists(DIR))
    time.advance(DEFER_MS)
    t.equal(below.readFile(LOG).toString(), 'id')
  },
)

t.test('DeferringDisk writes even the smallest record batch (61 bytes) to disk immediately', async (t) => {
  const { below, disk } = setUp()
  disk.open(join(DIR, 'index'), { create: true }).truncate(1000)
  disk.open(LOG, { create: true }).write(0, [Buffer.alloc(61, 1)])
  t.same(below.readFile(LOG), Buffer.alloc(61, 1))
  t.equal(below.stat(join(DIR, 'index'))?.size, 1000)
})

t.test(
  'if mayDefer() starts returning false for a directory that exists only in memory, DeferringDisk discards the directory instead of writing it to disk',
  async (t) => {
    const { time, below, state } = setUp()
    below.removeTree(ROOT)
    state.isWanted = false
    time.advance(DEFER_MS)
    t.notOk(below.exists(ROOT))
  },
)

t.test(
  'if a full disk prevents the deferred creation of a file, the next write to that file fails, and a retry succeeds once there is space',
  async (t) => {
    const { time, below, disk } = setUp()
    const file = disk.open(LOG, { create: true })
    below.hook = ({ kind }) => (kind === 'create' ? new DiskError('ENOSPC', 'full') : undefined)
    time.advance(DEFER_MS)
    t.throws(() => file.write(0, [Buffer.alloc(100, 1)]), { code: 'ENOSPC' })
    below.hook = undefined
    file.write(0, [Buffer.alloc(100, 2)])
    t.same(below.readFile(LOG), Buffer.alloc(100, 2))
  },
)

type Operation = (disk: Disk, open: DiskFile, file: string, size: number) => unknown

const OPERATIONS: readonly Operation[] = [
  (disk, _, file) => disk.open(file, { create: true }).close(),
  (disk, _, file, size) => disk.open(file).truncate(size),
  (disk, _, file, size) => disk.open(file, { create: true }).write(size % 7, [Buffer.alloc(size + 1, size)]),
  (_, open, __, size) => open.write(size, [Buffer.from('ab'), Buffer.from('c')]),
  (_, open, __, size) => open.truncate(size),
  (_, open) => open.size(),
  (disk, _, file) => [disk.exists(file), disk.stat(file)?.size, disk.exists(DIR)],
  (disk, _, file) => disk.readFile(file),
  (disk, _, file) => disk.remove(file),
  (disk, _, file) => disk.replaceFile(file, 'new'),
  (disk) => disk.list(ROOT),
  (disk) => disk.rename(DIR, `${DIR}-delete`),
]

t.test(
  'any sequence of operations has the same results on a disk that defers writes as on an ordinary disk',
  async (t) => {
    const step = fc.tuple(fc.constantFrom(...OPERATIONS), fc.constantFrom(LOG, join(DIR, 'index')), fc.nat(70))
    const property = fc.property(fc.array(step, { maxLength: 8 }), (steps) => {
      const { disk: deferring } = setUp()
      const plain = new MemoryDisk()
      plain.makeDir(DIR)
      const [ours, expected] = [deferring, plain].map((disk) => {
        const open = disk.open(LOG, { create: true })
        const results = steps.map(([operation, file, size]) => {
          try {
            return operation(disk, open, file, size)
          } catch (error) {
            return (error as DiskError).code
          }
        })
        const dir = join(ROOT, disk.list(ROOT)[0]!.name)
        return JSON.stringify([results, disk.list(dir).map(({ name }) => [name, disk.readFile(join(dir, name))])])
      })
      return ours === expected
    })
    await t.resolves(fc.assert(property, { numRuns: 500 }))
  },
)
