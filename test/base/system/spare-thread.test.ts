import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { createSystemDisk, type SystemFile } from '../../../src/base/system/disk.ts'
import { needsSpareThread, onSpareThread, setUrgent } from '../../../src/base/system/spare-thread.ts'
import { withoutProc } from '../../platform.ts'
import { temporaryDir } from '../../temporary-dir.ts'

const dir = temporaryDir({ 'quorum/log': 'records', segment: '' })

t.test("the quorum syncs and reads while all threads of Node's pool hang", { skip: withoutProc }, async (t) => {
  const disk = createSystemDisk()
  const [quorum, pipePath] = [join(dir, 'quorum'), join(dir, 'quorum/pipe')]
  execFileSync('mkfifo', [pipePath])
  const [log, segment, unsyncable] = [
    disk.open(join(quorum, 'log')),
    disk.open(join(dir, 'segment')),
    disk.open(pipePath),
  ]
  const pipe = fs.openSync(pipePath, 'r+')
  setUrgent(quorum, true)
  t.notOk(needsSpareThread(log.path), 'a free pool needs no other thread')
  // Unlike the bundle, the unbundled thread is an ES module, which Node may load through the pool.
  await onSpareThread({ kind: 'fsync', fd: pipe })
  const threads = Number(process.env.UV_THREADPOOL_SIZE ?? 4)
  const hang = () => new Promise((resolve) => fs.read(pipe, Buffer.alloc(1), 0, 1, null, resolve))
  // Half of them stand for name look-ups, of which the disk knows nothing.
  const hanging = Array.from({ length: threads }, (_, at) =>
    at % 2 ? (segment as SystemFile).whileOpen(hang) : hang(),
  )
  t.teardown(async () => {
    fs.writeSync(pipe, Buffer.alloc(threads))
    await Promise.all(hanging)
    setUrgent(quorum, false)
    fs.closeSync(pipe)
    for (const file of [log, segment, unsyncable]) file.close()
  })
  await log.syncAsync()
  await disk.syncDirAsync(quorum)
  const into = Buffer.alloc(10)
  t.equal(into.toString('latin1', 0, await log.readAsync(2, into)), 'cords')
  await t.rejects(unsyncable.syncAsync(), { name: 'DiskError', code: 'EINVAL' })
})
