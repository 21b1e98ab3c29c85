import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batch, batchOf, failOn, LogWorld, threeSegments } from '../world.ts'

t.test('a flush in the background takes the log offline after any error', async (t) => {
  const world = new LogWorld()
  world.append(batchOf(100))
  t.capture(world.disk, 'syncDirAsync', () => Promise.reject(new TypeError('unexpected')))
  world.log.roll()
  await world.time.run(1000)
  t.match(world.log.failure?.message, /cannot flush .*TypeError: unexpected/)
})

t.test('after a failed sync, no later write or flush reports success', async (t) => {
  const w = await threeSegments()
  w.append(batch())
  failOn(w.disk, 'sync', /log$/, 'EIO')
  await t.rejects(w.log.flush(), { code: 'EIO' })
  w.disk.hook = undefined
  await t.rejects(w.log.flush(), { code: 'EIO' })
  t.throws(() => w.log.write(), { code: 'EIO' })
  t.throws(() => w.log.relocate('/data/t-1'), { code: ErrorCode.KAFKA_STORAGE_ERROR })
  t.equal(w.log.recoveryPoint, 9)
})

t.test('a flush ignores only that the file of a removed segment is missing', async (t) => {
  for (const [isRemoved, code, failure] of [
    [true, 'ENOENT', undefined],
    [true, 'EIO', 'EIO'],
    [false, 'ENOENT', 'ENOENT'],
  ] as const) {
    const w = await threeSegments()
    w.append(batch())
    failOn(w.disk, 'sync', /6\.log$/, code)
    w.log.roll()
    if (isRemoved) w.log.removeOldest(3)
    await w.time.settle()
    t.equal(w.log.failure?.code, failure)
  }
})
