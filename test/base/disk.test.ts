import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { type Disk, DiskError } from '../../src/base/disk.ts'
import { createSystemDisk } from '../../src/base/system/disk.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { until } from '../until.ts'

const kinds: Record<string, (root: string) => Disk> = {
  'the system disk': () => createSystemDisk(),
  'the memory disk': (root) => {
    const disk = new MemoryDisk()
    disk.makeDir(root)
    return disk
  },
}

const bytes = (text: string) => Buffer.from(text)

for (const [name, create] of Object.entries(kinds)) {
  t.test(name, async (t) => {
    const root = t.testdir()
    const disk = create(root)
    const at = (file: string) => path.join(root, file)

    t.test('opening a missing file fails with ENOENT unless the create option is set', async (t) => {
      t.throws(() => disk.open(at('none')), { name: 'DiskError', code: 'ENOENT' })
      t.throws(() => disk.readFile(at('none')), { code: 'ENOENT' })
      t.throws(() => disk.list(at('none')), { code: 'ENOENT' })
      t.equal(disk.stat(at('none')), undefined)
      t.equal(disk.exists(at('none')), false)
      disk.open(at('new'), { create: true }).close()
      t.equal(disk.stat(at('new'))?.size, 0)
    })

    t.test('a write of several buffers stores them consecutively, starting at the given file position', async (t) => {
      const file = disk.open(at('gathered'), { create: true })
      file.write(0, [bytes('ab'), bytes(''), bytes('cde')])
      file.write(4, [bytes('XY')])
      t.equal(file.size(), 6)
      const into = Buffer.alloc(10)
      t.equal(file.read(0, into), 6)
      t.equal(into.toString('latin1', 0, 6), 'abcdXY')
      t.equal(await file.readAsync(4, into), 2)
      t.equal(await file.readAsync(6, into), 0)
      t.equal(file.read(100, into), 0)
      file.close()
    })

    t.test('a write can have more buffers than one system call accepts', async (t) => {
      const file = disk.open(at('many'), { create: true })
      const buffers = Array.from({ length: 3000 }, (_, i) => bytes(String.fromCharCode(97 + (i % 26))))
      file.write(0, buffers)
      t.same(disk.readFile(at('many')), Buffer.concat(buffers))
      file.close()
    })

    t.test('truncate shortens a file, or extends it with zeros', async (t) => {
      const file = disk.open(at('cut'), { create: true })
      file.write(0, [bytes('abcdef')])
      file.truncate(3)
      file.truncate(5)
      t.same(disk.readFile(at('cut')), Buffer.from('abc\0\0'))
      file.truncate(10 * 1024 * 1024)
      t.equal(file.size(), 10 * 1024 * 1024)
      file.sync()
      await file.syncAsync()
      file.close()
    })

    t.test('a closed file rejects operations, and can be closed twice', async (t) => {
      const file = disk.open(at('closed'), { create: true })
      file.close()
      file.close()
      t.throws(() => file.write(0, [bytes('a')]), DiskError)
    })

    t.test('directories are created with their parents, listed, renamed and removed', async (t) => {
      disk.makeDir(at('a/b/c'))
      disk.makeDir(at('a/b/c'))
      disk.replaceFile(at('a/b/file'), 'one')
      const names = disk.list(at('a/b')).sort((x, y) => (x.name < y.name ? -1 : 1))
      t.same(names, [
        { name: 'c', isDirectory: true },
        { name: 'file', isDirectory: false },
      ])
      t.equal(disk.stat(at('a/b'))?.isDirectory, true)
      disk.rename(at('a/b'), at('moved'))
      t.equal(disk.readFile(at('moved/file')).toString(), 'one')
      t.equal(disk.exists(at('a/b/file')), false)
      disk.syncDir(at('moved'))
      await disk.syncDirAsync(at('moved'))
      disk.removeTree(at('moved'))
      disk.removeTree(at('moved'))
      t.equal(disk.exists(at('moved/file')), false)
    })

    t.test('a directory can be removed a few files at a time', async (t) => {
      disk.makeDir(at('folder/inner'))
      for (const name of 'abcde') disk.replaceFile(at(`folder/${name}`), name)
      for (const left of [4, 2]) {
        t.notOk(disk.removeTree(at('folder'), 2))
        t.equal((await disk.listAsync(at('folder'))).length, left)
      }
      t.ok(disk.removeTree(at('folder'), 2))
      await t.rejects(disk.listAsync(at('folder')), { code: 'ENOENT' })
    })

    t.test('rename replaces an existing file, and fails with ENOENT for a missing source', async (t) => {
      disk.replaceFile(at('old'), 'old')
      disk.replaceFile(at('fresh'), bytes('fresh'), { sync: true })
      disk.rename(at('fresh'), at('old'))
      t.equal(disk.readFile(at('old')).toString(), 'fresh')
      t.throws(() => disk.rename(at('fresh'), at('old')), { code: 'ENOENT' })
      t.notOk(disk.exists(at('fresh.tmp')))
    })

    t.test('removing a missing file is not an error', async (t) => {
      disk.remove(at('nothing'))
      disk.replaceFile(at('something'), '')
      disk.remove(at('something'))
      t.equal(disk.exists(at('something')), false)
    })

    t.test('a lock cannot be taken while it is held, and can be taken again after its release', async (t) => {
      const lock = disk.lock(at('.lock'))
      t.throws(() => disk.lock(at('.lock')), { code: 'ELOCKED', message: /in use by this process/ })
      lock.release()
      lock.release()
      disk.lock(at('.lock')).release()
    })
  })
}

t.test(
  'releasing the lock of a failed directory throws a DiskError',
  { skip: process.platform === 'win32' },
  async (t) => {
    const disk = createSystemDisk()
    const dir = `${t.testdir({ logs: {} })}/logs`
    const lock = disk.lock(`${dir}/.lock`)
    disk.rename(dir, `${dir}-gone`)
    disk.replaceFile(dir, '')
    t.throws(() => lock.release(), { name: 'DiskError', code: 'ENOTDIR' })
  },
)

t.test('the memory disk', async (t) => {
  t.test('a process crash loses no written data', async (t) => {
    const disk = new MemoryDisk()
    disk.makeDir('/d')
    const file = disk.open('/d/f', { create: true })
    file.write(0, [bytes('abc')])
    disk.lock('/d/.lock')
    disk.crash('written')
    t.equal(disk.readFile('/d/f').toString(), 'abc')
    t.throws(() => file.size(), { code: 'EBADF' })
    disk.lock('/d/.lock')
  })

  t.test('a power failure undoes unsynced changes to file contents, file sizes and directory entries', async (t) => {
    const disk = new MemoryDisk()
    disk.makeDir('/d')
    const file = disk.open('/d/f', { create: true })
    file.write(0, [bytes('abc')])
    file.sync()
    disk.syncDir('/d')
    file.write(3, [bytes('def')])
    disk.replaceFile('/d/unsynced', 'x')
    disk.remove('/d/f')
    disk.crash('synced')
    t.same(
      [...disk.files()].map(([name, content]) => [name, content.toString()]),
      [['/d/f', 'abc']],
    )
  })

  t.test('a test hook can make a disk operation fail, and can make a write fail halfway', async (t) => {
    const disk = new MemoryDisk()
    disk.makeDir('/d')
    const file = disk.open('/d/f', { create: true })
    const full = new DiskError('ENOSPC', 'full')
    disk.hook = (operation) => (operation.kind === 'write' ? { written: 2, error: full } : undefined)
    t.throws(() => file.write(0, [bytes('ab'), bytes('cd')]), full)
    disk.hook = ({ kind }) => (kind === 'create' ? full : undefined)
    t.throws(() => disk.open('/d/g', { create: true }), full)
    disk.hook = undefined
    t.equal(disk.readFile('/d/f').toString(), 'ab')
    t.notOk(disk.exists('/d/g'))
  })
})

t.test('creating a directory below /proc fails', { skip: process.platform !== 'linux' }, async (t) => {
  t.throws(() => createSystemDisk().makeDir('/proc/odradek/data'), { name: 'DiskError', code: 'ENOENT' })
})

t.test(
  'a removed large file disappears from its directory at once, and its disk space is freed in the background',
  {
    skip: process.platform !== 'linux',
  },
  async (t) => {
    const root = t.testdir({ partition: {} })
    const disk = createSystemDisk()
    const held = () => fs.readdirSync('/proc/self/fd').filter((fd) => isRemovedFile(`/proc/self/fd/${fd}`, root)).length
    for (const name of ['one', 'partition/two', 'partition/three']) {
      const file = disk.open(path.join(root, name), { create: true })
      file.truncate(1 << 30)
      file.close()
    }
    disk.remove(path.join(root, 'one'))
    disk.removeTree(path.join(root, 'partition'))
    t.same(disk.list(root), [])
    t.ok(held() >= 2, 'the first one may be free already')
    await until(() => held() === 0)
  },
)

function isRemovedFile(link: string, root: string): boolean {
  try {
    const target = fs.readlinkSync(link)
    return target.startsWith(root) && target.endsWith(' (deleted)')
  } catch {
    return false
  }
}
