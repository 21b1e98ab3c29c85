import t from 'tap'
import { DiskError } from '../../../src/base/disk.ts'
import { examine } from '../../../src/quorum/damage/start-repair.ts'
import { topic } from '../cluster.ts'
import { LogFiles } from '../log-files.ts'

t.test('a voter knows where its damaged log ended only if the log was whole before', async (t) => {
  const synced = { epoch: 1, endOffset: 5 }
  for (const [kind, formerEnd] of [
    ['whole', synced],
    ['forgetful', undefined],
  ] as const) {
    const files = new LogFiles()
    files.segment(0, [1, topic('a')])
    files.segment(3, [topic('c'), topic('d')])
    files.progress.save({ standing: { kind }, synced })
    t.strictSame(files.open().progress.current.standing, { kind: 'forgetful', formerEnd })
  }
})

t.test('a voter that has records is no longer new', async (t) => {
  const files = new LogFiles()
  files.segment(0, [1, topic('a')])
  files.progress.save({ standing: { kind: 'new' } })
  t.equal(files.open().progress.current.standing.kind, 'whole')
})

t.test('a segment keeps its batches if other bytes precede them', async (t) => {
  const files = new LogFiles()
  const file = files.segment(0, [1, topic('a')])
  files.disk.tamper(file, Buffer.concat([Buffer.alloc(100, 0xff), files.disk.peek(file)]))
  t.equal([...files.open().batches(0)].length, 2)
})

t.test('a file that the node may not read fails the start, and is not taken for damaged', async (t) => {
  for (const suffix of ['.log', '.checkpoint', 'quorum-progress']) {
    const files = new LogFiles()
    const { disk } = files
    files.segment(0, [1, topic('a'), topic('b')])
    files.snapshot(2, [topic('a')])
    files.progress.save({})
    const before = disk.paths()
    for (const method of ['open', 'readFile'] as const) {
      const original = disk[method].bind(disk)
      t.capture(disk, method, (file: string, options?: object) => {
        if (file.endsWith(suffix)) throw new DiskError('EACCES', file)
        return original(file, options)
      })
    }
    t.throws(() => files.open(), { code: 'EACCES' }, suffix)
    t.strictSame(disk.paths(), before)
  }
})

t.test('a read that fails while a segment is rewritten does not replace its batches by zeros', async (t) => {
  const files = new LogFiles()
  const { disk } = files
  const file = files.segment(0, [1, topic('a')])
  const bytes = Buffer.concat([Buffer.alloc(100, 0xff), disk.peek(file)])
  disk.tamper(file, bytes)
  const open = disk.open.bind(disk)
  let reads = 0
  let readable = Number.POSITIVE_INFINITY
  disk.open = (name, options) => {
    if (name === file && ++reads > readable) throw new DiskError('EIO', 'a bad block')
    return open(name, options)
  }
  t.equal(files.survey.runs.length, 1)
  // The survey of the start succeeds too.
  readable = 2 * reads
  t.throws(() => files.open(), { code: 'EIO', message: /^cannot read/ })
  t.same(disk.peek(file), bytes)
})

t.test('a log whose records a snapshot covers keeps its end, whether its last segment is empty or torn', async (t) => {
  for (const tail of [Buffer.alloc(0), Buffer.alloc(20, 1)]) {
    const files = new LogFiles()
    files.segment(0, [1, ...Array.from({ length: 20 }, () => topic('a'.repeat(30_000)))])
    await files.open().close()
    files.snapshot(21, [topic('a')])
    files.disk.tamper(files.segment(21, []), tail)
    const { verifiedFrom } = examine(
      files.logDir,
      { environment: files.environment, isController: true },
      files.progress,
      { skipsCovered: true },
    ).survey
    t.same([verifiedFrom, files.open().endOffset], [tail.length === 0 ? 21 : 0, 21])
  }
})
