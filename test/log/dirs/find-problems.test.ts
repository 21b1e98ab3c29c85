import t from 'tap'
import { buildMarker } from '../../../protocol/records/control.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { findProblems, findSharedProblems } from '../../../src/log/dirs/find-problems.ts'
import { batch, DIR, LogWorld, NOW_MS, threeSegments } from '../world.ts'

/** Returns a closed log with several segments, indexes, an aborted transaction and a producer snapshot. */
async function closedLog(): Promise<LogWorld> {
  const w = new LogWorld({ 'internal.segment.bytes': 1500, 'index.interval.bytes': 200 })
  w.log.assignEpoch(0, 0)
  w.log.assignTopicId('topic0000000000000001A')
  for (let i = 0; i < 20; i++) w.append(batch({ timestamp: NOW_MS + i, valueBytes: 200 }))
  const producer = { producerId: 1, producerEpoch: 0 }
  w.append(batch({ ...producer, baseSequence: 0, isTransactional: true }))
  const marker = buildMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: NOW_MS })
  w.append(marker, { origin: 'coordinator' })
  await w.log.close()
  return w
}

t.test(
  'no problems are reported for an undamaged log, whether it was closed cleanly or the broker was killed',
  async (t) => {
    const w = await closedLog()
    t.same([...findProblems(w.environment, DIR)], [])
    w.open({ clean: true })
    w.append(batch())
    w.log.highWatermark = 5
    w.log.removeOldest(1)
    w.log.abandon()
    t.same([...findProblems(w.environment, DIR)], [])
  },
)

t.test('each kind of damage is reported with the name of the damaged file', async (t) => {
  const edit = (w: LogWorld, name: string, change: (bytes: Buffer) => Buffer) =>
    w.disk.replaceFile(`${DIR}/${name}`, change(w.file(name)))
  const flip = (at: number) => (bytes: Buffer) => {
    bytes[at]! ^= 1
    return bytes
  }
  const [first, second] = ['00000000000000000000', '00000000000000000005']
  const aborts = Object.keys((await closedLog()).files()).find((name) => name.endsWith('.txnindex'))!
  const cases: [string, (w: LogWorld) => void, string, RegExp][] = [
    [
      'a flipped bit',
      (w) => edit(w, `${first}.log`, flip(100)),
      `${first}.log`,
      /^the offsets 0 to 0 are damaged: no valid batch in the bytes 0 to/,
    ],
    ['an offset', (w) => edit(w, `${second}.log`, flip(7)), `${second}.log`, /^the offsets 5 to 5 are damaged/],
    [
      'half a batch',
      (w) => edit(w, `${first}.log`, (b) => b.subarray(0, -3)),
      `${first}.log`,
      /^the offsets 4 to 4 are damaged/,
    ],
    ['an index entry', (w) => edit(w, `${first}.index`, flip(3)), `${first}.index`, /^an entry has \d+ at position/],
    ['a time', (w) => edit(w, `${first}.timeindex`, flip(7)), `${first}.timeindex`, /^an entry has \d+ for offset/],
    [
      'a cut time index',
      (w) => edit(w, `${first}.timeindex`, (b) => b.subarray(0, 12)),
      `${first}.timeindex`,
      /^it lacks the largest/,
    ],
    ['a cut transaction index', (w) => edit(w, aborts, () => Buffer.alloc(0)), aborts, /^it lacks .* at offset 21$/],
    ['the start of a transaction', (w) => edit(w, aborts, flip(17)), aborts, /^an entry does not fit/],
    ['no index', (w) => w.disk.remove(`${DIR}/${second}.index`), `${second}.index`, /^it is missing/],
    ['a snapshot', (w) => edit(w, `${second}.snapshot`, flip(3)), `${second}.snapshot`, /^it is damaged/],
    [
      'epochs',
      (w) => edit(w, 'leader-epoch-checkpoint', () => Buffer.from('x')),
      'leader-epoch-checkpoint',
      /^it is damaged/,
    ],
    [
      'earlier batches',
      (w) => w.disk.replaceFile(`${DIR}/${second}.batches`, 'x'),
      `${second}.batches`,
      /^it is damaged/,
    ],
    [
      'a bad block',
      (w) => w.disk.failReads(`${DIR}/${second}.snapshot`, { start: 0, end: 1 }),
      `${second}.snapshot`,
      /^it cannot be read: .*EIO/,
    ],
    [
      'a segment that cannot be opened',
      (w) =>
        t.capture(w.disk, 'open', () => {
          throw new DiskError('EACCES', 'denied')
        }),
      '.',
      /^it cannot be read: denied/,
    ],
    [
      'a loss',
      (w) => {
        w.log.damage.losses.expect({ start: 0, end: 25 })
        w.log.damage.losses.noteLeading(22)
      },
      'loss-checkpoint',
      /^the offsets 22 to 24 were lost, and are used again/,
    ],
    ['a foreign file', (w) => w.disk.replaceFile(`${DIR}/notes.txt`, 'x'), 'notes.txt', /^it does not belong to a log/],
    [
      'a compaction',
      (w) => w.disk.replaceFile(`${DIR}/${first}.log.swap`, 'x'),
      `${first}.log.swap`,
      /^an interrupted compaction/,
    ],
  ]
  for (const [name, damage, file, problem] of cases) {
    const w = await closedLog()
    damage(w)
    const [found] = findProblems(w.environment, DIR)
    t.match(found, { file, problem }, name)
  }
})

t.test('a segment that is gone with all its files is reported, unless the log is compacted', async (t) => {
  const w = await closedLog()
  for (const name of Object.keys(w.files())) if (name.includes('05.')) w.disk.remove(`${DIR}/${name}`)
  t.match([...findProblems(w.environment, DIR)], [{ problem: /^the offsets 5 to 9 are damaged: a segment is missing/ }])
  w.disk.replaceFile('/data/cleaner-offset-checkpoint', '0\n1\nt 0 10\n')
  t.same([...findProblems(w.environment, DIR)], [])
})

t.test('an interrupted compaction is checked as the next start will complete it, and stays untouched', async (t) => {
  const w = await closedLog()
  const { path } = w.log.segments[1]!
  w.disk.rename(path, `${path}.swap`)
  const before = w.files()
  t.same(
    [...findProblems(w.environment, DIR)].map(({ file }) => file),
    ['00000000000000000005.log.swap'],
  )
  t.same(w.files(), before)
})

t.test('a metadata snapshot is reported if it is empty, cut or damaged', async (t) => {
  const w = await closedLog()
  const counts = [batch(), Buffer.alloc(0), batch().subarray(0, -1), batch().fill(1, 70)].map((bytes) => {
    w.disk.replaceFile('/data/bootstrap.checkpoint', bytes)
    return [...findSharedProblems(w.disk, '/data')].length
  })
  t.same(counts, [0, 1, 1, 1])
})

t.test('a missing log that had records is reported after a clean shutdown', async (t) => {
  const { disk } = await closedLog()
  const files = () => [...findSharedProblems(disk, '/data')].map(({ file }) => file)
  disk.replaceFile('/data/recovery-point-offset-checkpoint', '0\n3\nt 0 22\nt 1 1\nt 2 0\n')
  t.same(files(), [])
  disk.replaceFile('/data/.kafka_cleanshutdown', '')
  t.same(files(), ['t-1'])
})

t.test('a transaction index with a bad block is reported, and the next start builds it again', async (t) => {
  const w = await closedLog()
  w.disk.failReads(w.log.segments.at(-1)!.txnIndex.path, { start: 0, end: 1 })
  t.match([...findProblems(w.environment, DIR)], [{ file: /txnindex$/, problem: /the next start builds it again/ }])
  t.match(w.open({ clean: true }).segments.at(-1)!.txnIndex.entries(), [{ firstOffset: 20, lastOffset: 21 }])
})

t.test('a segment that a crash has left of a deletion is reported', async (t) => {
  const w = await threeSegments()
  const { path } = w.log.segments[0]!
  w.log.removeOldest(1)
  await w.log.close()
  w.disk.rename(`${path}.deleted`, path)
  t.match([...findProblems(w.environment, DIR)], [{ file: /^0+\.log$/, problem: /^the log begins after it/ }])
})

t.test('a missing first segment may have expired under another program', async (t) => {
  const w = await closedLog()
  w.disk.remove(w.log.segments[0]!.path)
  t.match([...findProblems(w.environment, DIR)].at(-1), {
    problem: /^the offsets 0 to 4 are damaged: .*, unless the retention of another program has removed it$/,
  })
})

t.test('the checkpoints of a partition do not apply to its stray log', async (t) => {
  const w = await closedLog()
  for (const name of ['recovery-point', 'replication'])
    w.disk.replaceFile(`/data/${name}-offset-checkpoint`, '0\n1\nt 0 30\n')
  w.disk.replaceFile('/data/.kafka_cleanshutdown', '')
  t.match([...findProblems(w.environment, DIR)], [{ problem: /^the offsets 22 to 29 are missing/ }])
  const stray = `${DIR}.${'0'.repeat(32)}-stray`
  w.disk.rename(DIR, stray)
  t.same([...findProblems(w.environment, stray)], [])
})
