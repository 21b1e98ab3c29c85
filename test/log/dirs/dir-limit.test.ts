import t from 'tap'
import { silentLogger } from '../../../src/base/logger.ts'
import { DirLimit } from '../../../src/log/dirs/dir-limit.ts'
import { batchOf, configWith, failOn, threeSegments } from '../world.ts'

t.test('the limit removes nothing before the topic configs are known', async (t) => {
  const w = await threeSegments()
  const { log } = w
  const other = w.open({ dir: '/data/u-0', topic: 'u', hasTopicConfig: false })
  const limit = new DirLimit(w.environment)
  await limit.apply([log, other], 1200)
  t.equal(log.logStartOffset, 0)
  other.config = w.config
  await limit.apply([log, other], 1200)
  t.equal(log.logStartOffset, 3)
})

t.test('the limit spares a log that changes between two removals', async (t) => {
  const cases: [change: object, logStartOffset: number][] = [
    [{ highWatermark: 6 }, 6],
    [{ highWatermark: 5 }, 3],
    [{ config: configWith({ 'cleanup.policy': ['compact'] }) }, 3],
  ]
  for (const [change, logStartOffset] of cases) {
    const { log, environment } = await threeSegments()
    environment.removals.runNow = () => void Object.assign(log, change)
    await new DirLimit(environment).apply([log], 600)
    t.equal(log.logStartOffset, logStartOffset)
  }
})

t.test('a log that is being truncated neither counts towards the limit nor suspends it', async (t) => {
  const w = await threeSegments()
  const { log } = w
  const other = w.open({ dir: '/data/u-0', topic: 'u' })
  for (let i = 0; i < 3; i++) {
    w.append(batchOf(200))
    other.roll()
  }
  other.highWatermark = 3
  await other.flush()
  const limit = new DirLimit(w.environment)
  const { restore } = t.intercept(log, 'isTruncating', { value: true })
  log.highWatermark = 0
  await limit.apply([log, other], 2000)
  t.equal(other.logStartOffset, 0)
  log.highWatermark = 9
  await limit.apply([log, other], 400)
  t.same([log.logStartOffset, other.logStartOffset], [0, 1])
  restore()
  await limit.apply([log, other], 400)
  t.same([log.logStartOffset, other.logStartOffset], [9, 1])
})

t.test('nothing is removed if a compacted log alone exceeds the limit, also during its truncation', async (t) => {
  const w = await threeSegments()
  const { log } = w
  const compacted = w.open({ dir: '/data/u-0', topic: 'u' })
  w.append(batchOf(1500))
  await compacted.flush()
  compacted.config = configWith({ 'cleanup.policy': ['compact'] })
  t.intercept(compacted, 'isTruncating', { value: true })
  await new DirLimit(w.environment).apply([log, compacted], 1200)
  t.equal(log.logStartOffset, 0)
})

t.test('the limit removes nothing more once a truncation has begun between two removals', async (t) => {
  const { log, environment } = await threeSegments()
  environment.removals.runNow = () => void t.intercept(log, 'isTruncating', { value: true })
  await new DirLimit(environment).apply([log], 600)
  t.equal(log.logStartOffset, 3)
})

t.test('a disk error in one directory is reported, and the limit still holds in the next', async (t) => {
  const w = await threeSegments()
  const { log } = w
  const other = w.open({ dir: '/other/u-0', topic: 'u' })
  w.append(batchOf(1500))
  other.highWatermark = 1
  const logger = { ...silentLogger }
  const warnings = t.capture(logger, 'warn')
  failOn(w.disk, 'rename', /t-0.*log$/, 'EIO')
  await new DirLimit({ ...w.environment, logger }).apply([log, other], 1200)
  t.match(warnings(), [{ args: [/^cannot apply/, { dir: '/data', reason: 'rename: EIO' }] }])
  t.equal(other.logStartOffset, 1)
})
