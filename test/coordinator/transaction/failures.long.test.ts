import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { Harness } from './harness.ts'

const { NONE, COORDINATOR_NOT_AVAILABLE, CONCURRENT_TRANSACTIONS } = ErrorCode

t.test('a change of the transaction state has no effect if it cannot be written to the log', async (t) => {
  const cases: [ErrorCode, ErrorCode][] = [
    [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, COORDINATOR_NOT_AVAILABLE],
    [ErrorCode.NOT_ENOUGH_REPLICAS, COORDINATOR_NOT_AVAILABLE],
    [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_COORDINATOR],
    [ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NOT_COORDINATOR],
    [ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.UNKNOWN_SERVER_ERROR],
    [ErrorCode.INVALID_RECORD, ErrorCode.INVALID_RECORD],
  ]
  const h = await Harness.start()
  const producer = await h.init()
  await h.add(producer, ['orders-0'])
  for (const [error, expected] of cases) {
    h.log.failNext = error
    t.equal(await h.add(producer, ['orders-1']), expected)
    h.log.failNext = error
    t.same(await h.commit(producer), { errorCode: expected, producerId: -1, producerEpoch: -1 })
    t.equal(h.state(), 'Ongoing 1000:0 orders-0')
  }
  t.equal((await h.commit(producer)).errorCode, NONE)
  t.same(h.leaders.written, ['commit 1000:1 orders-0'])
})

t.test('fencing a producer can be retried after a failed write, and bumps the epoch only once', async (t) => {
  const h = await Harness.start()
  const producer = await h.init()
  await h.add(producer, ['orders-0'])
  h.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
  t.equal((await h.init()).errorCode, COORDINATOR_NOT_AVAILABLE)
  t.equal((await h.init()).errorCode, CONCURRENT_TRANSACTIONS)
  t.equal(h.state(), 'CompleteAbort 1000:1')
  t.same(await h.init(), { errorCode: NONE, producerId: 1000, producerEpoch: 2 })
})

t.test(
  'if the append of an EndTxn record reports an error but the record stays in the log, the transaction commits and a retry of the EndTxn succeeds',
  async (t) => {
    const h = await Harness.start()
    const producer = await h.init()
    await h.add(producer, ['orders-0'])
    h.log.isHeld = true
    const response = h.commit(producer)
    await h.time.settle()
    t.equal(h.state(), 'Ongoing 1000:0 orders-0')
    h.log.isHeld = false
    h.log.rejectNext(ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, false)
    t.equal((await response).errorCode, COORDINATOR_NOT_AVAILABLE)
    await h.time.settle()
    t.same(h.leaders.written, ['commit 1000:1 orders-0'])
    t.same(await h.commit(producer), { errorCode: NONE, producerId: 1000, producerEpoch: 1 })
  },
)

t.test(
  'if EndTxn times out but its write to __transaction_state succeeds later, the coordinator still completes the transaction',
  async (t) => {
    const h = await Harness.start()
    const producer = await h.init()
    await h.add(producer, ['orders-0'])
    h.log.isHeld = true
    const response = h.commit(producer)
    await h.time.run(30_000)
    t.equal((await response).errorCode, COORDINATOR_NOT_AVAILABLE)
    t.equal((await h.coordinator.endTransaction(commitOf(producer))).errorCode, CONCURRENT_TRANSACTIONS)
    h.log.isHeld = false
    h.log.commitNext()
    await h.time.settle()
    t.same(h.leaders.written, ['commit 1000:1 orders-0'])
    t.equal(h.state(), 'CompleteCommit 1000:1')
  },
)

t.test(
  'while the coordinator is writing a change to a transaction, other requests to change that transaction get CONCURRENT_TRANSACTIONS',
  async (t) => {
    const h = await Harness.start()
    const producer = await h.init()
    h.log.isHeld = true
    const added = h.add(producer, ['orders-0'])
    await h.time.settle()
    const { coordinator } = h
    const others = [
      coordinator.addPartitions({ ...commitOf(producer), partitions: [] }),
      coordinator.endTransaction(commitOf(producer)).then(({ errorCode }) => errorCode),
      coordinator.endTransaction({ ...commitOf(producer), clientVersion: 0 }).then(({ errorCode }) => errorCode),
      coordinator
        .initProducerId({ transactionalId: 't', timeoutMs: 1, producerId: -1, producerEpoch: -1 })
        .then(({ errorCode }) => errorCode),
    ]
    t.same(h.verify(producer, ['orders-0']), [ErrorCode.TRANSACTION_ABORTABLE], 'not committed yet')
    h.log.isHeld = false
    h.log.commitNext()
    t.same(await Promise.all(others), Array(4).fill(CONCURRENT_TRANSACTIONS))
    t.equal(await added, NONE)
  },
)

t.test('the record that completes a transaction is retried until it is written', async (t) => {
  const h = await Harness.start()
  const producer = await h.init()
  await h.add(producer, ['orders-0'])
  h.log.isHeld = true
  const response = h.commit(producer)
  await h.time.settle()
  h.log.commitNext()
  await h.time.settle()
  t.equal((await response).errorCode, NONE)
  h.log.isHeld = false
  h.log.rejectNext(ErrorCode.NOT_ENOUGH_REPLICAS)
  await h.time.settle()
  t.equal(h.state(), 'PrepareCommit 1000:1 orders-0')
  h.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
  await h.time.run(100)
  t.equal(h.state(), 'PrepareCommit 1000:1 orders-0')
  await h.time.run(100)
  t.equal(h.state(), 'CompleteCommit 1000:1')
  t.same(h.leaders.written, ['commit 1000:1 orders-0'])
})

t.test('InitProducerId gets a retriable error while no producer id can be allocated', async (t) => {
  const h = await Harness.start()
  h.producerIds.isAvailable = false
  const loading = { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, producerId: -1, producerEpoch: -1 }
  t.same(await h.init(), loading)
  h.producerIds.isAvailable = true
  t.equal((await h.init()).errorCode, NONE)
})

t.test(
  'a transaction cannot add so many partitions that its state would become too large to write when the transaction ends',
  async (t) => {
    const h = await Harness.start()
    const producer = await h.init()
    const topic = 'x'.repeat(249)
    let count = 0
    const some = (length: number) => Array.from({ length }, () => `${topic.slice(0, 240)}${count++}-0`)
    while ((await h.add(producer, some(500))) === NONE);
    while ((await h.add(producer, some(1))) === NONE);
    t.equal(await h.add(producer, some(1)), ErrorCode.UNKNOWN_SERVER_ERROR)
    t.ok(count > 4000)
    t.equal((await h.commit(producer)).errorCode, NONE)
    t.equal(h.state(), 'CompleteCommit 1000:1')
  },
)

t.test('under a low message limit, a transaction takes partitions as long as it can still end', async (t) => {
  const h = await Harness.start()
  h.log.maxBatchBytes = 250
  const producer = await h.init()
  let count = 0
  while ((await h.add(producer, [`orders-${count}`])) === NONE) count++
  t.ok(count >= 10)
  t.equal((await h.commit(producer)).errorCode, NONE)
  t.equal(h.state(), 'CompleteCommit 1000:1')
})

const commitOf = ({ producerId, producerEpoch }: { producerId: number; producerEpoch: number }) => ({
  transactionalId: 't',
  producerId,
  producerEpoch,
  isCommit: true,
  clientVersion: 2 as const,
})

t.test(
  'an application that fills the memory budget gets no new transactional ids until some expire, but other ids work',
  async (t) => {
    const h = await Harness.start({ heapBytes: 8 * 1024 * 1024, config: { 'transactional.id.expiration.ms': 60_000 } })
    const producer = await h.init()
    const initLong = async (index: number) => (await h.init(undefined, 60_000, String(index).padEnd(30_000))).errorCode
    const codes = []
    for (let index = 0; index < 14; index++) codes.push(await initLong(index))
    t.same(codes, [...new Array(13).fill(NONE), ErrorCode.POLICY_VIOLATION])
    t.equal((await h.init(undefined, 60_000, 'modest')).errorCode, NONE)
    t.equal(await h.add(producer, ['orders-0']), NONE)
    t.equal((await h.commit(producer)).errorCode, NONE)
    t.equal(await initLong(0), NONE)
    await h.time.run(3_600_000)
    t.equal(await initLong(13), NONE)
  },
)
