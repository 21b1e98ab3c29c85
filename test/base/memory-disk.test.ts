import t from 'tap'
import { MemoryDisk, type MemoryFile } from '../../src/testing/memory-disk.ts'

const contents = (disk: MemoryDisk) => Object.fromEntries([...disk.files()].map(([path, data]) => [path, `${data}`]))

function diskWith(path: string, content: string): MemoryDisk {
  const disk = new MemoryDisk()
  disk.makeDir('/d')
  disk.replaceFile(path, content, { sync: true })
  return disk
}

t.test(
  'after a file is replaced by an unsynced rename, a power failure can restore the old file or leave the new file empty',
  async (t) => {
    const undone = diskWith('/d/f', 'old')
    undone.replaceFile('/d/f', 'new')
    undone.crash('synced')
    t.same(contents(undone), { '/d/f': 'old' })

    const kept = diskWith('/d/f', 'old')
    kept.replaceFile('/d/f', 'new')
    kept.crash('journaled')
    t.same(contents(kept), { '/d/f': '' })
    kept.crash('synced')
    t.same(contents(kept), { '/d/f': '' }, 'a second crash keeps the name')
  },
)

t.test('a file synced before its rename survives a power failure', async (t) => {
  for (const kind of ['synced', 'journaled'] as const) {
    const disk = diskWith('/d/f', 'old')
    disk.replaceFile('/d/f', 'new', { sync: true })
    disk.crash(kind)
    t.same(contents(disk), { '/d/f': 'new' }, kind)
  }
})

t.test(
  'on a journaled file system a power failure keeps a size set by truncate, but loses growth from unsynced writes',
  async (t) => {
    const disk = diskWith('/d/f', 'synced')
    const file = disk.open('/d/f')
    file.truncate(3)
    file.write(3, [Buffer.from('written')])
    disk.crash('journaled')
    t.same(contents(disk), { '/d/f': 'syn' })
    const longer = disk.open('/d/f')
    longer.truncate(1)
    longer.truncate(4)
    disk.crash('journaled')
    t.same(contents(disk), { '/d/f': 's\0\0\0' })
  },
)

t.test('a directory renamed before a process crash keeps its synced files', async (t) => {
  const disk = new MemoryDisk()
  disk.makeDir('/d/old')
  disk.replaceFile('/d/old/f', 'x', { sync: true })
  disk.syncDir('/d')
  disk.rename('/d/old', '/d/new')
  disk.crash('written')
  disk.syncDir('/d')
  disk.crash('synced')
  t.same(contents(disk), { '/d/new/f': 'x' })
})

t.test(
  'unmounting a volume leaves an empty mount point, and mounting the volume again discards files written to the empty mount point',
  async (t) => {
    const disk = diskWith('/d/f', 'kept')
    const volume = disk.unmount('/d')
    t.same(disk.list('/d'), [])
    disk.replaceFile('/d/other', 'hidden', { sync: true })
    disk.mount('/d', volume)
    t.same(contents(disk), { '/d/f': 'kept' })
    disk.crash('synced')
    t.same(contents(disk), { '/d/f': 'kept' })
  },
)

t.test('a file lock on the in-memory disk cannot be taken twice, and a simulated crash releases it', async (t) => {
  const disk = new MemoryDisk()
  disk.makeDir('/d')
  disk.lock('/d/.lock', 'a')
  t.throws(() => disk.lock('/d/.lock', 'b'), { code: 'ELOCKED', message: /in use by a process on a/ })
  t.throws(() => disk.lock('/d/.lock', 'a'), { code: 'ELOCKED', message: /in use by this process/ })
  disk.crash('written')
  disk.lock('/d/.lock', 'b').release()
  disk.lock('/d/.lock', 'a')
})

/** Returns a simulated disk with a journaling file system, on which `content` has been written to `/d/f` and synced. */
function journaledDiskWith(content: string): MemoryDisk {
  const disk = new MemoryDisk({ hasJournal: true })
  disk.makeDir('/d')
  disk.replaceFile('/d/f', content, { sync: true })
  return disk
}

t.test('a power failure undoes truncations and renames in the reverse of their order', async (t) => {
  const disk = journaledDiskWith('abcd')
  const file = disk.open('/d/f')
  file.truncate(3)
  disk.rename('/d/f', '/d/g')
  file.truncate(1)
  const outcomes = [0, 1, 2, 3].map((keptChanges) => {
    const copy = disk.copy()
    copy.losePower(() => keptChanges)
    return contents(copy)
  })
  t.same(outcomes, [{ '/d/f': 'abcd' }, { '/d/f': 'abc' }, { '/d/g': 'abc' }, { '/d/g': 'a' }])
})

t.test(
  'after a simulated crash has discarded unsynced changes, a power failure can still undo a new unsynced truncation',
  async (t) => {
    const disk = journaledDiskWith('abcd')
    disk.open('/d/f').truncate(3)
    disk.crash('synced')
    disk.open('/d/f').truncate(1)
    disk.losePower(() => 0)
    t.same(contents(disk), { '/d/f': 'abcd' })
  },
)

t.test(
  'a sync covers only what was there at its start, and a power failure before its end loses that too',
  async (t) => {
    const disk = new MemoryDisk()
    const durable = () => {
      const copy = disk.copy()
      copy.crash('synced')
      return Array.from(copy.files(), ([path, bytes]) => `${path}: ${bytes}`)
    }
    disk.makeDir('/d')
    const file = disk.open('/d/early', { create: true }) as MemoryFile
    const endDirSync = disk.beginDirSync('/d')
    t.strictSame(durable(), [])
    disk.open('/d/late', { create: true })
    endDirSync()
    const [first, second, third] = ['a', 'b', 'c'].map((text, position) => {
      file.write(position, [Buffer.from(text)])
      return file.beginSync()
    })
    t.strictSame(durable(), ['/d/early: '])
    second!()
    first!()
    t.strictSame(durable(), ['/d/early: ab'])
    file.truncate(1)
    third!()
    t.strictSame(durable(), ['/d/early: abc'])
    file.sync()
    t.strictSame(durable(), ['/d/early: a'])
  },
)

t.test('a bad disk spares the pages of the last read until they are read again', async (t) => {
  const disk = diskWith('/d/a', 'abcd')
  const file = disk.open('/d/a') as MemoryFile
  file.read(1, Buffer.alloc(2))
  disk.tamper('/d/a', Buffer.from('wxyz'))
  t.same([`${file.pages(1, 2)}`, `${file.pages(0, 4)}`], ['bc', 'wxyz'])
  file.read(1, Buffer.alloc(2))
  t.equal(`${file.pages(1, 2)}`, 'xy')
})
