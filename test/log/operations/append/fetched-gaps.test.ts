import t from 'tap'
import { decodeGapList } from '../../../../protocol/checkpoint/segment-gaps.ts'
import { SIDE_FILES } from '../../../../src/log/file-names.ts'
import { batchOf, holesOf, LogWorld } from '../../world.ts'

const recordsAt = (offsets: readonly number[]): Buffer =>
  Buffer.concat(offsets.map((baseOffset) => batchOf(100, { baseOffset, leaderEpoch: 0 })))

const storedGaps = (w: LogWorld): string =>
  decodeGapList(w.file(SIDE_FILES.gaps.name).toString())
    .gaps.flatMap(({ start, end }) => (start < end ? `${start}-${end}` : []))
    .join()

/** Returns an empty log that has listed the gap from 3 to 6 for a leader whose records never came. */
async function listedAhead(): Promise<LogWorld> {
  const w = new LogWorld()
  await w.log.fetchedGaps.listAhead(recordsAt([0, 1, 2, 6]), 0)
  return w
}

function follow({ log }: LogWorld, offsets: readonly number[]): void {
  log.appendAsFollower(recordsAt(offsets), { leaderEpoch: 0 })
  log.write()
}

t.test('the loss of records that have filled a gap that was listed ahead is a hole', async (t) => {
  const lead = (w: LogWorld, offsets: readonly number[]) => offsets.map(() => w.append(batchOf(100)))
  for (const fill of [follow, lead]) {
    const w = await listedAhead()
    fill(w, [0, 1, 2, 3, 4, 5])
    w.log.roll()
    fill(w, [6])
    await w.log.flush()
    w.disk.open(w.log.segments[0]!.path).truncate(300)
    t.same(holesOf(w.reopenUnclean()), [{ from: 3, to: 6 }], fill.name)
  }
})

t.test("a new leader's gaps replace the one that was listed ahead, before its records are written", async (t) => {
  for (const [offsets, expected] of [
    [[0, 1, 2, 6], '3-6'],
    [[0, 1], '3-6'],
    [[0, 2], '1-2,3-6'],
    [[0, 1, 2, 3], ''],
    [[0, 1, 2, 3, 6], '4-6'],
    [[0, 1, 2, 3, 4, 5, 6, 9], '7-9'],
  ] as const) {
    const [early, late] = [await listedAhead(), await listedAhead()]
    await early.log.fetchedGaps.listAhead(recordsAt(offsets), 0)
    follow(late, offsets)
    t.same([storedGaps(early), storedGaps(late)], [expected, expected], offsets.join())
    t.equal(early.log.fetchedGaps.listAhead(recordsAt(offsets), 0), undefined)
    t.equal(late.reopenUnclean().logEndOffset, offsets.at(-1)! + 1)
  }
})

t.test('a fetch of which nothing will be appended changes no gap', async (t) => {
  const w = await listedAhead()
  const ofLaterEpoch = batchOf(100, { baseOffset: 4, leaderEpoch: 1 })
  for (const records of [ofLaterEpoch, recordsAt([4]).subarray(0, 80)])
    t.same([w.log.fetchedGaps.listAhead(records, 0), storedGaps(w)], [undefined, '3-6'])
})
