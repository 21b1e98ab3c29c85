import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { buildMarker } from '../../protocol/records/control.ts'
import type { TransactionPartitions, TransactionPartitionsRequest } from '../../src/replica/replica-manager.ts'
import type { AppendRequest, ProduceResult } from '../../src/replica/types.ts'
import { batch, loadLogs, World, type WorldOptions } from './world.ts'

/**
 * These are the Produce versions under test. From v12 on, the leader itself adds a partition to the transaction. In v10
 * and v11 the leader only verifies that the client has added the partition.
 */
const [ADDS, VERIFIES, VERIFIES_OLD] = [12, 11, 10]

interface Question extends TransactionPartitionsRequest {
  readonly kind: 'add' | 'verify'
  answer(...codes: ErrorCode[]): void
  fail(): void
}

/** Fake transaction coordinators, whose responses the test supplies. */
class Coordinators implements TransactionPartitions {
  readonly questions: Question[] = []

  add(request: TransactionPartitionsRequest): Promise<readonly ErrorCode[]> {
    return this.#ask('add', request)
  }

  verify(request: TransactionPartitionsRequest): Promise<readonly ErrorCode[]> {
    return this.#ask('verify', request)
  }

  #ask(kind: Question['kind'], request: TransactionPartitionsRequest): Promise<readonly ErrorCode[]> {
    return new Promise((resolve, reject) => {
      const fail = () => reject(new Error('connection lost'))
      this.questions.push({ ...request, kind, answer: (...codes) => resolve(codes), fail })
    })
  }
}

class TransactionWorld extends World {
  readonly coordinators: Coordinators

  static override async start(options: WorldOptions = {}): Promise<TransactionWorld> {
    const coordinators = new Coordinators()
    return new TransactionWorld(await loadLogs({ ...options, coordinators }), coordinators)
  }

  constructor(loaded: Awaited<ReturnType<typeof loadLogs>>, coordinators: Coordinators) {
    super(loaded)
    this.coordinators = coordinators
    this.createTopic('t', { partitions: 2 })
  }

  /** Sends one batch of a transaction to each partition, by default to partition 0. */
  send(baseSequence: number, { partitions = [0], producerEpoch = 0, ...more }: Sending = {}): Promise<ProduceResult[]> {
    const records = () => batch(['v'], { producerId: 7, producerEpoch, baseSequence, isTransactional: true })
    const entries = partitions.map((partition) => ({ partition, records: records() }))
    return this.append(entries, { transactionalId: 'mine', apiVersion: ADDS, ...more })
  }

  async end(producerEpoch: number, coordinatorEpoch = 0, transactionVersion = 0): Promise<ErrorCode> {
    const records = buildMarker({ producerId: 7, producerEpoch, isCommit: true, coordinatorEpoch, timestamp: 0 })
    const ended = this.append([{ records }], { origin: 'coordinator', transactionVersion })
    await this.time.settle()
    return (await ended)[0]!.errorCode
  }

  /** Answers the leader's next request to the transaction coordinator, and returns that request. */
  async answer(...codes: ErrorCode[]): Promise<Question> {
    await this.time.settle()
    const question = this.coordinators.questions.shift()!
    question.answer(...codes)
    await this.time.settle()
    return question
  }
}

interface Sending extends Partial<Omit<AppendRequest, 'entries'>> {
  partitions?: number[]
  producerEpoch?: number
}

const OK = { errorCode: ErrorCode.NONE, errorMessage: null }

t.test('a partition leader sends AddPartitionsToTxn only for the first batch of each transaction', async (t) => {
  const w = await TransactionWorld.start()
  const first = w.send(0, { partitions: [0, 1] })
  const { kind, transactionalId, producerId, producerEpoch, partitions } = await w.answer(0, 0)
  t.strictSame([kind, transactionalId, producerId, producerEpoch], ['add', 'mine', 7, 0])
  t.match(partitions, [
    { topic: 't', partition: 0 },
    { topic: 't', partition: 1 },
  ])
  t.match(await first, [OK, OK])
  const second = w.send(1)
  await w.time.settle()
  t.match(await second, [OK])
  t.equal(w.coordinators.questions.length, 0, 'the transaction is open in the partition')
  t.equal(await w.end(0), ErrorCode.NONE)
  void w.send(2)
  await w.time.settle()
  t.match(w.coordinators.questions, [{ kind: 'add' }], 'the next transaction')
})

t.test(
  'a transactional batch in Produce v11 or earlier is refused if the client has not added the partition to its transaction',
  async (t) => {
    for (const [apiVersion, errorCode] of [
      [VERIFIES_OLD, ErrorCode.INVALID_TXN_STATE],
      [VERIFIES, ErrorCode.TRANSACTION_ABORTABLE],
    ] as const) {
      const w = await TransactionWorld.start()
      const sent = w.send(0, { partitions: [0, 1], apiVersion })
      const { kind } = await w.answer(ErrorCode.TRANSACTION_ABORTABLE, ErrorCode.NONE)
      t.equal(kind, 'verify')
      t.match(await sent, [{ errorCode, baseOffset: -1 }, OK], `v${apiVersion}`)
      t.strictSame([w.partition('t').log.logEndOffset, w.partition('t', 1).log.logEndOffset], [0, 1])
    }
  },
)

t.test(
  'a leader translates errors from the transaction coordinator into errors that producers can handle in a Produce response',
  async (t) => {
    const { NOT_ENOUGH_REPLICAS } = ErrorCode
    const cases: [answer: ErrorCode, verifies: ErrorCode, adds: ErrorCode][] = [
      [ErrorCode.PRODUCER_FENCED, ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.INVALID_PRODUCER_EPOCH],
      [
        ErrorCode.INVALID_PRODUCER_ID_MAPPING,
        ErrorCode.INVALID_PRODUCER_ID_MAPPING,
        ErrorCode.INVALID_PRODUCER_ID_MAPPING,
      ],
      [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.INVALID_TXN_STATE, ErrorCode.INVALID_TXN_STATE],
      [ErrorCode.NOT_COORDINATOR, NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS],
      [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS],
      [ErrorCode.COORDINATOR_NOT_AVAILABLE, NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS],
    ]
    for (const [answer, ...wanted] of cases) {
      const w = await TransactionWorld.start()
      for (const [index, apiVersion] of [VERIFIES, ADDS].entries()) {
        const sent = w.send(0, { apiVersion })
        await w.answer(answer)
        t.match(await sent, [{ errorCode: wanted[index] }], `${answer} in v${apiVersion}`)
      }
    }
    const w = await TransactionWorld.start()
    const sent = w.send(0)
    await w.time.settle()
    w.coordinators.questions[0]!.fail()
    await w.time.settle()
    t.match(await sent, [{ errorCode: NOT_ENOUGH_REPLICAS, errorMessage: /not available/ }], 'connection lost')
  },
)

t.test(
  'a partition leader retries AddPartitionsToTxn for up to 100 ms if the coordinator answers CONCURRENT_TRANSACTIONS',
  async (t) => {
    const w = await TransactionWorld.start()
    const sent = w.send(0)
    await w.answer(ErrorCode.CONCURRENT_TRANSACTIONS)
    t.equal(w.coordinators.questions.length, 0)
    await w.time.run(20)
    await w.answer(ErrorCode.NONE)
    t.match(await sent, [OK])

    const late = await TransactionWorld.start()
    const refused = late.send(0)
    for (let attempt = 0; attempt < 6; attempt++) {
      await late.answer(ErrorCode.CONCURRENT_TRANSACTIONS)
      await late.time.run(20)
    }
    t.match(await refused, [{ errorCode: ErrorCode.CONCURRENT_TRANSACTIONS }])
    t.equal(late.coordinators.questions.length, 0)

    const older = late.send(0, { apiVersion: VERIFIES })
    await late.answer(ErrorCode.CONCURRENT_TRANSACTIONS)
    t.match(await older, [{ errorCode: ErrorCode.NOT_ENOUGH_REPLICAS }], 'an older client is told at once')
  },
)

t.test(
  'the requests of a producer keep their order while the leader waits for the transaction coordinator',
  async (t) => {
    const w = await TransactionWorld.start()
    const sent = [w.send(0), w.send(1), w.send(2)]
    const plain = w.produce(batch(['other']))
    t.match(await plain, { baseOffset: 0 }, 'other producers do not wait')
    await w.answer(ErrorCode.NONE)
    t.match((await Promise.all(sent)).flat(), [{ baseOffset: 1 }, { baseOffset: 2 }, { baseOffset: 3 }])
    t.equal(w.coordinators.questions.length, 0)
  },
)

t.test("a failed request does not keep the producer's next request from being handled", async (t) => {
  const w = await TransactionWorld.start()
  const [refused, next] = [w.send(0), w.send(0)]
  await w.answer(ErrorCode.NOT_COORDINATOR)
  await w.answer(ErrorCode.NONE)
  t.match(await refused, [{ errorCode: ErrorCode.NOT_ENOUGH_REPLICAS }])
  t.match(await next, [OK])
})

t.test('a batch that arrives after the end of its transaction is refused', async (t) => {
  const w = await TransactionWorld.start()
  const sent = w.send(0, { apiVersion: VERIFIES })
  await w.time.settle()
  t.equal(await w.end(0), ErrorCode.NONE, 'the transaction ends while the coordinator is asked')
  await w.answer(ErrorCode.NONE)
  t.match(await sent, [{ errorCode: ErrorCode.INVALID_TXN_STATE }])
})

t.test(
  "a partition leader verifies a transactional write again if the producer's previous transaction ends during the verification",
  async (t) => {
    const w = await TransactionWorld.start()
    const sent = w.send(0, { producerEpoch: 1 })
    await w.time.settle()
    t.equal(await w.end(1, 0, 2), ErrorCode.NONE, 'the marker has the epoch of the next transaction')
    await w.answer(ErrorCode.NONE)
    await w.time.run(1)
    t.equal((await w.answer(ErrorCode.NONE)).kind, 'add', 'asks again')
    t.match(await sent, [OK])
  },
)

t.test('a leader refuses a fenced producer without asking the transaction coordinator', async (t) => {
  const w = await TransactionWorld.start()
  t.equal(await w.end(5), ErrorCode.NONE)
  const sent = w.send(0, { producerEpoch: 4 })
  await w.time.settle()
  t.match(await sent, [{ errorCode: ErrorCode.INVALID_PRODUCER_EPOCH }])
  t.equal(w.coordinators.questions.length, 0)
})

t.test(
  'a transaction marker is refused if it comes from a former coordinator or belongs to an earlier transaction',
  async (t) => {
    const w = await TransactionWorld.start()
    t.equal(await w.end(3, 7), ErrorCode.NONE)
    t.equal(await w.end(3, 6), ErrorCode.TRANSACTION_COORDINATOR_FENCED)
    t.equal(await w.end(2, 7), ErrorCode.INVALID_PRODUCER_EPOCH)
    void w.send(0, { producerEpoch: 3 })
    await w.answer(ErrorCode.NONE)
    t.equal(await w.end(3, 7, 2), ErrorCode.INVALID_PRODUCER_EPOCH, 'in version 2 a marker increases the epoch')
    t.equal(await w.end(4, 7, 2), ErrorCode.NONE)
  },
)

t.test(
  'with transaction.partition.verification.enable=false, a leader skips verification for Produce v11 and earlier, but still adds the partition to the transaction for v12 and later',
  async (t) => {
    const w = await TransactionWorld.start({ config: { 'transaction.partition.verification.enable': false } })
    const older = w.send(0, { apiVersion: VERIFIES })
    await w.time.settle()
    t.match(await older, [OK])
    t.equal(w.coordinators.questions.length, 0)
    const newer = w.send(0, { partitions: [1] })
    t.equal((await w.answer(ErrorCode.NONE)).kind, 'add')
    t.match(await newer, [OK])
  },
)

t.test(
  'in a transactional Produce request, the partitions that this broker does not lead are refused, and the other partitions are added to the transaction',
  async (t) => {
    const w = await TransactionWorld.start()
    w.change('t', 0, { leader: 2 })
    const sent = w.send(0, { partitions: [0, 1, 9] })
    t.match((await w.answer(ErrorCode.NONE)).partitions, [{ partition: 1 }])
    t.match(await sent, [
      { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, currentLeader: { leaderId: 2 } },
      OK,
      { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
    ])
  },
)

t.test('a request with batches of two producers fails with INVALID_PRODUCER_ID_MAPPING', async (t) => {
  const w = await TransactionWorld.start()
  const entries = [1, 2].map((producerId, partition) => ({
    partition,
    records: batch(['v'], { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true }),
  }))
  const errorCode = ErrorCode.INVALID_PRODUCER_ID_MAPPING
  t.match(await w.append(entries, { transactionalId: 'mine' }), [{ errorCode }, { errorCode }])
})

t.test('a malformed batch is refused before its partition is added to the transaction', async (t) => {
  const w = await TransactionWorld.start()
  const records = batch(['v'], { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  const sent = w.append([{ records: Buffer.concat([records, records]) }], { transactionalId: 'mine' })
  t.match(await sent, [{ errorCode: ErrorCode.INVALID_RECORD }])
  const unreadable = Buffer.from(records)
  unreadable.writeInt8(9, 16)
  const both = w.append([{ records: unreadable }, { records, partition: 1 }], { transactionalId: 'mine' })
  t.match(await both, [{ errorCode: ErrorCode.CORRUPT_MESSAGE }, { errorCode: ErrorCode.CORRUPT_MESSAGE }])
  t.equal(w.coordinators.questions.length, 0)
})

t.test(
  'a batch without a producer id is appended beside the batches of a transaction, and does not join it',
  async (t) => {
    const w = await TransactionWorld.start()
    const records = batch(['v'], { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true })
    const sent = w.append([{ records: batch(['plain']) }, { partition: 1, records }], {
      transactionalId: 'mine',
      apiVersion: ADDS,
    })
    t.match((await w.answer(ErrorCode.NONE)).partitions, { length: 1, 0: { partition: 1 } })
    t.match(await sent, [{ errorCode: ErrorCode.NONE }, { errorCode: ErrorCode.NONE }])
  },
)
