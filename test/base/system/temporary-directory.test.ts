import fs, { existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import t from 'tap'
import { markerOf } from '../../../src/base/system/abandoned-directories.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { createSystemDisk } from '../../../src/base/system/disk.ts'
import { takeLock } from '../../../src/base/system/lock.ts'
import { makeTemporaryDirectory, removeTemporaryDirectory } from '../../../src/base/system/temporary-directory.ts'
import { withoutJunctions } from '../../platform.ts'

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

t.test('removing a temporary directory does not follow links', { skip: withoutJunctions }, async (t) => {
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

t.test('a temporary directory stays locked until its content is removed', async (t) => {
  const temporary = makeTemporaryDirectory()
  mkdirSync(join(temporary, 'orders-0'))
  const { rmdirSync } = fs
  const removals = t.capture(fs, 'rmdirSync', (dir: string) => {
    if (dir !== temporary) t.throws(() => takeLock(markerOf(temporary)), { code: 'ELOCKED' })
    rmdirSync(dir)
  })
  syncBuiltinESMExports()
  const removed = removeTemporaryDirectory(temporary)
  removals.restore()
  syncBuiltinESMExports()
  await removed
  t.same([removals.calls.length, existsSync(temporary)], [2, false])
})

t.test('the refresh of the lock leaves no read running that could outlast the directory', async (t) => {
  const timers = t.capture(globalThis, 'setInterval', setInterval)
  const reads = t.capture(fs, 'readFile', fs.readFile)
  const temporary = makeTemporaryDirectory()
  const [refresh] = timers.calls[0]!.args as [() => void]
  refresh()
  for (const spy of [timers, reads]) spy.restore()
  t.equal(reads.calls.length, 0)
  await removeTemporaryDirectory(temporary)
})
