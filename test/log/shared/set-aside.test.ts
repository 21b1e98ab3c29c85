import t from 'tap'
import { batches } from '../../../protocol/records/batch.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { parseDirName } from '../../../src/log/file-names.ts'
import { runAtOnce } from '../../../src/log/files/disk-work.ts'
import { SET_ASIDE_DIR, SetAside } from '../../../src/log/shared/set-aside.ts'
import { batchOf, DIR, failOn, LogWorld } from '../world.ts'

/** Returns a flushed log with the offsets 0 to 8, in three segments of 300 bytes. */
async function filled(): Promise<LogWorld> {
  const world = new LogWorld()
  for (let offset = 0; offset < 9; offset++) {
    if (offset === 3 || offset === 6) world.log.roll()
    world.append(batchOf(100))
  }
  await world.log.flush()
  return world
}

/** Returns the offsets of each entry, as a restarted node finds them. */
function stored({ disk, time }: LogWorld): number[][] {
  return [...new SetAside(disk, time, silentLogger).load('/data')].map(({ dir }) =>
    disk
      .list(dir)
      .flatMap(({ name }) => [...batches(disk.readFile(`${dir}/${name}`))])
      .flatMap((batch) => (batch.verifyCrc() ? batch.baseOffset : []))
      .sort(),
  )
}

t.test('a truncation sets aside exactly what it cuts, and that survives a power failure', async (t) => {
  for (let offset = 0; offset < 9; offset++) {
    const world = await filled()
    await world.log.truncate({ kind: 'cut', to: offset }, { keepAs: 'diverged' })
    t.match(world.environment.setAside.list(), [{ topic: 't', partition: 0, start: offset, end: 9, isLoss: true }])
    world.log.abandon()
    world.disk.crash('synced')
    t.strictSame(stored(world), [[0, 1, 2, 3, 4, 5, 6, 7, 8].slice(offset)])
    t.equal(world.open().logEndOffset, offset)
  }
})

t.test('a log that starts anew sets aside all its records, and an empty log sets aside nothing', async (t) => {
  const world = await filled()
  world.log.truncateFullyAndStartAt(20, 'outdated')
  world.log.truncateFullyAndStartAt(30, 'outdated')
  t.strictSame(stored(world), [[0, 1, 2, 3, 4, 5, 6, 7, 8]])
  t.equal(parseDirName(SET_ASIDE_DIR)?.kind, 'stray')
})

t.test('precautions give way to losses, and a loss is listed until its time is over', async (t) => {
  const world = await filled()
  const { setAside } = world.environment
  const limitTo = (bytes: number, ms = 1000) => {
    setAside.limits = { 'odradek.set.aside.retention.bytes': bytes, 'odradek.set.aside.retention.ms': ms }
    runAtOnce(setAside.expire())
    return stored(world)
  }
  await world.log.truncate({ kind: 'cut', to: 3 }, { keepAs: 'diverged' })
  await world.log.truncate({ kind: 'cut', to: 1 }, { keepAs: 'unconfirmed' })
  t.equal(limitTo(800).length, 2)
  t.strictSame(limitTo(799), [[3, 4, 5, 6, 7, 8]])
  t.strictSame(limitTo(300), [[6, 7, 8]])
  t.strictSame(limitTo(0), [[]])
  t.match(setAside.list(), [{ start: 3, end: 9, bytes: 0 }])
  t.strictSame(limitTo(0, 0), [])
})

t.test('an entry that the operator has removed is no longer listed', async (t) => {
  const { log, disk, environment } = await filled()
  await log.truncate({ kind: 'cut', to: 3 }, { keepAs: 'diverged' })
  disk.removeTree(`/data/${SET_ASIDE_DIR}`)
  runAtOnce(environment.setAside.expire())
  t.strictSame(environment.setAside.list(), [])
})

t.test('moved replicas are removed first, and metadata last and with a warning', async (t) => {
  const { disk, time } = new LogWorld()
  const warnings: string[] = []
  const setAside = new SetAside(disk, time, { ...silentLogger, warn: (line) => warnings.push(line) })
  for (const reason of ['refetched', 'diverged', 'outdated', 'reassigned'] as const) {
    const dir = reason === 'refetched' ? '/data/__cluster_metadata-0' : '/data/t-0'
    disk.replaceFile('/data/cut', Buffer.alloc(1), { sync: false })
    setAside.keep(dir, { start: 0, end: 1, reason }, [{ file: '/data/cut', baseOffset: 0 }])
  }
  const left = [3, 2, 1, 0].map((limit) => {
    setAside.limits = { ...setAside.limits, 'odradek.set.aside.retention.bytes': limit }
    runAtOnce(setAside.expire())
    return setAside.list().flatMap(({ reason, bytes }) => (bytes > 0 ? reason : []))
  })
  t.strictSame(left, [['refetched', 'diverged', 'outdated'], ['refetched', 'diverged'], ['refetched'], []])
  t.equal(warnings.length, 2)
})

t.test('the directories of an entry are synced before a file moves into them', async (t) => {
  const { log, disk } = await filled()
  const operations: string[] = []
  disk.observer = ({ kind, path }) => void operations.push(`${kind} ${path}`)
  await log.truncate({ kind: 'cut', to: 3 }, { keepAs: 'diverged' })
  const before = operations.slice(
    0,
    operations.findIndex((one) => /^rename .*\.log$/.test(one)),
  )
  for (const dir of ['/data', `/data/${SET_ASIDE_DIR}`]) t.ok(before.includes(`syncDir ${dir}`), dir)
})

t.test('two entries of the same offsets and time do not overwrite each other', async (t) => {
  const world = await filled()
  for (let i = 0; i < 2; i++) {
    await world.log.truncate({ kind: 'cut', to: 8 }, { keepAs: 'diverged' })
    world.append(batchOf(100))
  }
  for (const name of ['notes', 't-0.0-1.mine.0']) world.disk.makeDir(`/data/${SET_ASIDE_DIR}/${name}`)
  t.strictSame(stored(world), [[8], [8]], 'other directories are no entries')
})

t.test('an entry whose topic is deleted while it is written stays only if it is a loss', async (t) => {
  for (const [reason, deleted, count] of [
    ['refetched', 't', 0],
    ['refetched', 'u', 1],
    ['diverged', 't', 1],
  ] as const) {
    const world = await filled()
    const { setAside } = world.environment
    const writer = setAside.open(DIR, { start: 0, end: 3, reason })
    runAtOnce(writer.add([{ file: world.log.segments[0]!.path, baseOffset: 0 }]))
    runAtOnce(setAside.removePrecautions((topic) => topic === deleted))
    writer.close()
    runAtOnce(setAside.expire())
    t.equal(stored(world).length, count)
  }
})

t.test('a file that is gone does not keep the others from being set aside', async (t) => {
  const world = await filled()
  const files = world.log.segments.map(({ path, baseOffset }) => ({ file: path, baseOffset }))
  world.disk.remove(files[1]!.file)
  world.environment.setAside.keep(DIR, { start: 0, end: 9, reason: 'diverged' }, files)
  t.strictSame(stored(world), [[0, 1, 2, 6, 7, 8]])
})

t.test('a discarded copy that cannot be removed is listed, so that it expires', async (t) => {
  const { log, disk, environment } = await filled()
  const writer = environment.setAside.open(DIR, { start: 0, end: 3, reason: 'refetched' })
  runAtOnce(writer.add([{ file: log.segments[0]!.path, baseOffset: 0, copy: { from: 0, to: 300 } }]))
  failOn(disk, 'remove', /./, 'EBUSY')
  writer.discard()
  t.match(environment.setAside.list(), [{ start: 0, end: 3, bytes: 300 }])
})

t.test('a file that goes while its entry is measured counts as empty', async (t) => {
  const { log, disk, time } = await filled()
  await log.truncate({ kind: 'cut', to: 3 }, { keepAs: 'diverged' })
  const { stat } = disk
  disk.stat = (path) => (path.endsWith('3.log') ? undefined : stat.call(disk, path))
  t.match([...new SetAside(disk, time, silentLogger).load('/data')], [{ bytes: 300 }])
})
