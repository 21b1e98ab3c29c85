import t from 'tap'
import { BatchField } from '../../../../protocol/records/batch.ts'
import { batch, batchOf, DIR, LogWorld, NOW_MS } from '../../world.ts'

const SMALL = { 'internal.segment.bytes': 1500 }
const FILE = `${DIR}/leader-epoch-checkpoint`

/**
 * Creates a log with several segments of records from the leader epochs 0, 2, 4 and 6. Further records from epoch 10
 * lie above the recovery point.
 */
async function written(): Promise<{ world: LogWorld; recoveryPoint: number; epochs: unknown }> {
  const world = new LogWorld(SMALL)
  const append = (leaderEpoch: number, count: number) => {
    world.log.assignEpoch(leaderEpoch, world.log.logEndOffset)
    for (let i = 0; i < count; i++) {
      world.log.appendAsLeader(batch({ count: 4 }), { leaderEpoch, origin: 'client', nowMs: NOW_MS })
      world.log.write()
    }
  }
  append(0, 20)
  append(2, 8)
  append(4, 8)
  append(6, 6)
  await world.log.flush()
  const { recoveryPoint } = world.log
  append(10, 3)
  t.ok(world.log.segments.length > 3, 'several segments')
  return { world, recoveryPoint, epochs: [...world.log.epochs.entries] }
}

for (const [what, text] of [
  ['empty', ''],
  ['full of zeros', '\0\0\0\0'],
  ['left by an earlier recovery that found only the last epoch', '0\n1\n10 168\n'],
] as const) {
  t.test(`a leader-epoch-checkpoint that is ${what} is restored from the whole log`, async (t) => {
    for (const clean of [false, true]) {
      const { world, recoveryPoint, epochs } = await written()
      t.same(epochs, [
        { epoch: 0, startOffset: 0 },
        { epoch: 2, startOffset: 80 },
        { epoch: 4, startOffset: 112 },
        { epoch: 6, startOffset: 144 },
        { epoch: 10, startOffset: 168 },
      ])
      if (clean) await world.log.close()
      else world.log.abandon()
      world.disk.replaceFile(FILE, text)
      const log = world.open({ clean, recoveryPoint })
      t.same(log.epochs.entries, epochs)
      t.same(
        [0, 2, 4, 6].map((epoch) => log.endOffsetForEpoch(epoch).endOffset),
        [80, 112, 144, 168],
        'end offsets',
      )
      await log.close()
      t.same(world.open({ clean: true }).epochs.entries, epochs, 'after another restart')
    }
  })
}

t.test(
  'moving the log start offset past the first leader epoch does not cause a rebuild of leader-epoch-checkpoint when the log is next opened',
  async (t) => {
    const { world } = await written()
    world.log.advanceLogStart(100)
    await world.log.close()
    const before = world.disk.readFile(FILE).toString()
    const log = world.open({ clean: true, logStartOffset: 100 })
    t.same(log.epochs.entries[0], { epoch: 2, startOffset: 100 })
    t.equal(world.disk.readFile(FILE).toString(), before)
  },
)

t.test(
  'leader epochs that a log truncation has removed do not reappear in the leader epoch cache after a crash',
  async (t) => {
    for (const kind of ['written', 'synced'] as const) {
      const { world } = await written()
      await world.log.truncate({ kind: 'cut', to: 120 })
      const append = (leaderEpoch: number) => {
        world.log.appendAsFollower(follower(world.log.logEndOffset, leaderEpoch), { leaderEpoch })
        world.log.write()
      }
      for (const epoch of [4, 4, 5, 5, 5]) append(epoch)
      const epochs = [...world.log.epochs.entries]
      t.same(epochs.at(-1), { epoch: 5, startOffset: 128 })
      const { recoveryPoint } = world.log
      t.equal(recoveryPoint, 120)
      if (kind === 'synced') await world.log.flush()
      world.log.abandon()
      world.disk.crash(kind)
      t.same(world.open({ recoveryPoint }).epochs.entries, epochs, kind)
    }
  },
)

function follower(baseOffset: number, leaderEpoch: number): Buffer {
  return batch({ count: 4, baseOffset, leaderEpoch })
}

t.test('a log whose records were all deleted lacks no leader epoch at its next starts', async (t) => {
  const { world } = await written()
  const end = world.log.logEndOffset
  world.log.highWatermark = end
  world.log.advanceLogStart(end)
  const warnings = t.capture(world.environment.logger, 'warn')
  for (let start = 0; start < 3; start++) {
    await world.log.close()
    world.open({ clean: true, logStartOffset: end, recoveryPoint: end })
  }
  t.strictSame(warnings(), [])
})

t.test('an epoch that begins behind a damaged header is restored at its place', async (t) => {
  for (const damaged of [0, 2]) {
    const w = new LogWorld({ 'internal.segment.bytes': 5 * 200 })
    for (const leaderEpoch of [0, 0, 0, 0, 1, 1, 1])
      w.log.appendAsLeader(batchOf(200), { leaderEpoch, origin: 'client', nowMs: NOW_MS })
    await w.log.close()
    w.disk.open(`${DIR}/${'0'.repeat(20)}.log`).write(damaged * 200, [Buffer.alloc(200)])
    w.disk.open(`${DIR}/${'0'.repeat(20)}.log`).write(3 * 200 + BatchField.PARTITION_LEADER_EPOCH + 2, [Buffer.of(1)])
    w.disk.lose(FILE)
    const log = w.open({ clean: true })
    t.same([log.epochOf(3), log.epochOf(4)], [0, 1], 'also behind a batch with a flipped epoch')
  }
})

t.test('the stored epochs stand if no batch below the recovery point can confirm its checkpoint', async (t) => {
  const w = new LogWorld()
  w.log.assignEpoch(3, 0)
  w.log.appendAsFollower(follower(8, 3), { leaderEpoch: 3 })
  const log = await w.reopenClean({ recoveryPoint: 8, syncedEpoch: 5 })
  t.same(log.epochs.entries, [{ epoch: 3, startOffset: 0 }])
})
