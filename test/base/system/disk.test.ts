import fs, { renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { createSystemDisk } from '../../../src/base/system/disk.ts'

function openFile(dir: string, name: string) {
  const path = join(dir, name)
  const file = createSystemDisk().open(path, { create: true })
  file.write(0, [Buffer.from('abc')])
  return { path, file }
}

t.test('an open file knows when it has lost its name', { skip: process.platform === 'win32' }, async (t) => {
  const dir = t.testdir()
  const changes: Record<string, (path: string) => void> = {
    removed: (path) => rmSync(path),
    'replaced by an equal one': (path) => {
      rmSync(path)
      writeFileSync(path, 'abc')
    },
    'moved away for another one': (path) => {
      renameSync(path, `${path}.old`)
      writeFileSync(path, 'a')
    },
  }
  for (const [name, change] of Object.entries(changes)) {
    const { path, file } = openFile(dir, name)
    t.equal(file.hasLostName!(path), false)
    change(path)
    t.equal(file.hasLostName!(path), true, name)
    file.close()
  }
})

t.test('neither a changing inode number nor a denied look makes a file count as lost', async (t) => {
  const { path, file } = openFile(t.testdir(), 'segment')
  const { statSync } = fs
  const looks = [
    () => Object.assign(statSync(path, { bigint: true }), { ino: 1n }),
    () => {
      throw Object.assign(new Error('denied'), { code: 'EPERM' })
    },
  ]
  for (const look of looks) {
    Object.assign(fs, { statSync: look })
    const isLost = file.hasLostName!(path)
    Object.assign(fs, { statSync })
    t.equal(isLost, false)
  }
  file.close()
})
