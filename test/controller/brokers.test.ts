import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { registerBroker } from '../../src/controller/broker-registration.ts'
import { freshFeatureRecords } from '../../src/controller/features.ts'
import { EMPTY_IMAGE, type MetadataImage } from '../../src/metadata/image.ts'
import {
  CLUSTER_ID,
  clusterOf,
  contextOf,
  controllerOver,
  createRequest,
  directoryOf,
  heartbeatOf,
  incarnationOf,
  ManualLog,
  newTopic,
  registrationOf,
  replayed,
  withoutElr,
} from './harness.ts'

const fresh = replayed(EMPTY_IMAGE, freshFeatureRecords())

function register(
  image: MetadataImage,
  request: ReturnType<typeof registrationOf>,
  { live = false, version = 4 } = {},
) {
  const context = { ...contextOf(), clusterId: CLUSTER_ID, kraftVersion: 1, isLive: () => live }
  return registerBroker(image, request, version, context)
}

t.test('a new broker is fenced, and its broker epoch is the next offset of the metadata log', async (t) => {
  const { records, response } = register(fresh, registrationOf(1))
  t.match(response, { errorCode: ErrorCode.NONE, brokerEpoch: 100n })
  t.equal(records.length, 1)
  t.match(records[0], { type: 'RegisterBrokerRecord', version: 4, value: { brokerEpoch: 100n, fenced: true } })
  t.match(replayed(fresh, records).cluster.brokers.get(1), { epoch: 100, logDirs: [directoryOf(1)], rack: null })
})

t.test('invalid registrations are refused', async (t) => {
  const image = clusterOf(1, 2)
  const code = (change: object, options = {}) =>
    register(image, { ...registrationOf(3), ...change }, options).response.errorCode
  t.equal(code({}), ErrorCode.NONE)
  t.equal(code({ clusterId: 'other' }), ErrorCode.INCONSISTENT_CLUSTER_ID)
  t.equal(code({ brokerId: 1 }, { live: true }), ErrorCode.DUPLICATE_BROKER_REGISTRATION)
  t.equal(
    code({ brokerId: 1, incarnationId: incarnationOf(1) }, { live: true }),
    ErrorCode.NONE,
    'the same incarnation',
  )
  t.equal(code({ isMigratingZkBroker: true }), ErrorCode.BROKER_ID_NOT_REGISTERED)
  t.equal(code({ logDirs: [] }), ErrorCode.INVALID_REGISTRATION)
  t.equal(code({ logDirs: [directoryOf(3), directoryOf(3)] }), ErrorCode.INVALID_REGISTRATION)
  t.equal(code({ logDirs: ['AAAAAAAAAAAAAAAAAAAAAQ'] }), ErrorCode.INVALID_REGISTRATION, 'reserved')
  t.equal(code({ logDirs: [directoryOf(2)] }), ErrorCode.INVALID_REGISTRATION, 'of another broker')
  const without = (name: string) => registrationOf(3).features.filter((feature) => feature.name !== name)
  t.equal(code({ features: without('metadata.version') }), ErrorCode.INVALID_REGISTRATION)
  t.equal(code({ features: without('eligible.leader.replicas.version') }), ErrorCode.UNSUPPORTED_VERSION)
  t.equal(code({ features: without('kraft.version') }), ErrorCode.UNSUPPORTED_VERSION)
  t.strictSame(register(image, { ...registrationOf(3), clusterId: 'other' }).records, [], 'no records')
})

t.test(
  'a broker that registers again with the same incarnation id keeps its epoch but updates rack and listeners',
  async (t) => {
    const image = clusterOf(1)
    const again = { ...registrationOf(1), rack: 'r', listeners: [] }
    const { records, response } = register(image, again)
    t.equal(response.brokerEpoch, 1n)
    t.match(replayed(image, records).cluster.brokers.get(1), { epoch: 1, fenced: false, rack: 'r', endpoints: [] })
  },
)

/**
 * Creates a controller whose metadata log commits only on demand. The returned `settle(operation)` commits the log and
 * awaits the operation.
 */
async function node(image?: MetadataImage) {
  const log = new ManualLog()
  const controller = controllerOver(log, image ? { image } : {})
  const settle = async <T>(operation: Promise<T>): Promise<T> => {
    log.commit()
    return operation
  }
  if (!image) await settle(controller.activate(freshFeatureRecords(), false))
  return { log, controller, settle }
}

/**
 * Reduces metadata records to their type and the fields that they change, for easy comparison. Topic ids, broker ids
 * and broker epochs are left out.
 */
const summaryOf = (records: readonly MetadataRecord[]) =>
  records
    .filter(({ type }) => type !== 'ProducerIdsRecord')
    .map(({ type, value }) => {
      const said = Object.entries(value).filter(([key, field]) => {
        if (['topicId', 'brokerId', 'brokerEpoch'].includes(key)) return false
        return !(
          field === null ||
          (key === 'leader' && field === -2) ||
          (key === 'leaderRecoveryState' && field === -1)
        )
      })
      return { type: type.replace('Record', ''), ...Object.fromEntries(said) }
    })

/** Returns a controller with one live broker and one topic. */
async function running() {
  const { log, controller, settle } = await node()
  const first = await settle(controller.registerBroker(registrationOf(1), 4))
  const epoch = first.brokerEpoch!
  await settle(controller.brokerHeartbeat(heartbeatOf(1, epoch, log.nextOffset)))
  await settle(controller.createTopics(createRequest(newTopic('t'))))
  return { log, controller, settle, epoch, mark: log.records.length }
}

t.test(
  'a broker is unfenced once its heartbeat shows that the broker has applied the metadata log up to its own registration record',
  async (t) => {
    const { log, controller, settle } = await node()
    const { brokerEpoch = -1n } = await settle(controller.registerBroker(registrationOf(1), 4))
    const at = log.nextOffset - 1
    const behind = await settle(controller.brokerHeartbeat(heartbeatOf(1, brokerEpoch, at - 1)))
    t.match(behind, { isCaughtUp: false, isFenced: true, shouldShutDown: false })
    const waiting = await settle(controller.brokerHeartbeat(heartbeatOf(1, brokerEpoch, at, { fence: true })))
    t.match(waiting, { isCaughtUp: true, isFenced: true })
    const live = await settle(controller.brokerHeartbeat(heartbeatOf(1, brokerEpoch, at)))
    t.match(live, { isCaughtUp: true, isFenced: false })
    t.match(log.records.at(-1), { type: 'BrokerRegistrationChangeRecord', version: 0, value: { fenced: -1 } })
    t.equal(controller.image.cluster.brokers.get(1)!.fenced, false)
  },
)

t.test('a heartbeat from an unknown broker, or with a wrong broker epoch, is refused', async (t) => {
  const { controller, settle, epoch } = await running()
  for (const request of [heartbeatOf(9, 1n, 0), heartbeatOf(1, epoch + 1n, 0)]) {
    t.equal((await settle(controller.brokerHeartbeat(request))).errorCode, ErrorCode.STALE_BROKER_EPOCH)
  }
})

// The following tests expect the metadata records that Apache Kafka 4.3.0 writes in the same situation.

t.test(
  'after an unclean restart the last known leader is elected, and its leader recovery state is RECOVERING',
  async (t) => {
    const { log, controller: former, settle, mark } = await running()
    const duplicate = await settle(former.registerBroker(registrationOf(1, 1), 4))
    t.equal(duplicate.errorCode, ErrorCode.DUPLICATE_BROKER_REGISTRATION, 'the former process is still live')
    const controller = controllerOver(log, { image: former.image, isOnlyVoter: true })
    await controller.activate([], false)
    const { brokerEpoch = -1n } = await settle(controller.registerBroker(registrationOf(1, 1), 4))
    await settle(controller.brokerHeartbeat(heartbeatOf(1, brokerEpoch, log.nextOffset)))
    t.match(summaryOf(log.records.slice(mark)), [
      { type: 'PartitionChange', partitionId: 0, isr: [], leader: -1, lastKnownElr: [1] },
      { type: 'RegisterBroker', fenced: true },
      { type: 'BrokerRegistrationChange', fenced: -1 },
      { type: 'PartitionChange', isr: [1], leader: 1, leaderRecoveryState: 1, lastKnownElr: [] },
    ])
    const partition = controller.image.topics.byName.get('t')!.partitions.get(0)
    t.match(partition, { leader: 1, leaderEpoch: 2, partitionEpoch: 2, isr: [1], lastKnownElr: [] })
    t.equal(brokerEpoch, BigInt(mark), 'the broker epoch is the offset of the first record of the registration')
  },
)

t.test(
  "an oversized broker registration is refused, and leaves the broker's existing heartbeat session unchanged",
  async (t) => {
    const { log, controller, settle, epoch } = await running()
    const listeners = Array.from({ length: 300 }, (_, i) => ({
      name: `L${i}`,
      host: 'x'.repeat(30_000),
      port: 9092,
      securityProtocol: 0,
    }))
    await t.rejects(controller.registerBroker({ ...registrationOf(1), listeners }, 4), {
      code: ErrorCode.POLICY_VIOLATION,
    })
    const reply = await settle(controller.brokerHeartbeat(heartbeatOf(1, epoch, log.nextOffset - 1)))
    t.match(reply, { isCaughtUp: true, isFenced: false })
  },
)

t.test(
  'a delayed registration request cannot replace the registration of a broker that is still starting',
  async (t) => {
    const { log, controller, settle } = await node()
    const { brokerEpoch = -1n } = await settle(controller.registerBroker(registrationOf(1, 1), 4))
    const late = await settle(controller.registerBroker(registrationOf(1, 0), 4))
    t.equal(late.errorCode, ErrorCode.DUPLICATE_BROKER_REGISTRATION)
    const heartbeat = heartbeatOf(1, brokerEpoch, log.nextOffset, { fence: true })
    t.match(await settle(controller.brokerHeartbeat(heartbeat)), { errorCode: ErrorCode.NONE, isFenced: true })
    const leave = heartbeatOf(1, brokerEpoch, log.nextOffset, { shutDown: true })
    t.match(await settle(controller.brokerHeartbeat(leave)), { shouldShutDown: true })
    const next = await settle(controller.registerBroker(registrationOf(1, 2), 4))
    t.equal(next.errorCode, ErrorCode.NONE, 'after the shutdown')
  },
)

t.test('in a controlled shutdown a broker loses leadership before it is fenced', async (t) => {
  const { log, controller, settle, epoch, mark } = await running()
  const leaving = () => settle(controller.brokerHeartbeat(heartbeatOf(1, epoch, log.nextOffset, { shutDown: true })))
  t.match(await leaving(), { isFenced: false, shouldShutDown: false })
  t.match(await leaving(), { isFenced: true, shouldShutDown: true })
  t.match(summaryOf(log.records.slice(mark)), [
    { type: 'BrokerRegistrationChange', inControlledShutdown: 1 },
    { type: 'PartitionChange', isr: [], leader: -1, eligibleLeaderReplicas: [1], lastKnownElr: [1] },
    { type: 'BrokerRegistrationChange', fenced: 1 },
  ])
})

t.test(
  'after a clean restart the leader is elected from the ELR, and its leader recovery state is RECOVERED',
  async (t) => {
    const { log, controller, settle, epoch } = await running()
    for (let i = 0; i < 2; i++) {
      await settle(controller.brokerHeartbeat(heartbeatOf(1, epoch, log.nextOffset, { shutDown: true })))
    }
    const mark = log.records.length
    const { brokerEpoch = -1n } = await settle(controller.registerBroker(registrationOf(1, 1, epoch), 4))
    await settle(controller.brokerHeartbeat(heartbeatOf(1, brokerEpoch, log.nextOffset)))
    t.match(summaryOf(log.records.slice(mark)), [
      { type: 'RegisterBroker', fenced: true },
      { type: 'BrokerRegistrationChange', fenced: -1 },
      { type: 'PartitionChange', isr: [1], leader: 1, eligibleLeaderReplicas: [], lastKnownElr: [] },
    ])
    t.equal(controller.image.topics.byName.get('t')!.partitions.get(0)!.leaderRecoveryState, 0)
  },
)

t.test('with ELR disabled, the last in-sync replica stays in the ISR', async (t) => {
  const image = withoutElr(clusterOf(1))
  const log = new ManualLog()
  const controller = controllerOver(log, { image })
  const settle = async <T>(operation: Promise<T>): Promise<T> => {
    log.commit()
    return operation
  }
  await settle(controller.createTopics(createRequest(newTopic('t'))))
  const mark = log.records.length
  const { brokerEpoch = -1n } = await settle(controller.registerBroker(registrationOf(1, 1), 4))
  await settle(controller.brokerHeartbeat(heartbeatOf(1, brokerEpoch, log.nextOffset)))
  t.match(summaryOf(log.records.slice(mark)), [
    { type: 'PartitionChange', leader: -1 },
    { type: 'RegisterBroker' },
    { type: 'BrokerRegistrationChange', fenced: -1 },
    { type: 'PartitionChange', leader: 1 },
  ])
  t.match(controller.image.topics.byName.get('t')!.partitions.get(0), { isr: [1], leader: 1, leaderEpoch: 2 })
})

t.test('a broker without partitions can shut down at once', async (t) => {
  const { log, controller, settle } = await node()
  const { brokerEpoch = -1n } = await settle(controller.registerBroker(registrationOf(1), 4))
  await settle(controller.brokerHeartbeat(heartbeatOf(1, brokerEpoch, log.nextOffset)))
  const reply = await settle(
    controller.brokerHeartbeat(heartbeatOf(1, brokerEpoch, log.nextOffset, { shutDown: true })),
  )
  t.match(reply, { isFenced: true, shouldShutDown: true })
})

t.test(
  'the cordoned log directories in a heartbeat are written to the metadata log only when they change',
  async (t) => {
    const { log, controller, settle, epoch } = await running()
    const beat = (cordonedLogDirs: string[]) =>
      settle(controller.brokerHeartbeat({ ...heartbeatOf(1, epoch, log.nextOffset), cordonedLogDirs }))
    const before = log.records.length
    await beat([])
    t.equal(log.records.length, before)
    await beat([directoryOf(1)])
    await beat([directoryOf(1)])
    t.equal(log.records.length, before + 1)
    t.match(log.records.at(-1), { version: 3, value: { cordonedLogDirs: [directoryOf(1)] } })
    const refused = await settle(controller.createTopics(createRequest(newTopic('x'))))
    t.equal(refused.topics[0]!.errorCode, ErrorCode.INVALID_REPLICATION_FACTOR)
  },
)
