import t from 'tap'
import { batchOf, DIR, holesOf, LogWorld } from '../../world.ts'

t.test('a log opens after a kill between its rolls and their syncs, whichever file is lost', async (t) => {
  const w = new LogWorld()
  w.log.assignEpoch(0, 0)
  for (let offset = 0; offset < 9; offset++) {
    if (offset === 3 || offset === 6) w.log.roll()
    w.append(batchOf(200))
  }
  w.log.abandon()
  const names = Object.keys(w.files())
  t.ok(names.includes('unsynced-segment-0'))
  for (const name of names) {
    const disk = w.disk.copy()
    disk.lose(`${DIR}/${name}`)
    const { log } = new LogWorld({}, { disk, clean: false })
    if (name === `${'0'.repeat(20)}.log`) t.same([holesOf(log), log.logEndOffset], [[{ from: 0, to: 3 }], 9], name)
    else if (!name.endsWith('.log')) t.same([holesOf(log), log.logEndOffset], [[], 9], name)
  }
})
