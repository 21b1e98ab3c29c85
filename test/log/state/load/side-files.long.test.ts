import t from 'tap'
import { ProtocolError } from '../../../../protocol/errors.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { SIDE_FILES, segmentFile } from '../../../../src/log/file-names.ts'
import type { Log } from '../../../../src/log/log.ts'
import { RemoteRangeFile } from '../../../../src/log/state/side-files/remote-range-file.ts'
import type { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { batchOf, DIR, flipBit, LogWorld, NOW_MS } from '../../world.ts'

const END = 21
const CLOSED = { clean: true, lastWriter: 'us', recoveryPoint: END, highWatermark: END } as const

/** Returns a closed log that begins at 4, has an abort at 13, and lacks the offsets 16 to 19 through compaction. */
async function intactLog(): Promise<LogWorld> {
  const w = new LogWorld({ 'internal.segment.bytes': 400 })
  const producer = { producerId: 1, producerEpoch: 0 }
  for (let i = 0; i < 12; i++) w.append(batchOf(100))
  w.append(batchOf(100, { ...producer, baseSequence: 0, isTransactional: true }))
  const abort = buildMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: NOW_MS })
  w.append(abort, { origin: 'coordinator' })
  for (let i = 0; i < 2; i++) w.append(batchOf(100))
  await w.log.truncate({ kind: 'cut', to: 15 })
  w.append(batchOf(100), { leaderEpoch: 1 })
  w.log.appendAsFollower(batchOf(400, { baseOffset: 20, leaderEpoch: 1 }), { leaderEpoch: 1 })
  w.log.highWatermark = END
  w.log.removeOldest(1)
  await w.log.close()
  return w
}

/** Adds damage at offset 9, a lost end, and a part in tiered storage. */
async function troubledLog(): Promise<LogWorld> {
  const w = await intactLog()
  flipBit(w.disk, segmentFile(DIR, 8, '.log'), 190)
  const log = w.open({ ...CLOSED, recoveryPoint: END + 2, highWatermark: END + 2 })
  await log.repair.examineBelow(END)
  log.damage.unchecked.add([{ start: 16, end: 20 }])
  log.damage.noteUnanswered([2, 3])
  log.damage.losses.noteLeading(END)
  await log.close()
  new RemoteRangeFile({ disk: w.disk, dir: DIR, isClosed: false }).write({ start: 0, end: 4 })
  return w
}

/** Starts on the disk, and returns the batches that a reader gets at each offset, with their aborts. */
async function served(disk: MemoryDisk): Promise<Map<number, string>> {
  const { log } = new LogWorld({}, { disk, ...CLOSED })
  // A node does this when no other replica has records in a gap.
  log.repair.acceptCompactedGaps()
  const answers = new Map<number, string>()
  for (let offset = 4; offset < END; offset++) {
    try {
      answers.set(offset, await answerAt(log, offset))
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
    }
  }
  return answers
}

async function answerAt(log: Log, offset: number): Promise<string> {
  const read = await log.read({ offset, maxBytes: 1, upTo: END, minOneBatch: true, isolated: true })
  // The list of leader epochs has no checksum, and may outvote the epoch in the header of a single batch.
  const bytes = Buffer.concat(read.records).fill(0, 12, 16)
  return JSON.stringify([bytes.toString('hex'), read.abortedTransactions])
}

t.test('no flipped bit in a side file costs a record', async (t) => {
  const tried = new Set<string>()
  for (const [create, damaged] of [
    [intactLog, []],
    [troubledLog, [9]],
  ] as const) {
    const { disk: original } = await create()
    const expected = await served(original.copy())
    const unread = Array.from({ length: END - 4 }, (_, at) => 4 + at).filter((offset) => !expected.has(offset))
    t.same(unread, damaged)
    const wrong: string[] = []
    for (const { name } of Object.values(SIDE_FILES).filter(({ name }) => original.exists(`${DIR}/${name}`))) {
      tried.add(name)
      for (let bit = 0; bit < 8 * original.peek(`${DIR}/${name}`).length; bit++) {
        const disk = original.copy()
        flipBit(disk, `${DIR}/${name}`, bit >> 3, bit & 7)
        const answers = await served(disk)
        const differs = answers.size !== expected.size || [...expected].some(([at, one]) => answers.get(at) !== one)
        if (differs) wrong.push(`${name} ${bit}`)
      }
    }
    t.same(wrong, [])
  }
  // A log does not load this one.
  tried.add(SIDE_FILES.accepted.name)
  t.equal(tried.size, Object.keys(SIDE_FILES).length, 'each kind of side file was there')
})
