import t from 'tap'
import { BatchView } from '../../../protocol/records/batch.ts'
import { filler } from '../../../src/log/state/damage/copies.ts'
import type { Partition } from '../../../src/replica/partition.ts'
import { PeerCopies } from '../../../src/replica/repair/peer-copies.ts'
import type { PeerReader } from '../../../src/replica/repair/peer-reader.ts'
import { HALF_COPIED } from '../../../src/replica/types.ts'
import { batch, LogWorld } from '../../log/world.ts'
import { batch as batchOf, storedAt } from '../world.ts'

t.test('a compacted log takes no copy from outside the ISR while an in-sync replica does not answer', async (t) => {
  const copy = { batches: [BatchView.at(batch())], resumesAt: -1 }
  const peers = { of: () => [1, 2], read: async (id: number) => (id === 2 ? copy : undefined) } as unknown as PeerReader
  const takesCopy = async (policy: string, isr: number[]) => {
    const { log } = new LogWorld({ 'cleanup.policy': [policy] })
    const partition = { log, isr, replicas: [1, 2, 3] } as unknown as Partition
    return !(await new PeerCopies(partition, peers).read(0, 1)).isMissing
  }
  t.same(
    [await takesCopy('compact', [1]), await takesCopy('compact', [3]), await takesCopy('delete', [1])],
    [false, true, true],
  )
  t.notOk(await takesCopy('compact', []), 'nor during an election')
})

const WHOLE = [storedAt(0), storedAt(1), storedAt(2), storedAt(3, 2)]

/** Broker 3 has damage at the offsets 0 to 2, between the epochs 0 and 2. `live` has the batches of the brokers 1 and 2. */
function damaged(held: (BatchView[] | undefined)[], { policy = 'delete', isr = [1, 2], own = WHOLE } = {}) {
  const { log } = new LogWorld({ 'cleanup.policy': [policy] })
  for (const { bytes } of own) log.appendAsFollower(bytes, { leaderEpoch: 2 })
  const live = new Map(held.map((copy, place) => [place + 1, copy]))
  const peers = {
    of: () => [...live.keys()],
    read: async (id: number) => live.get(id) && { batches: live.get(id), resumesAt: -1 },
  }
  return { log, live, copies: new PeerCopies({ log, isr, replicas: [1, 2, 3] } as never, peers as never) }
}

t.test('a repair takes a gap or an accepted loss only if no replica may have records there', async (t) => {
  const cases: [what: string, held: (BatchView[] | undefined)[], taken: number[] | 'missing'][] = [
    ['a gap after the first batch', [[storedAt(0), storedAt(2)], undefined], [0]],
    ['a gap, and a replica with the record', [[storedAt(1)], [storedAt(0)]], [0]],
    ['a gap, and a silent replica', [[storedAt(1)], undefined], 'missing'],
    ['a loss, and a fenced replica', [[filler(0, 3, 0)]], 'missing'],
    ['a long and a short gap', [[storedAt(2)], [storedAt(1)]], [1]],
    ['a short gap and a long loss', [[storedAt(1)], [filler(0, 3, 0)]], [1]],
  ]
  for (const [what, held, taken] of cases) {
    const piece = await damaged(held).copies.read(0, 3)
    t.strictSame(piece.isMissing ? 'missing' : piece.batches.map(({ baseOffset }) => baseOffset), taken, what)
  }
})

t.test('a gap that all replicas share does not excuse a later gap of one of them', async (t) => {
  const withGaps = [storedAt(1), storedAt(3, 2)]
  const endOfCopy = async (other: BatchView[]) => (await damaged([withGaps, other]).copies.read(0, 4)).next
  t.equal(await endOfCopy([storedAt(1), storedAt(2), storedAt(3, 2)]), 2)
  t.equal(await endOfCopy([storedAt(1)]), 2, 'the other answer ends before the gap')
  t.equal(await endOfCopy(withGaps), 4, 'shared gaps need no further request')
})

t.test('batches of an epoch that the log does not know are taken only from the ISR', async (t) => {
  const endOfCopy = async (isr: number[]) =>
    (await damaged([[storedAt(0), storedAt(1, 1)]], { isr }).copies.read(0, 3)).next
  t.strictSame([await endOfCopy([1]), await endOfCopy([3])], [2, 1])
})

t.test('a replica that has missed one question of an attempt does not count as having answered', async (t) => {
  for (const absence of ['fenced', 'silent']) {
    const { live, copies } = damaged([[], []])
    if (absence === 'fenced') live.delete(2)
    else live.set(2, undefined)
    await copies.read(0, 3)
    live.set(2, [])
    await copies.read(0, 3)
    t.strictSame(copies.answered, [1], absence)
  }
})

t.test('a replica that returns during an attempt puts no record into a gap, whatever the policy is now', async (t) => {
  for (const policy of ['compact', 'delete']) {
    const { log, live, copies } = damaged([], { policy, isr: [3], own: [storedAt(0), storedAt(3, 2)] })
    log.noteOnceCompacted()
    live.set(1, [storedAt(1)])
    t.ok((await copies.read(1, 3)).isMissing, policy)
  }
})

t.test('a range in which all replicas have a gap is a gap, and is not missing', async (t) => {
  const after = [storedAt(3, 2)]
  t.strictSame(await damaged([after, after]).copies.read(0, 3), { batches: [], next: 3 })
})

t.test('a replica whose last batch has several records qualifies as soon as its own copy is complete', async (t) => {
  const { log } = new LogWorld({ 'cleanup.policy': ['compact'] })
  const whole = [storedAt(0), BatchView.at(batchOf(['a', 'b', 'c'], { baseOffset: 1, leaderEpoch: 0 }))]
  log.appendAsFollower(Buffer.concat([storedAt(0).bytes, storedAt(4).bytes]), { leaderEpoch: 0 })
  const lacking = new Map()
  const referenceEnd = async (highWatermark: number) => {
    const read = async (_id: number, _partition: unknown, offset: number) => ({
      batches: whole.filter(({ lastOffset }) => lastOffset >= offset),
      resumesAt: -1,
      highWatermark,
    })
    const peers = { of: () => [1], read }
    const copies = new PeerCopies({ log, isr: [1], replicas: [1, 2] } as never, peers as never, lacking)
    await copies.plan([{ start: 0, end: 1 } as never])
    return copies.reference?.end
  }
  await log.write()
  t.same([await referenceEnd(HALF_COPIED), await referenceEnd(5)], [undefined, 4])
})
