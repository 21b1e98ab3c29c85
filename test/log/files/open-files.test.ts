import { join, resolve } from 'node:path'
import t from 'tap'
import { DeferringDisk } from '../../../src/base/deferring-disk.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { OpenFiles } from '../../../src/log/files/open-files.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'

t.test('a busy file stays open while many others are used once', async (t) => {
  const disk = new MemoryDisk({ wallMs: () => 0 })
  const opens = t.capture(disk, 'open', disk.open)
  const files = new OpenFiles(disk, 8)
  for (let i = 0; i < 50; i++) for (const path of ['/busy', `/quiet-${i}`]) files.use(path, () => {}, true)
  t.strictSame([opens.calls.length, files.size], [51, 8])
})

t.test('a file in use keeps its place at the limit, and so its records if it has lost its name', async (t) => {
  const disk = new MemoryDisk()
  disk.replaceFile('/used', 'records')
  const files = new OpenFiles(disk, 1)
  files.lease('/used')
  disk.remove('/used')
  files.use('/other', () => {}, true)
  t.equal(
    files.use('/used', (file) => file.size()),
    7,
  )
})

t.test('the end of a lease ignores a disk error from closing the file', async (t) => {
  const disk = new MemoryDisk()
  disk.replaceFile('/sent', 'records')
  const files = new OpenFiles(disk, 8)
  const { file, release } = files.lease('/sent')!
  const closes = t.capture(file.underlying, 'close', () => {
    throw new DiskError('EIO', 'broken')
  })
  files.drop('/sent')
  release()
  t.equal(closes.calls.length, 1)
})

t.test('a file that was opened in a deferred directory notices the loss of its name once it is stored', async (t) => {
  const [below, time, dir] = [new MemoryDisk(), new ManualTime(), resolve('/data/deferred')]
  const path = join(dir, 'log')
  const open = below.open.bind(below)
  below.open = (...args) => Object.assign(open(...args), { hasLostName: (name: string) => !below.exists(name) })
  below.makeDir(resolve('/data'))
  const disk = new DeferringDisk(below, { clock: time, timers: time, mayDefer: () => true })
  disk.makeDir(dir)
  const files = new OpenFiles(disk)
  files.use(path, (file) => file.write(0, [Buffer.alloc(100)]), true)
  t.notOk(files.hasLostName(path))
  below.remove(path)
  t.ok(files.hasLostName(path))
})
