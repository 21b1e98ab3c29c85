import t, { type Test } from 'tap'
import { BatchView } from '../../../../protocol/records/batch.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { Segments } from '../../../../src/log/segment/segments.ts'
import { SnapshotFiles } from '../../../../src/log/state/producers/producer-snapshots.ts'
import { type AppendOrigin, ProducerState } from '../../../../src/log/state/producers/producer-state.ts'
import { type BatchSpec, batch, LogWorld, NOW_MS } from '../../world.ts'

const DAY = 86_400_000
const MAX = 0x7fffffff

class World {
  readonly #around = new LogWorld()
  readonly time = this.#around.time
  readonly disk = this.#around.disk
  readonly snapshots = new SnapshotFiles({ disk: this.disk, dir: '/d', isClosed: false })
  state = this.create()
  #end = 0

  constructor() {
    this.disk.makeDir('/d')
  }

  create(): ProducerState {
    const segments = new Segments()
    segments.add(this.#around.log.segments[0]!)
    return new ProducerState({
      snapshots: this.snapshots,
      segments,
      clock: this.time,
      logger: silentLogger,
      expirationMs: DAY,
    })
  }

  view(spec: BatchSpec): BatchView {
    const made = batch({ producerId: 1, producerEpoch: 0, ...spec, baseOffset: this.#end })
    return BatchView.at(made)
  }

  append(spec: BatchSpec, origin: Exclude<AppendOrigin, 'replication'> = 'client'): BatchView {
    const view = this.view(spec)
    this.state.check(view, origin)
    this.#take(view)
    return view
  }

  marker(producerId: number, producerEpoch: number, isCommit: boolean, coordinatorEpoch = 0, transactionVersion = 0) {
    const view = BatchView.at(
      buildMarker({ producerId, producerEpoch, isCommit, coordinatorEpoch, timestamp: NOW_MS, baseOffset: this.#end }),
    )
    this.state.check(view, 'coordinator')
    this.state.checkMarker(view, coordinatorEpoch, transactionVersion)
    return this.#take(view)
  }

  #take(view: BatchView) {
    const completed = this.state.update(view)
    this.#end = view.nextOffset
    this.state.advanceTo(this.#end)
    return completed
  }

  reload(end = this.#end): number {
    this.snapshots.load(this.disk.list('/d').map(({ name }) => name))
    this.state = this.create()
    return this.state.loadSnapshot(0, end)
  }
}

const fails = (t: Test, code: number, action: () => unknown) => t.throws(action, { name: 'ProtocolError', code })

t.test('an older producer epoch is rejected, and a new producer epoch must begin at sequence 0', async (t) => {
  const w = new World()
  w.append({ baseSequence: 0, producerEpoch: 3 })
  fails(t, 47, () => w.append({ baseSequence: 1, producerEpoch: 2 }))
  fails(t, 45, () => w.append({ baseSequence: 1, producerEpoch: 4 }))
  w.append({ baseSequence: 0, producerEpoch: 4 })
})

t.test('a batch is rejected unless its sequence number follows the last sequence number of its producer', async (t) => {
  const w = new World()
  w.append({ baseSequence: 0, count: 3 })
  fails(t, 45, () => w.append({ baseSequence: 4 }))
  fails(t, 45, () => w.append({ baseSequence: 2 }))
  w.append({ baseSequence: 3 })
})

t.test('sequence numbers wrap around to 0 after the maximum, also within a batch', async (t) => {
  const w = new World()
  w.append({ baseSequence: MAX - 1, count: 2 })
  w.append({ baseSequence: 0 })
  const w2 = new World()
  w2.append({ baseSequence: MAX - 1, count: 5 })
  t.equal(w2.state.producers.get(1)?.lastSequence, 2)
  t.ok(w2.state.findDuplicate(w2.view({ baseSequence: MAX - 1, count: 5 })))
  w2.append({ baseSequence: 3 })
})

t.test('the first batch of an unknown producer can have any sequence number', async () => {
  new World().append({ baseSequence: 500 })
})

t.test(
  'a retry of any of the last five batches of a producer is recognized as a duplicate by its first and last sequence numbers',
  async (t) => {
    const w = new World()
    for (let i = 0; i < 6; i++) w.append({ baseSequence: i * 2, count: 2 })
    t.equal(w.state.findDuplicate(w.view({ baseSequence: 0, count: 2 })), undefined)
    for (let i = 1; i < 6; i++) {
      t.equal(w.state.findDuplicate(w.view({ baseSequence: i * 2, count: 2 }))?.lastOffset, i * 2 + 1)
    }
    t.equal(w.state.findDuplicate(w.view({ baseSequence: 2, count: 3 })), undefined)
    t.equal(w.state.findDuplicate(w.view({ baseSequence: 2, count: 2, producerEpoch: 1 })), undefined)
  },
)

t.test(
  'a new producer epoch, from a data batch or a transaction marker, clears the batches kept to detect duplicates',
  async (t) => {
    const w = new World()
    w.append({ baseSequence: 0 })
    w.marker(1, 1, true)
    t.equal(w.state.findDuplicate(w.view({ baseSequence: 0 })), undefined)
    fails(t, 45, () => w.append({ baseSequence: 1, producerEpoch: 1 }))
    w.append({ baseSequence: 0, producerEpoch: 1 })
  },
)

t.test('a non-transactional batch is rejected during a transaction of its producer', async (t) => {
  const w = new World()
  w.append({ baseSequence: 0, isTransactional: true })
  fails(t, 48, () => w.append({ baseSequence: 1 }))
  w.append({ baseSequence: 1, isTransactional: true })
})

t.test('an idle producer expires, unless it has a transaction open', async (t) => {
  const w = new World()
  w.append({ baseSequence: 0, timestamp: NOW_MS })
  w.append({ producerId: 2, baseSequence: 0, timestamp: NOW_MS, isTransactional: true })
  w.time.advance(DAY - 1)
  w.state.removeExpired()
  t.same([...w.state.producers.keys()], [1, 2])
  w.time.advance(1)
  w.state.removeExpired()
  t.same([...w.state.producers.keys()], [2])
})

t.test('transaction markers with an older coordinator epoch or producer epoch are rejected', async (t) => {
  const w = new World()
  w.append({ baseSequence: 0, producerEpoch: 5, isTransactional: true })
  w.marker(1, 5, true, 3)
  fails(t, 52, () => w.marker(1, 5, true, 2))
  fails(t, 47, () => w.marker(1, 4, true, 3))
})

t.test(
  'in transaction version 2 a transaction marker needs a new producer epoch, unless no transaction is open',
  async (t) => {
    const w = new World()
    w.append({ baseSequence: 0, producerEpoch: 5, isTransactional: true })
    fails(t, 47, () => w.marker(1, 5, true, 0, 2))
    t.ok(w.marker(1, 6, true, 0, 2))
    t.equal(w.marker(1, 6, true, 0, 2), undefined)
  },
)

t.test(
  'the first batch of a transaction is rejected unless the transaction has been verified with its coordinator',
  async (t) => {
    const w = new World()
    const wanted = { producerId: 1, epoch: 0, supportsEpochBump: false, sinceMs: NOW_MS }
    const given = w.state.startVerification({ ...wanted, lowestSequence: 7 })
    t.equal(w.state.startVerification({ ...wanted, lowestSequence: 5 }), given)
    fails(t, 45, () => w.append({ baseSequence: 7, isTransactional: true }))
    const first = w.view({ baseSequence: 5, isTransactional: true })
    fails(t, 48, () => w.state.checkVerified(first, undefined))
    fails(t, 48, () => w.state.checkVerified(first, { ...wanted, lowestSequence: 5 }))
    w.state.checkVerified(first, given)
    w.append({ baseSequence: 5, isTransactional: true })
    t.equal(w.state.startVerification({ ...wanted, lowestSequence: 6 }), undefined, 'already open')
    w.state.checkVerified(w.view({ baseSequence: 6, isTransactional: true }), undefined)
    w.append({ baseSequence: 6, isTransactional: true })
    fails(t, 48, () => w.state.checkVerified(w.view({ producerId: 9, baseSequence: 0, isTransactional: true }), given))
    w.state.checkVerified(w.view({ producerId: 9, baseSequence: 0 }), undefined)
  },
)

t.test(
  'a producer whose epoch is bumped during an open transaction can append several batches with the new epoch before any transaction marker arrives',
  async () => {
    const w = new World()
    w.append({ baseSequence: 0, isTransactional: true })
    w.state.startVerification({ producerId: 1, epoch: 1, supportsEpochBump: true, lowestSequence: 0, sinceMs: NOW_MS })
    w.append({ baseSequence: 0, producerEpoch: 1, isTransactional: true })
    w.append({ baseSequence: 1, producerEpoch: 1, isTransactional: true })
  },
)

t.test('a pending transaction verification is removed by a transaction marker, or when it expires', async (t) => {
  const w = new World()
  const wanted = { producerId: 1, epoch: 0, supportsEpochBump: false, lowestSequence: 0, sinceMs: NOW_MS }
  w.state.startVerification(wanted)
  w.marker(1, 0, false)
  t.equal(w.state.verifications.get(1), undefined)
  w.state.startVerification(wanted)
  w.time.advance(DAY)
  w.state.removeExpired()
  t.equal(w.state.verifications.get(1), undefined)
})

t.test(
  'in transaction version 2, an unknown producer must begin at sequence 0, and startVerification() refuses a stale producer epoch',
  async (t) => {
    const w = new World()
    w.state.startVerification({ producerId: 1, epoch: 0, supportsEpochBump: true, lowestSequence: 3, sinceMs: NOW_MS })
    fails(t, 45, () => w.append({ baseSequence: 3, isTransactional: true }))
    w.append({ baseSequence: 0, isTransactional: true, producerEpoch: 4 })
    fails(t, 47, () =>
      w.state.startVerification({ producerId: 1, epoch: 3, supportsEpochBump: true, lowestSequence: 0, sinceMs: 0 }),
    )
  },
)

t.test('appends by coordinators skip the sequence check, but not the producer epoch check', async (t) => {
  const w = new World()
  w.append({ baseSequence: 0, producerEpoch: 2 })
  w.append({ baseSequence: 9, producerEpoch: 2 }, 'coordinator')
  fails(t, 47, () => w.append({ baseSequence: 9, producerEpoch: 1 }, 'coordinator'))
})

t.test(
  'the first unstable offset is the start of the oldest transaction that has no transaction marker below the high watermark',
  async (t) => {
    const w = new World()
    t.equal(w.state.firstUnstableOffset, undefined)
    w.append({ producerId: 1, baseSequence: 0, isTransactional: true, count: 2 })
    w.append({ producerId: 2, baseSequence: 0, isTransactional: true, count: 2 })
    t.equal(w.state.firstUnstableOffset, 0)
    const a = w.marker(1, 0, false)
    t.same(a, { producerId: 1, firstOffset: 0, lastOffset: 4, lastStableOffset: 2, isAborted: true })
    t.equal(w.state.firstUnstableOffset, 0, 'the marker is not below the high watermark')
    w.state.onHighWatermark(4)
    t.equal(w.state.firstUnstableOffset, 0)
    w.state.onHighWatermark(5)
    t.equal(w.state.firstUnstableOffset, 2)
    const b = w.marker(2, 0, true)
    t.same(b, { producerId: 2, firstOffset: 2, lastOffset: 5, lastStableOffset: 6, isAborted: false })
    w.state.onHighWatermark(6)
    t.equal(w.state.firstUnstableOffset, undefined)
    t.equal(w.marker(2, 0, true), undefined, 'a marker without a transaction')
  },
)

t.test('a transaction opened in an older producer epoch does not count as ongoing for a newer epoch', async (t) => {
  const w = new World()
  w.append({ baseSequence: 0, isTransactional: true, producerEpoch: 1 })
  t.ok(w.state.hasOngoingTxn(1, 1))
  t.notOk(w.state.hasOngoingTxn(1, 2))
  t.notOk(w.state.hasOngoingTxn(7, 0))
})

t.test('a producer snapshot has the same format as in Apache Kafka', async (t) => {
  const w = new World()
  w.state.takeSnapshot()
  t.same(w.snapshots.offsets, [])
  w.state.advanceTo(5)
  w.state.takeSnapshot()
  t.equal(w.snapshots.read(5).length, 10, 'without producers')
  w.append({ baseSequence: 3, count: 2, isTransactional: true, timestamp: NOW_MS })
  w.state.advanceTo(9)
  w.state.takeSnapshot()
  const bytes = w.snapshots.read(9)
  t.equal(bytes.length, 10 + 46)
  t.equal(bytes.readInt16BE(0), 1)
  const entry = [
    1n.toString(16).padStart(16, '0'),
    '0000',
    '00000004',
    1n.toString(16).padStart(16, '0'),
    '00000001',
    BigInt(NOW_MS + 1)
      .toString(16)
      .padStart(16, '0'),
    'ffffffff',
    '0'.repeat(16),
  ]
  t.equal(bytes.subarray(10).toString('hex'), entry.join(''))
})

t.test('a producer snapshot keeps only the last batch of each producer', async (t) => {
  const w = new World()
  for (let i = 0; i < 3; i++) w.append({ baseSequence: i })
  w.marker(8, 0, true, 4)
  w.state.takeSnapshot()
  t.equal(w.reload(), 4)
  t.ok(w.state.findDuplicate(w.view({ baseSequence: 2 })))
  fails(t, 45, () => w.state.check(w.view({ baseSequence: 0 }), 'client'))
  t.match(w.state.producers.get(8), { lastSequence: -1, lastOffset: -1, coordinatorEpoch: 4, epoch: 0 })
  w.append({ baseSequence: 3 })
})

t.test('loading a producer snapshot restores open transactions', async (t) => {
  const w = new World()
  w.append({ producerId: 5, baseSequence: 0, isTransactional: true })
  w.append({ producerId: 4, baseSequence: 0, isTransactional: true })
  w.state.takeSnapshot()
  w.reload()
  t.equal(w.state.firstUnstableOffset, 0)
  w.marker(5, 0, true)
  w.state.onHighWatermark(10)
  t.equal(w.state.firstUnstableOffset, 1)
})

t.test('the entries of a producer snapshot are in the iteration order of a Java HashMap', async (t) => {
  const w = new World()
  const ids = [1000, 17, 2 ** 33 + 5, 1, 33]
  for (const producerId of ids) w.append({ producerId, baseSequence: 0 })
  w.state.takeSnapshot()
  const bytes = w.snapshots.read(5)
  const order = ids.map((_, i) => Number(bytes.readBigInt64BE(10 + 46 * i)))
  // This is the order of a Java HashMap with 16 buckets: 17, 1 and 33 are in bucket 1 (in the order of insertion),
  // 2^33+5 is in bucket 7, and 1000 in bucket 8.
  t.same(order, [17, 1, 33, 2 ** 33 + 5, 1000])
})

t.test('expired producers are not loaded from a producer snapshot', async (t) => {
  const w = new World()
  w.append({ producerId: 1, baseSequence: 0, timestamp: NOW_MS })
  w.append({ producerId: 2, baseSequence: 0, timestamp: NOW_MS + 1 })
  w.append({ producerId: 3, baseSequence: 0, timestamp: NOW_MS - DAY, isTransactional: true })
  w.state.takeSnapshot()
  w.time.advance(DAY)
  w.reload()
  t.same([...w.state.producers.keys()].sort(), [2, 3])
})

t.test('a damaged producer snapshot is removed, and the previous snapshot is used', async (t) => {
  const w = new World()
  w.append({ baseSequence: 0 })
  w.state.takeSnapshot()
  w.append({ baseSequence: 1 })
  w.state.takeSnapshot()
  const file = w.disk.open(w.snapshots.path(2))
  file.write(20, [Buffer.from([0xff])])
  t.equal(w.reload(), 1)
  t.same(w.snapshots.offsets, [1])
  t.equal(w.state.producers.get(1)?.lastSequence, 0)
  w.disk.open(w.snapshots.path(1)).truncate(3)
  t.equal(w.reload(), 0)
  t.same(w.snapshots.offsets, [])
})

t.test(
  'removeStrays() keeps only the producer snapshots at segment base offsets, plus the newest snapshot within the last segment',
  async (t) => {
    const w = new World()
    for (const offset of [10, 20, 25, 30, 40]) w.snapshots.write(offset, Buffer.alloc(10))
    w.snapshots.removeStrays([0, 10, 30])
    t.same(w.snapshots.offsets, [10, 30, 40])
    w.snapshots.removeStrays([0, 10, 50])
    t.same(w.snapshots.offsets, [10])
  },
)
