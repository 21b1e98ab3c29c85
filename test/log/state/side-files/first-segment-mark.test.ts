import t from 'tap'
import { FirstSegmentMark } from '../../../../src/log/state/side-files/first-segment-mark.ts'
import { DIR, failOn, threeSegments } from '../../world.ts'

t.test('retention frees a disk that has no room for the mark, and sets the mark afterwards', async (t) => {
  const w = await threeSegments()
  const marks = () => Object.keys(w.files()).filter((name) => name.startsWith('first-segment'))
  w.log.removeOldest(1)
  failOn(w.disk, 'create', /first-segment/, 'ENOSPC')
  t.same([w.log.removeOldest(1), marks()], [600, ['first-segment-3']])
  w.disk.hook = undefined
  await w.time.run(60_000)
  t.same(marks(), ['first-segment-6'])
})

t.test('no segment is removed if the mark fails for another reason', async (t) => {
  const w = await threeSegments()
  failOn(w.disk, 'create', /first-segment/, 'EIO')
  t.throws(() => w.log.removeOldest(1), { code: 'EIO' })
  t.equal(w.reopenUnclean().logStartOffset, 0)
})

t.test('a mark that a running node has moved since the directory was listed has no time', async (t) => {
  const { disk } = await threeSegments()
  t.match(new FirstSegmentMark({ disk, dir: DIR, isClosed: false }, ['first-segment-3']), { offset: 3, modifiedMs: 0 })
})
