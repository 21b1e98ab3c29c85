import fs, { existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { createSystemDisk } from '../../../src/base/system/disk.ts'
import {
  makeTemporaryDirectory,
  removeAbandoned,
  removeTemporaryDirectory,
} from '../../../src/base/system/temporary-directory.ts'
import { startBrokerProcess } from '../../node/broker-process.ts'

t.test('only temporary directories of killed processes are removed', async (t) => {
  const tmp = t.testdir({
    'odradek-photos': { 'me.png': '', '.lock': '' },
    'odradek-file': '',
    other: { '.odradek-temporary': '' },
  })
  const [killed, running] = await Promise.all([
    startBrokerProcess({ env: { TMPDIR: tmp } }),
    startBrokerProcess({ env: { TMPDIR: tmp } }),
  ])
  t.equal(readdirSync(tmp).length, 5)
  await killed.program.kill()
  // A directory that another process has just created, without its marker yet.
  mkdirSync(join(tmp, 'odradek-new'))
  await removeAbandoned(tmp)
  const left = readdirSync(tmp).filter(
    (name) => !['odradek-new', 'odradek-photos', 'odradek-file', 'other'].includes(name),
  )
  t.equal(left.length, 1)
  t.ok(existsSync(join(tmp, left[0]!, 'meta.properties')), 'the directory in use is intact')
  running.program.signal('SIGTERM')
  t.equal((await running.program.exited).code, 0)
  t.same(readdirSync(tmp).sort(), ['odradek-file', 'odradek-new', 'odradek-photos', 'other'])
})

t.test('files are synced, except in a temporary directory', async (t) => {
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
})

t.test('removing a temporary directory does not follow links', async (t) => {
  const kept = t.testdir({ file: 'text' })
  const temporary = makeTemporaryDirectory()
  mkdirSync(join(temporary, 'orders-0'))
  symlinkSync(kept, join(temporary, 'orders-0', 'link'), 'junction')
  await removeTemporaryDirectory(temporary)
  t.same([existsSync(temporary), readdirSync(kept)], [false, ['file']])
})
