import t from 'tap'
import { decodeProducerSnapshot } from '../../protocol/checkpoint/producer-snapshot.ts'
import { BatchView } from '../../protocol/records/batch.ts'
import { batch, cutAtOnce, LogWorld } from './world.ts'

const PRODUCERS = 6000

const readCommitted = ({ log }: LogWorld, offset: number) =>
  log.read({ offset, maxBytes: 1000, upTo: log.logEndOffset, minOneBatch: true, isolated: true })

t.test('a read_committed read looks for aborted transactions only in segments that have some', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 50; i++) {
    w.append(batch())
    w.log.roll()
  }
  await readCommitted(w, 0)
  const visits = w.log.segments.slice(0, -1).map(({ txnIndex }) => t.capture(txnIndex, 'from', () => []))
  await readCommitted(w, 0)
  t.equal(visits.filter(({ calls }) => calls.length > 0).length, 0)
})

t.test('a read_committed read does not scan all the aborted transactions below the requested offset', async (t) => {
  const w = new LogWorld()
  w.append(batch({ count: 1000 }))
  w.append(batch())
  const { txnIndex } = w.log.segments[0]!
  for (let offset = 0; offset <= 1000; offset++)
    txnIndex.append({ producerId: 1, firstOffset: offset, lastOffset: offset, lastStableOffset: offset + 1 })
  const { calls } = t.capture(txnIndex, 'at', txnIndex.at)
  t.same((await readCommitted(w, 1000)).abortedTransactions, [{ producerId: 1, firstOffset: 1000 }])
  t.ok(calls.length < 20, `${calls.length} visits`)
})

/**
 * Returns a LogWorld whose log has many producers. The monotonic clock advances by 5 ms each time it is read, so that
 * long tasks yield to the event loop at every opportunity.
 */
function withManyProducers(): LogWorld {
  const w = new LogWorld()
  for (let producerId = 0; producerId < PRODUCERS; producerId++)
    w.log.producers.update(BatchView.at(batch({ producerId, producerEpoch: 0, baseSequence: 0 })))
  w.append(batch())
  let workedMs = 0
  const monotonicMs = w.time.monotonicMs.bind(w.time)
  w.time.monotonicMs = () => {
    workedMs += 5
    return monotonicMs() + workedMs
  }
  return w
}

t.test(
  'a large producer snapshot is written in several steps after a segment roll, and holds the producer state at the time of the roll',
  async (t) => {
    const w = withManyProducers()
    w.log.roll()
    t.same(w.log.producers.snapshots.offsets, [])
    w.append(batch({ producerId: PRODUCERS - 1, producerEpoch: 0, baseSequence: 1 }))
    w.append(batch({ producerId: PRODUCERS, producerEpoch: 0, baseSequence: 0 }))
    await w.time.run(100)
    const rows = decodeProducerSnapshot(w.log.producers.snapshots.read(1))
    t.equal(rows.length, PRODUCERS)
    t.match(rows.at(-1), { producerId: PRODUCERS - 1, lastSequence: 0 })
  },
)

t.test('a truncation cancels a producer snapshot that is being written', async (t) => {
  const w = withManyProducers()
  w.log.roll()
  cutAtOnce(w.log, 0)
  await w.time.run(100)
  t.same(
    Object.keys(w.files()).filter((name) => name.endsWith('.snapshot')),
    [],
  )
})
