import { setImmediate } from 'node:timers/promises'
import t from 'tap'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { AssertionFailure } from '../../src/base/assert.ts'
import { type Logger, silentLogger } from '../../src/base/logger.ts'
import { activationRecords, freshFeatureRecords } from '../../src/controller/features.ts'
import type { MetadataImage } from '../../src/metadata/image.ts'
import { record } from '../../src/metadata/record.ts'
import { createMemorySystem } from '../../src/testing/memory-system.ts'
import {
  clusterOf,
  controllerOver,
  createRequest,
  decisionConfig,
  heartbeatOf,
  ImmediateLog,
  ManualLog,
  newTopic,
  registrationOf,
} from './harness.ts'

/** Lets pending microtasks run, and then returns whether the promise has settled. */
async function isSettled(promise: Promise<unknown>): Promise<boolean> {
  let settled = false
  const mark = () => {
    settled = true
  }
  promise.then(mark, mark)
  for (let i = 0; i < 20; i++) await Promise.resolve()
  return settled
}

t.test('a new cluster gets its feature levels in one metadata transaction', async (t) => {
  const log = new ManualLog()
  const controller = controllerOver(log)
  const active = controller.activate(freshFeatureRecords(), false)
  t.equal(log.batches.length, 1)
  t.strictSame(
    log.records.map(({ type, value }) => [type, ...Object.values(value)]),
    [
      ['BeginTransactionRecord', 'Bootstrap records'],
      ['FeatureLevelRecord', 'metadata.version', 33],
      ['FeatureLevelRecord', 'eligible.leader.replicas.version', 1],
      ['FeatureLevelRecord', 'group.version', 1],
      ['FeatureLevelRecord', 'share.version', 2],
      ['FeatureLevelRecord', 'streams.version', 1],
      ['FeatureLevelRecord', 'transaction.version', 2],
      ['ConfigRecord', 4, '', 'min.insync.replicas', '1'],
      ['EndTransactionRecord'],
    ],
  )
  log.commit()
  await active
  t.equal(controller.image.features.metadataVersion, 33)
})

t.test(
  'if the log already has a metadata.version, a new controller aborts any open metadata transaction and writes no bootstrap records',
  async (t) => {
    t.strictSame(activationRecords(clusterOf(1), freshFeatureRecords(), 1, false), [])
    const aborts = activationRecords(clusterOf(1), freshFeatureRecords(), 1, true)
    t.strictSame(
      aborts.map(({ type }) => type),
      ['AbortTransactionRecord'],
    )
  },
)

t.test('a bootstrap.checkpoint with only metadata.version enables no other feature', async (t) => {
  const old = [record('FeatureLevelRecord', 0, { name: 'metadata.version', featureLevel: 7 })]
  t.strictSame(
    activationRecords({ ...clusterOf(), features: { levels: new Map(), metadataVersion: 0 } }, old, 1, false),
    old,
  )
})

t.test(
  'an operation is answered only when its metadata records are committed, but the next operation runs before that commit',
  async (t) => {
    const log = new ManualLog()
    const controller = controllerOver(log, { image: clusterOf(1) })
    const first = controller.createTopics(createRequest(newTopic('a')))
    const second = controller.createTopics(createRequest(newTopic('a'), newTopic('b')))
    t.ok(controller.image.topics.byName.has('a'), 'replayed before the commit')
    t.notOk(await isSettled(first))
    log.commit()
    t.match(await first, { topics: [{ name: 'a', errorCode: ErrorCode.NONE }] })
    t.match(await second, {
      topics: [
        { name: 'a', errorCode: ErrorCode.TOPIC_ALREADY_EXISTS },
        { name: 'b', errorCode: ErrorCode.NONE },
      ],
    })
  },
)

t.test(
  'an operation that writes no metadata records is answered only when the records of earlier operations are committed',
  async (t) => {
    const log = new ManualLog()
    const controller = controllerOver(log, { image: clusterOf(1) })
    const create = controller.createTopics(createRequest(newTopic('a')))
    const again = controller.createTopic({ name: 'a', numPartitions: 1, replicationFactor: 1, configs: [] })
    t.notOk(await isSettled(again), 'the topic is not committed yet')
    log.commit()
    await create
    t.equal((await again).errorCode, ErrorCode.TOPIC_ALREADY_EXISTS)
  },
)

t.test('CreateTopics returns REQUEST_TIMED_OUT after timeoutMs, but the topic may still be created', async (t) => {
  const system = createMemorySystem(1)
  const log = new ManualLog()
  const controller = controllerOver(log, { image: clusterOf(1), system })
  const request = { ...createRequest(newTopic('a')), timeoutMs: 100 }
  const create = controller.createTopics(request)
  system.time.advance(99)
  t.notOk(await isSettled(create))
  system.time.advance(1)
  t.match(await create, { topics: [{ name: 'a', errorCode: ErrorCode.REQUEST_TIMED_OUT }] })
  log.commit()
  t.ok(controller.image.topics.byName.has('a'))
})

t.test('the controller logs an unexpected error in a periodic task, and resigns', async (t) => {
  for (const [error, isUnexpected] of [
    [new AssertionFailure('impossible'), true],
    [new TypeError('a bug'), true],
    [new ProtocolError(ErrorCode.NOT_CONTROLLER), false],
  ] as const) {
    const system = createMemorySystem(1)
    const log = new ImmediateLog()
    const events: unknown[] = []
    const logger: Logger = { ...silentLogger, error: (_message, fields) => void events.push(fields?.error) }
    const onUnexpectedError = () => void events.push('resigned')
    await controllerOver(log, { image: clusterOf(2, 3), system, logger, onUnexpectedError }).activate([], false)
    log.append = () => {
      throw error
    }
    system.time.advance(decisionConfig['metadata.max.idle.interval.ms'])
    await setImmediate()
    t.strictSame(events, isUnexpected ? [error, 'resigned'] : [], error.name)
  }
})

t.test('producer ids are allocated in blocks of 1000 and never twice', async (t) => {
  const log = new ManualLog()
  const controller = controllerOver(log, { image: clusterOf(1) })
  const allocate = (brokerEpoch: bigint, brokerId = 1) => {
    const reply = controller.allocateProducerIds({ brokerId, brokerEpoch })
    log.commit()
    return reply
  }
  const { producerIdStart: first = 0n, ...block } = await allocate(1n)
  t.match(block, { errorCode: ErrorCode.NONE, producerIdLen: 1000 })
  t.match(await allocate(1n), { producerIdStart: first + 1000n })
  t.equal((await allocate(2n)).errorCode, ErrorCode.STALE_BROKER_EPOCH)
  t.equal((await allocate(1n, 7)).errorCode, ErrorCode.STALE_BROKER_EPOCH)
  const successor = controllerOver(log, { image: controller.image })
  const next = successor.allocateProducerIds({ brokerId: 1, brokerEpoch: 1n })
  log.commit()
  t.match(await next, { producerIdStart: first + 2000n })
})

t.test(
  'if a write to the metadata log fails, pending and later operations are sent to the next controller, and only onFault gets the cause',
  async (t) => {
    const log = new ManualLog()
    const faults: unknown[] = []
    const controller = controllerOver(log, { image: clusterOf(1), onFault: (cause) => faults.push(cause) })
    const waiting = controller.createTopics(createRequest(newTopic('a')))
    const broken = new Error('the disk is gone')
    log.fail(broken)
    await t.rejects(waiting, { code: ErrorCode.NOT_CONTROLLER })
    await t.rejects(controller.createTopics(createRequest(newTopic('b'))), { code: ErrorCode.NOT_CONTROLLER })
    t.strictSame(faults, [broken])
  },
)

t.test(
  'a broker that sends no heartbeat within the session timeout is fenced, and a broker with the same id can then register',
  async (t) => {
    const system = createMemorySystem(1)
    const log = new ManualLog()
    const controller = controllerOver(log, { image: clusterOf(2, 3), system })
    const settle = async <T>(operation: Promise<T>): Promise<T> => {
      log.commit()
      return operation
    }
    await settle(controller.activate([], false))
    t.equal(
      await settle(controller.fenceSilentBroker()),
      false,
      'brokers have one session timeout to contact a new controller',
    )
    system.time.advance(8999)
    await settle(controller.brokerHeartbeat(heartbeatOf(3, 3n, 0)))
    t.match(await settle(controller.registerBroker(registrationOf(2, 1), 4)), {
      errorCode: ErrorCode.DUPLICATE_BROKER_REGISTRATION,
    })
    system.time.advance(1)
    t.equal(await settle(controller.fenceSilentBroker()), true)
    t.equal(await settle(controller.fenceSilentBroker()), false)
    const fenced = (image: MetadataImage) => [...image.cluster.brokers.values()].map((broker) => broker.fenced)
    t.strictSame(fenced(controller.image), [true, false])
    t.equal((await settle(controller.registerBroker(registrationOf(2, 1), 4))).errorCode, ErrorCode.NONE)
  },
)

t.test('a controller registration is stored in the metadata image', async (t) => {
  const log = new ManualLog()
  const controller = controllerOver(log, { image: clusterOf() })
  const { listeners, features, incarnationId } = registrationOf(1)
  const request = { controllerId: 1, incarnationId, zkMigrationReady: false, listeners, features }
  const reply = controller.registerController(request)
  log.commit()
  t.equal((await reply).errorCode, ErrorCode.NONE)
  t.match(controller.image.cluster.controllers.get(1), { id: 1, incarnationId })
})

t.test('a refused connection fences no broker whose heartbeats have come through a proxy', async (t) => {
  for (const isProxied of [true, false]) {
    const controller = controllerOver(new ImmediateLog(), { image: clusterOf(1, 2) })
    const broker = () => controller.image.cluster.brokers.get(2)!
    const closed = { isOpen: false, isProxied } as never
    await controller.brokerHeartbeat(heartbeatOf(2, BigInt(broker().epoch), controller.image.offset), closed)
    await controller.fenceEndedBroker(broker(), Number.POSITIVE_INFINITY)
    t.equal(broker().fenced, !isProxied)
  }
})
