import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import type { PartitionImage } from '../../src/metadata/image.ts'
import { registration, setUp } from './stub-partition.ts'

const SHRUNK = { isr: [1, 2], leaderEpoch: 0, partitionEpoch: 1 }

t.test('a partition takes its reassignment, its eligible leaders and its directory from the metadata', async (t) => {
  const { partition } = setUp()
  partition.apply(registration({ replicas: [2, 1, 3], directories: ['b', 'a', 'c'], elr: [3] }))
  t.match(partition, { directory: 'a', elr: [3], isReassigning: false })
  partition.apply(registration({ adding: [3], partitionEpoch: 1 }))
  t.same([partition.adding, partition.isReassigning], [[3], true])
  partition.apply(registration({ removing: [3], partitionEpoch: 2 }))
  t.ok(partition.isReassigning)
})

t.test(
  "the metadata of an ISR change still applies after the controller's answer, and the other way round",
  async (t) => {
    const { partition, world, append } = setUp()
    partition.apply(registration())
    append(1)
    world.nowMs += 60_000
    t.ok(partition.commitIsr(partition.leaderState!.proposeShrink()!, SHRUNK))
    partition.apply(registration({ ...SHRUNK, elr: [3] }))
    t.same(partition.elr, [3])
    t.ok(partition.commitIsr(partition.leaderState!.proposeShrink()!, SHRUNK), 'an answer with the present epoch')
    partition.leaderState!.proposeShrink()
    partition.apply(registration({ ...SHRUNK, leaderEpoch: 1 }))
    t.equal(partition.leaderState!.proposal, undefined, 'a new leader epoch ends a proposal')
  },
)

t.test('a replica that is offline or deleted stays so, and leads no more', async (t) => {
  for (const [end, state] of [
    ['goOffline', 'offline'],
    ['delete', 'deleted'],
  ] as const) {
    const { partition } = setUp()
    partition.apply(registration())
    partition[end]()
    t.notOk(partition.apply(registration({ leaderEpoch: 1, partitionEpoch: 1 })))
    partition.goOffline()
    t.same([partition.state, partition.leaderState], [state, undefined])
  }
})

t.test('a follower may exceed its leader after an unclean election, or as the last known leader', async (t) => {
  const cases: [Partial<PartitionImage>, boolean][] = [
    [{ leader: 2 }, false],
    [{ leader: 2, leaderRecoveryState: 1 }, true],
    [{ leader: 2, lastKnownElr: [1] }, true],
    [{ leader: 1, lastKnownElr: [1] }, false],
  ]
  for (const [fields, mayExceed] of cases) {
    const { partition } = setUp()
    partition.apply(registration(fields))
    t.equal(partition.mayExceedLeader, mayExceed, JSON.stringify(fields))
  }
})

t.test('a replica that begins to lead marks that in its log, even in a known leader epoch', async (t) => {
  const { log, partition, append } = setUp()
  const noted: number[] = []
  Object.assign(log.damage.losses, { noteLeading: (offset: number) => noted.push(offset) })
  partition.apply(registration({ leader: -1 }))
  append(5)
  partition.apply(registration({ partitionEpoch: 1 }))
  t.same([log.epochs, noted], [[[0, 5]], [5]])
})

t.test('only the beginning of a later leadership makes a replica wait for tiered storage', async (t) => {
  const FOLLOWER = { leader: 2, isr: [2], leaderEpoch: 1 }
  const cases: [what: string, before: Partial<PartitionImage>, now: Partial<PartitionImage>, awaits: boolean][] = [
    ['elected while out of sync', FOLLOWER, { leaderEpoch: 2 }, true],
    ['elected in a known epoch', FOLLOWER, { leaderEpoch: 1 }, true],
    ['in the ISR of a partition without a leader', { leader: -1 }, { leaderEpoch: 1 }, true],
    ['elected again, uncleanly', {}, { leaderEpoch: 1, leaderRecoveryState: 1 }, true],
    ['a follower', FOLLOWER, { ...FOLLOWER, leaderEpoch: 2 }, false],
    ['the first leader', { ...FOLLOWER, leaderEpoch: 0 }, {}, false],
    ['a leader within its epoch', { leaderEpoch: 1 }, { leaderEpoch: 1, leaderRecoveryState: 1 }, false],
    ['the store has no more', FOLLOWER, { leaderEpoch: 9 }, false],
  ]
  for (const [what, before, now, awaits] of cases) {
    const { log, partition } = setUp()
    partition.apply(registration(before))
    Object.assign(log, { isTiered: true, sizeBytes: 1, tiering: { compareEnd: () => now.leaderEpoch !== 9 } })
    partition.apply(registration({ ...now, partitionEpoch: 1 }))
    t.equal(partition.check(-1, false), awaits ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE, what)
    partition.apply(registration({ leader: 2, leaderEpoch: 10, partitionEpoch: 2 }))
    t.notOk(partition.awaitsStore, 'a follower does not wait')
  }
})

t.test("a change wakes each quiet watcher once, and only a follower's change is reported", async (t) => {
  const { partition, world } = setUp()
  let woken = 0
  partition.addWatcher({ previousWatcher: undefined, nextWatcher: undefined, makeDue: () => woken++, tryComplete() {} })
  partition.hasQuietWatcher = true
  for (const partitionEpoch of [0, 1]) partition.apply(registration({ partitionEpoch }))
  t.same([woken, world.changes], [1, 0])
  partition.apply(registration({ leader: 2, leaderEpoch: 1, partitionEpoch: 2 }))
  t.equal(world.changes, 1)
})
