import t from 'tap'
import { BatchView } from '../../../../protocol/records/batch.ts'
import { batch, cutAtOnce, LogWorld, NOW_MS } from '../../world.ts'

const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000]
const sent = (timestamp: number, producerId = 7) => batch({ producerId, producerEpoch: 0, baseSequence: 0, timestamp })

/** Each way in which a log keeps or rebuilds the state of its producers. */
const EVENTS: Record<string, (w: LogWorld) => unknown> = {
  nothing: () => {},
  'a clean restart': (w) => w.reopenClean(),
  'a roll and a kill': async (w) => {
    w.log.roll()
    await w.log.flush()
    w.reopenUnclean({ recoveryPoint: 1 })
  },
  'a restart and a truncation': async (w) => {
    w.log.roll()
    w.append(sent(w.time.wallMs(), 8))
    await w.reopenClean()
    cutAtOnce(w.log, 1)
  },
  'the deletion of its segment and a restart': async (w) => {
    w.log.roll()
    w.log.highWatermark = 1
    w.log.advanceLogStart(1)
    w.log.applyRetention()
    await w.reopenClean()
  },
}

function knowsAfter(w: LogWorld, ms: number): boolean {
  w.time.advance(ms)
  w.log.producers.removeExpired()
  return w.log.producers.knows(7)
}

for (const [age, timestamp] of Object.entries({ fresh: NOW_MS, old: NOW_MS - 2 * DAY_MS, undated: -1 })) {
  t.test(`a producer of ${age} records expires a day after its last write`, async (t) => {
    for (const [event, cause] of Object.entries(EVENTS)) {
      const w = new LogWorld()
      w.append(sent(timestamp))
      await cause(w)
      t.ok(knowsAfter(w, DAY_MS - 1), event)
      t.match(w.log.producers.findDuplicate(BatchView.at(sent(timestamp))), { lastOffset: 0, timestamp }, event)
      t.notOk(knowsAfter(w, 1), event)
    }
  })
}

t.test('restarts do not keep an idle producer of old records, while others write', async (t) => {
  const w = new LogWorld()
  w.append(sent(NOW_MS - 2 * DAY_MS))
  w.log.roll()
  const known: boolean[] = []
  for (let other = 10; other < 14; other++) {
    w.time.advance(7 * HOUR_MS)
    w.append(sent(w.time.wallMs(), other))
    known.push((await w.reopenClean()).producers.knows(7))
  }
  t.same(known, [true, true, true, false])
})

t.test('a follower keeps the producer of old records that it has fetched', async (t) => {
  const w = new LogWorld()
  w.log.appendAsFollower(sent(NOW_MS - 2 * DAY_MS), { leaderEpoch: 0 })
  t.same([knowsAfter(w, DAY_MS - 1), knowsAfter(w, 1)], [true, false])
})

t.test('a step of the wall clock expires no producer, and a record of the future delays the expiry', async (t) => {
  const [stepped, early] = [new LogWorld(), new LogWorld()]
  stepped.append(sent(NOW_MS))
  stepped.time.setWallMs(NOW_MS + 2 * DAY_MS)
  t.ok(knowsAfter(stepped, 0))
  early.append(sent(NOW_MS + 1000))
  t.same([knowsAfter(early, DAY_MS), knowsAfter(early, 1000)], [true, false])
})
