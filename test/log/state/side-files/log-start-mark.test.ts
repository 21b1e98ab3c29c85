import t from 'tap'
import { batch, cutAtOnce, failOn, offsetsIn, threeSegments } from '../../world.ts'

t.test('a mark that a full disk cannot lower is removed, so that it hides no new records', async (t) => {
  const w = await threeSegments()
  w.log.advanceLogStart(5)
  failOn(w.disk, 'create', /log-start-\d/, 'ENOSPC')
  cutAtOnce(w.log, 4)
  for (let i = 0; i < 2; i++) w.append(batch())
  t.same(offsetsIn(w.reopenUnclean({ lastWriter: 'us', logStartOffset: 4 })), [4, 5])
})
