import fs, { existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { createSystemDisk } from '../../../src/base/system/disk.ts'
import { makeTemporaryDirectory, removeTemporaryDirectory } from '../../../src/base/system/temporary-directory.ts'

t.test(
  'syncing a file or directory calls fsync or fdatasync, except inside a temporary directory of Odradek',
  async (t) => {
    const disk = createSystemDisk()
    const spies = (['fsync', 'fsyncSync', 'fdatasync', 'fdatasyncSync'] as const).map((name) =>
      t.capture(fs, name, fs[name]),
    )
    const syncsIn = async (dir: string) => {
      disk.replaceFile(join(dir, 'checkpoint'), 'text', { sync: true })
      const file = disk.open(join(dir, 'log'), { create: true })
      file.sync()
      await file.syncAsync()
      file.close()
      await disk.syncDirAsync(dir)
      return spies.flatMap((calls) => calls()).length
    }
    const temporary = makeTemporaryDirectory()
    const namesake = `${temporary}-kept`
    mkdirSync(namesake)
    t.equal(await syncsIn(temporary), 0)
    t.equal(await syncsIn(namesake), process.platform === 'win32' ? 3 : 5)
    disk.removeTree(namesake)
    await removeTemporaryDirectory(temporary)
  },
)

t.test('removing a temporary directory does not follow links', async (t) => {
  const kept = t.testdir({ file: 'text' })
  const temporary = makeTemporaryDirectory()
  mkdirSync(join(temporary, 'orders-0'))
  symlinkSync(kept, join(temporary, 'orders-0', 'link'), 'junction')
  await removeTemporaryDirectory(temporary)
  t.same([existsSync(temporary), readdirSync(kept)], [false, ['file']])
})

t.test(
  'a broker with temporary storage does not create a folder on disk for a __consumer_offsets partition that is still empty',
  async (t) => {
    const { disk } = createSystem()
    const temporary = makeTemporaryDirectory()
    const dirs = [
      join(temporary, '__consumer_offsets-7'),
      join(temporary, 'orders-7'),
      join(t.testdir(), '__consumer_offsets-7'),
    ]
    for (const dir of dirs) disk.makeDir(dir)
    t.same(dirs.map(existsSync), [false, true, true])
    t.ok(dirs.every((dir) => disk.exists(dir)))
    await removeTemporaryDirectory(temporary)
  },
)
