import t from 'tap'
import { BatchView } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { buildMarker } from '../../../protocol/records/control.ts'
import { downConvert } from '../../../protocol/records/convert.ts'
import { lacksOnlyExpired } from '../../../src/replica/repair/expired-gaps.ts'
import { replicasOf } from './replicas.ts'

const PRODUCER = { producerId: 7, producerEpoch: 0, leaderEpoch: 0 }

const record = (baseOffset: number, key: string, value: Buffer | null, isTransactional = false) => {
  const records = [{ timestamp: 1, key: Buffer.from(key), value }]
  const producer = isTransactional && { ...PRODUCER, baseSequence: 0, isTransactional }
  return BatchView.at(buildBatch({ baseOffset, leaderEpoch: 0, records, ...producer }))
}
const abort = (baseOffset: number) =>
  BatchView.at(buildMarker({ ...PRODUCER, baseOffset, coordinatorEpoch: 0, isCommit: false, timestamp: 1 }))
const legacy = ({ bytes }: BatchView) => BatchView.at(downConvert([bytes], 1))

t.test('a gap passes for compaction only if no record of the log needs what another replica has there', async (t) => {
  const value = Buffer.of(1)
  const cases: [what: string, own: BatchView, elsewhere: BatchView | undefined, passes: boolean][] = [
    ['a tombstone of another key', record(0, 'a', value), record(1, 'b', null), true],
    ['a tombstone of an own value', record(0, 'a', value), record(1, 'a', null), false],
    ['a value', record(0, 'a', value), record(1, 'b', value), false],
    ['a marker without records', record(0, 'a', value), abort(1), true],
    ['the marker of an own record', record(0, 'a', value, true), abort(1), false],
    ['a tombstone in a format before 0.11', record(0, 'a', value), legacy(record(1, 'b', null)), true],
    ['a tombstone of an own value, in that format', legacy(record(0, 'a', value)), legacy(record(1, 'a', null)), false],
    ['no answer', record(0, 'a', value), undefined, false],
  ]
  for (const [what, own, elsewhere, passes] of cases) {
    const { partition, peers } = await replicasOf([own], [])
    peers.read = async () => elsewhere && { batches: [elsewhere], resumesAt: -1 }
    Object.defineProperty(partition.log.damage, 'ranges', { value: [{ start: 1, end: 2 }] })
    t.equal(await lacksOnlyExpired(peers, partition, []), passes, what)
    t.equal(await lacksOnlyExpired(peers, partition, [2]), passes || what === 'a value', `${what}, far behind`)
  }
})

t.test('a marker of an ended transaction is not needed, whatever gaps the logs have', async (t) => {
  const own = [record(0, 'a', Buffer.of(1), true), abort(1), record(6, 'b', Buffer.of(1))]
  const { partition, peers } = await replicasOf(own, [abort(3)])
  Object.defineProperty(partition.log.damage, 'ranges', { value: [{ start: 3, end: 6 }] })
  t.ok(await lacksOnlyExpired(peers, partition, []))
})

t.test('tombstones are judged by their keys, however many bytes these have', async (t) => {
  const large = [...'pqrstu'].map((letter, at) => record(2 + at, letter.repeat(600_000), null))
  for (const [first, last, passes] of [
    ['b', 'c', true],
    ['a', 'c', false],
    ['b', 'a', false],
  ] as const) {
    const { partition, peers } = await replicasOf([record(0, 'a', Buffer.of(1))], [])
    peers.read = async () => ({ batches: [record(1, first, null), ...large, record(8, last, null)], resumesAt: -1 })
    Object.defineProperty(partition.log.damage, 'ranges', { value: [{ start: 1, end: 9 }] })
    t.equal(await lacksOnlyExpired(peers, partition, [2]), passes, `${first} to ${last}`)
  }
})
