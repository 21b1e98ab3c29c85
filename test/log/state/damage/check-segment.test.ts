import t from 'tap'
import { BatchField } from '../../../../protocol/records/batch.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { batch, batchOf, cutAtOnce, flipBit, holesOf, LogWorld, offsetsIn, threeSegments } from '../../world.ts'

t.test('a scan does without the first batch of the next segment only if that file is damaged or gone', async (t) => {
  for (const code of ['EIO', 'ENOENT', 'EMFILE']) {
    const w = new LogWorld()
    w.append(batch())
    w.log.roll()
    w.append(batch())
    await w.log.flush()
    const [first, next] = w.log.segments
    next!.closeFile()
    const open = w.disk.open.bind(w.disk)
    w.disk.open = (path, options) => {
      if (path === next!.path) throw new DiskError(code, `cannot open ${path}`)
      return open(path, options)
    }
    const scan = w.log.repair.examine(first!)
    await (code === 'EMFILE' ? t.rejects(scan, { code }) : t.resolves(scan, code))
  }
})

t.test('a scan corrects a leader epoch to the neighbour that a flipped bit explains', async (t) => {
  for (const [epochs, offset, stored, hasList, expected] of [
    [[0, 0, 4], 1, 1, true, 0],
    [[0, 0, 4], 1, 3, true, 3],
    [[1, 6, 6], 1, 22, false, 6],
    [[1, 1, 6], 1, 17, false, 1],
    [[1, 1, 6], 1, 3, false, 3],
    [[6, 6, 6], 0, 8, false, 6],
  ] as const) {
    const w = new LogWorld()
    for (const leaderEpoch of epochs) w.append(batchOf(100), { leaderEpoch })
    const segment = w.log.segments[0]!
    const at = 100 * offset + BatchField.PARTITION_LEADER_EPOCH + 3
    w.disk.open(segment.path).write(at, [Buffer.of(stored)])
    if (!hasList) w.log.epochs.clear()
    await w.log.repair.examine(segment)
    t.same([w.disk.peek(segment.path)[at], offsetsIn(w.log)], [expected, [0, 1, 2]], `${stored} in ${epochs}`)
  }
})

t.test('the first batch of a segment keeps the epoch of the batch before it, whatever the list says', async (t) => {
  for (const [stored, listed, expected] of [
    [0, 1, 0],
    [1, 0, 0],
    [2, 0, 0],
  ] as const) {
    const w = new LogWorld()
    w.append(batchOf(100))
    w.log.roll()
    for (const leaderEpoch of [0, 3]) w.append(batchOf(100), { leaderEpoch })
    const segment = w.log.segments[1]!
    const at = BatchField.PARTITION_LEADER_EPOCH + 3
    w.disk.open(segment.path).write(at, [Buffer.of(stored)])
    w.log.epochs.clear()
    w.log.epochs.assign(listed, 0)
    w.log.epochs.assign(3, 2)
    await w.log.repair.examine(segment)
    t.same(
      [w.disk.peek(segment.path)[at], w.log.epochs.epochAt(1)],
      [expected, expected],
      `${stored}, listed ${listed}`,
    )
  }
})

t.test('a scan that a truncation overtakes lists no damage in the new records', async (t) => {
  const w = await threeSegments()
  const segment = w.log.segments[2]!
  flipBit(w.disk, segment.path, 500)
  const scan = w.log.repair.examine(segment)
  cutAtOnce(w.log, 7)
  for (let i = 0; i < 2; i++) w.append(batchOf(200))
  await scan
  t.same([holesOf(w.log), offsetsIn(w.log, 6)], [[], [6, 7, 8]])
})
