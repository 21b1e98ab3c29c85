import t from 'tap'
import { encodeProducerSnapshot } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { BatchView } from '../../../../protocol/records/batch.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import type { ProducerState } from '../../../../src/log/state/producers/producer-state.ts'
import { batch, LogWorld } from '../../world.ts'

const IDS = 1002
const sent = (producerId: number, baseSequence = 0) => batch({ producerId, producerEpoch: 0, baseSequence })

/** Writes a snapshot at offset `IDS`, with `change` after the first thousand producers. Returns what it restores. */
function restoredAfter(change: (w: LogWorld) => void): ProducerState {
  const w = new LogWorld()
  const { producers } = w.log
  w.append(Buffer.concat(Array.from({ length: IDS }, (_, id) => sent(id))), { origin: 'coordinator' })
  const steps = producers.takeSnapshotInSteps()
  steps.next()
  change(w)
  Array.from(steps)
  producers.loadSnapshot(0, w.log.logEndOffset)
  return producers
}

t.test('a snapshot in steps has no batch that is appended meanwhile', async (t) => {
  const { producers, endOffset } = restoredAfter((w) => {
    w.log.producers.dropOldest(1, Number.POSITIVE_INFINITY)
    for (const sequence of [1, 2]) for (const id of [0, IDS - 1]) w.append(sent(id, sequence))
    w.append(sent(IDS))
    t.same([...w.log.producers.takeSnapshotInSteps()], [], 'no second snapshot begins')
  })
  t.same(
    [endOffset, producers.size, [...producers.values()].filter(({ lastOffset }) => lastOffset >= IDS)],
    [IDS, IDS, []],
  )
})

t.test('a snapshot in steps has no batch whose loss is accepted meanwhile', async (t) => {
  const producers = restoredAfter(({ log }) => log.producers.forgetBatches(({ lastOffset }) => lastOffset === 0))
  t.equal(producers.findDuplicate(BatchView.at(sent(0))), undefined)
})

t.test('a snapshot in steps ends with its log, and a disk error in it takes the log offline', async (t) => {
  for (const failure of [undefined, new DiskError('EIO', 'cannot write')]) {
    const w = new LogWorld()
    const { log } = w
    w.append(sent(0))
    Object.defineProperty(log.producers.producers, 'size', { value: 1e6 })
    let steps = 0
    let nowMs = 0
    w.time.monotonicMs = () => nowMs
    t.capture(log.producers, 'takeSnapshotInSteps', function* () {
      for (; steps < 100; steps++) {
        if (steps === 1 && failure) throw failure
        if (steps === 1) log.abandon()
        nowMs += 1000
        yield
      }
    })
    log.roll()
    await w.time.run(10)
    t.same([steps, log.failure], [1, failure])
  }
})

t.test('a snapshot in steps that is cancelled leaves the one that a replay has written at its offset', async (t) => {
  const { endOffset } = restoredAfter(({ log }) => {
    log.producers.snapshots.write(IDS, encodeProducerSnapshot([]))
    log.producers.clear(0)
  })
  t.equal(endOffset, IDS)
})
