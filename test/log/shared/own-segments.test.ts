import t from 'tap'
import { runAtOnce } from '../../../src/log/files/disk-work.ts'
import { OwnSegments, readSegmentEnds } from '../../../src/log/shared/own-segments.ts'
import { LogWorld, threeSegments } from '../world.ts'

t.test('a list precedes a registration only if it names an earlier one', async (t) => {
  const verdicts = [undefined, 4, 5].map((brokerEpoch) => {
    const { disk, log } = new LogWorld()
    Object.assign(new OwnSegments(disk), { brokerEpoch }).list('/data', [log])
    return new OwnSegments(disk).precedes('/data', 5)
  })
  t.same(verdicts, [false, true, false])
  t.notOk(new LogWorld().environment.ownSegments.precedes('/data', 5), 'no list')
})

t.test('reading the ends of segments skips those that are removed or closed meanwhile', async (t) => {
  for (const [change, bases] of [
    ['removed', [0, 6]],
    ['closed', [0]],
  ] as const) {
    const { log } = await threeSegments()
    const reading = readSegmentEnds([log])
    reading.next()
    if (change === 'removed') log.removeOldest(2)
    else log.abandon()
    t.same(
      [...runAtOnce(reading).keys()].map(({ baseOffset }) => baseOffset),
      bases,
    )
  }
})
