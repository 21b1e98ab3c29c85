import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { initProducerId } from '../../src/api/22-init-producer-id.ts'
import { ANONYMOUS } from '../../src/security/principal.ts'
import { batchOf, TestBroker, versionsOf } from './harness.ts'
import { TestProducer } from './test-producer.ts'

t.test('InitProducerId', async (t) => {
  const broker = await TestBroker.start(t, { topics: { t: {} } })
  const ask = (
    version: number,
    body: { transactionalId?: string | null; producerId?: bigint; producerEpoch?: number } = {},
  ) => broker.send(API_KEY.INIT_PRODUCER_ID, version, { transactionalId: null, transactionTimeoutMs: 1000, ...body })

  t.test('every request without a transactional id gets a new producer id with epoch 0', async (t) => {
    const ids = new Set<bigint>()
    for (const version of versionsOf(API_KEY.INIT_PRODUCER_ID)) {
      const { errorCode, producerId, producerEpoch } = await ask(version)
      t.equal(errorCode, 0)
      t.ok(producerId >= 0n)
      t.equal(producerEpoch, 0)
      ids.add(producerId)
      const sent = batchOf(['v'], { producerId: Number(producerId), producerEpoch, baseSequence: 0 })
      t.equal((await broker.produce('t', 0, sent)).errorCode, 0)
    }
    t.equal(ids.size, versionsOf(API_KEY.INIT_PRODUCER_ID).length)
  })

  t.test('producer ids stay unique when the broker needs several blocks of ids from the controller', async (t) => {
    const answers = await Promise.all(Array.from({ length: 2500 }, () => ask(4)))
    t.equal(new Set(answers.map(({ producerId }) => producerId)).size, 2500)
  })

  t.test(
    'a request fails if the transactional id is empty, if only one of producer id and epoch is set, or if the broker is not the coordinator of the transactional id',
    async (t) => {
      t.match(await ask(4, { transactionalId: '' }), {
        errorCode: ErrorCode.INVALID_REQUEST,
        producerId: -1n,
        producerEpoch: -1,
      })
      t.equal((await ask(4, { producerId: 5n })).errorCode, ErrorCode.INVALID_REQUEST)
      t.equal((await ask(4, { producerEpoch: 5 })).errorCode, ErrorCode.INVALID_REQUEST)
      t.equal((await ask(4, { transactionalId: 'x' })).errorCode, ErrorCode.NOT_COORDINATOR, 'without FindCoordinator')
    },
  )
})

t.test(
  'InitProducerId for a known transactional id increments the producer epoch, which fences producers with an older epoch',
  async (t) => {
    const broker = await TestBroker.start(t)
    for (const version of versionsOf(API_KEY.INIT_PRODUCER_ID)) {
      const { transactionalId, producerId, producerEpoch } = await TestProducer.start(broker, `x${version}`)
      const ask = (producer = {}, transactionTimeoutMs = 1000) =>
        broker.send(API_KEY.INIT_PRODUCER_ID, version, { transactionalId, transactionTimeoutMs, ...producer })
      t.match(await ask(), { errorCode: 0, producerId, producerEpoch: producerEpoch + 1 })
      t.match(await ask({}, 900_001), { errorCode: ErrorCode.INVALID_TRANSACTION_TIMEOUT, producerId: -1n })
      if (version < 3) continue
      t.match(await ask({ producerId, producerEpoch: producerEpoch + 1 }), { errorCode: 0 })
      const fenced = version < 4 ? ErrorCode.INVALID_PRODUCER_EPOCH : ErrorCode.PRODUCER_FENCED
      t.match(await ask({ producerId, producerEpoch }), { errorCode: fenced, producerEpoch: -1 })
    }
  },
)

t.test('InitProducerId fails with a retriable error if the controller allocates no ids', async (t) => {
  const request = { transactionalId: null, transactionTimeoutMs: 1000, producerId: -1n, producerEpoch: -1 }
  const context = {
    apiVersion: 4,
    clientId: '',
    connection: { listener: 'PLAINTEXT', remote: { host: '', port: 0 }, principal: ANONYMOUS },
  }
  for (const code of [ErrorCode.REQUEST_TIMED_OUT, ErrorCode.STALE_BROKER_EPOCH]) {
    const producerIds = { next: () => Promise.reject(new ProtocolError(code)) }
    const answer = async () => initProducerId({ producerIds } as never).handle(request, context)
    await t.rejects(answer(), { code: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS })
  }
})
