import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { pieceOf } from '../../../src/log/damage/copies.ts'
import { LEADER_EPOCH_FILE, segmentFile, TRUNCATION_FILE } from '../../../src/log/file-names.ts'
import { batchOf, DIR, holesOf, LogWorld } from '../world.ts'

const BATCH_BYTES = 128
const FILE = segmentFile(DIR, 4, '.log')
const STARTS = {
  running: (w: LogWorld) => w.forgetTail(),
  clean: (w: LogWorld) => w.reopenClean(),
  unclean: (w: LogWorld) => w.reopenUnclean(),
  flushed: (w: LogWorld) => w.reopenUnclean({ recoveryPoint: 11 }),
}

/** The offsets from `cut` to 7 are first written in `oldEpoch`, and then in `newEpoch`. A segment has four. */
async function rewritten(cut: number, oldEpoch: number, newEpoch: number) {
  const w = new LogWorld({ 'internal.segment.bytes': 4 * BATCH_BYTES })
  const fill = (end: number, leaderEpoch: number) => {
    while (w.log.logEndOffset < end) w.append(batchOf(BATCH_BYTES, { key: String(leaderEpoch) }), { leaderEpoch })
  }
  fill(cut, 2)
  fill(8, oldEpoch)
  await w.log.flush()
  const before = w.disk.peek(FILE)
  w.log.truncateTo(cut)
  w.reopenUnclean()
  fill(9, newEpoch)
  fill(12, 9)
  await w.log.flush()
  return { w, before }
}

const read = async ({ log }: LogWorld, offset: number) =>
  Buffer.concat((await log.read({ offset, maxBytes: 1000, upTo: 12, minOneBatch: true })).records)

for (const [name, start] of Object.entries(STARTS)) {
  t.test(`batches that are back from before a truncation are refused and repaired: ${name}`, async (t) => {
    for (const cut of [4, 5, 7]) {
      for (const oldEpoch of [2, 3, 5]) {
        const { w, before } = await rewritten(cut, oldEpoch, 4)
        const committed = w.disk.peek(FILE)
        const copy = [...w.log.batches(cut)].map((bytes) => BatchView.at(Buffer.from(bytes)))
        w.disk.tamper(FILE, before)
        await start(w)
        if (cut > 4) t.equal((await read(w, 4)).length, (cut - 4) * BATCH_BYTES)
        await t.rejects(read(w, 7), { code: ErrorCode.CORRUPT_MESSAGE })
        t.same(holesOf(w.log), [{ from: cut, to: 8 }])
        await w.log.repair.run({ read: async (offset, end) => pieceOf(w.log, copy, offset, end)! }, w.log.damage.ranges)
        t.same(await read(w, 4), committed)
      }
    }
  })
}

t.test('one wrong list makes no intact batch unreadable', async (t) => {
  for (const newEpoch of [2, 4]) {
    for (const [name, text] of [
      [LEADER_EPOCH_FILE, '0\n2\n2 0\n9 1\n'],
      [TRUNCATION_FILE, '0\n2\n2 0 8\n4 0 8\n'],
      [TRUNCATION_FILE, '\0'],
    ] as const) {
      const { w } = await rewritten(5, 2, newEpoch)
      await w.log.close()
      w.disk.replaceFile(`${DIR}/${name}`, text)
      w.open({ clean: true })
      t.same(await read(w, 4), w.disk.peek(FILE))
    }
  }
})

t.test('the file goes when the same batches are fetched again, or the log begins behind them', async (t) => {
  t.notOk(TRUNCATION_FILE in (await rewritten(5, 2, 2)).w.files())
  const { w } = await rewritten(5, 2, 4)
  t.equal(w.file(TRUNCATION_FILE).toString(), '0\n1\n2 5 8\n')
  w.log.highWatermark = 12
  w.log.removeOldest(2)
  await w.log.close()
  t.notOk(TRUNCATION_FILE in w.files())
})
