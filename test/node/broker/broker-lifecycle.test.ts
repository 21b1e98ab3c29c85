import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { type LogFields, silentLogger } from '../../../src/base/logger.ts'
import { SUPPORTED_FEATURES } from '../../../src/metadata/features.ts'
import { Connector } from '../../../src/net/connector.ts'
import { BrokerLifecycle } from '../../../src/node/broker/broker-lifecycle.ts'
import { ControllerChannel } from '../../../src/node/controller-channel.ts'
import { createMemorySystem } from '../../../src/testing/memory-system.ts'
import { CLUSTER_ID, directoryOf } from '../../controller/harness.ts'

const SELF = 1

/**
 * Creates a broker's lifecycle manager with a fake controller, which answers each heartbeat after `answerMs`. A test
 * can change the controller's answers by setting the fields of the returned `heartbeat` object.
 */
function createLifecycle({ answerMs = 0 } = {}) {
  const system = createMemorySystem(1)
  const warnings: LogFields[] = []
  const heartbeat = { errorCode: ErrorCode.NONE as number, isCaughtUp: true, shouldShutDown: false }
  const shutdownHeartbeats: number[] = []
  const heartbeats: number[] = []
  const answerTo = async ({ wantFence, wantShutDown }: { wantFence: boolean; wantShutDown: boolean }) => {
    if (wantShutDown) shutdownHeartbeats.push(system.time.monotonicMs())
    heartbeats.push(system.time.monotonicMs())
    if (answerMs > 0) await new Promise<void>((resolve) => system.time.after(answerMs, resolve))
    return { ...heartbeat, isFenced: wantFence }
  }
  const channel = new ControllerChannel({
    system: { ...system, clock: system.time, timers: system.time },
    nodeId: SELF,
    clientId: 'test',
    connector: new Connector(system),
    leader: () => ({ id: SELF, endpoint: undefined }),
    callLocal: async (key, body) =>
      key === API_KEY.BROKER_REGISTRATION ? { errorCode: ErrorCode.NONE, brokerEpoch: 7n } : answerTo(body as never),
  })
  const lifecycle = new BrokerLifecycle({
    system: { ...system, clock: system.time, timers: system.time },
    logger: { ...silentLogger, warn: (_, fields) => warnings.push(fields!) },
    channel,
    config: {
      'broker.heartbeat.interval.ms': 2000,
      'broker.session.timeout.ms': 9000,
      'initial.broker.registration.timeout.ms': 60_000,
    },
    nodeId: SELF,
    clusterId: CLUSTER_ID,
    features: SUPPORTED_FEATURES,
    rack: null,
    logDirs: [directoryOf(SELF)],
    previousBrokerEpoch: () => -1n,
    metadataOffset: () => 0,
    logEnds: () => [],
    health: () => null,
    onSteppedBack: () => {},
    offlineLogDirs: () => [],
    cordonedLogDirs: () => [],
  })
  return { lifecycle, heartbeat, heartbeats, shutdownHeartbeats, warnings, time: system.time }
}

t.test('a running broker that was unregistered warns once that its heartbeats are refused', async (t) => {
  const { lifecycle, heartbeat, warnings, time } = createLifecycle()
  const joined = lifecycle.register([]).then(() => lifecycle.unfence())
  await time.run(100)
  await joined
  await time.run(10_000)
  t.strictSame(warnings, [])
  heartbeat.errorCode = ErrorCode.STALE_BROKER_EPOCH
  await time.run(60_000)
  t.strictSame(warnings, [{ error: 'STALE_BROKER_EPOCH', epoch: 7 }])
  heartbeat.errorCode = ErrorCode.NONE
  await time.run(10_000)
  heartbeat.errorCode = ErrorCode.STALE_BROKER_EPOCH
  await time.run(10_000)
  t.equal(warnings.length, 2, 'again after a heartbeat was accepted')
  lifecycle.stop()
})

t.test('the time spent waiting for a heartbeat response counts towards the heartbeat interval', async (t) => {
  for (const [answerMs, intervalMs] of [
    [1500, 2000],
    [4000, 4000],
  ] as const) {
    const { lifecycle, heartbeats, time } = createLifecycle({ answerMs })
    const joined = lifecycle.register([]).then(() => lifecycle.unfence())
    await time.run(30_000)
    await joined
    t.equal(Math.round(heartbeats.at(-1)! - heartbeats.at(-2)!), intervalMs)
    lifecycle.stop()
  }
})

t.test(
  'during a controlled shutdown, the interval between heartbeats starts at 50 ms and grows to 500 ms',
  async (t) => {
    const { lifecycle, heartbeat, shutdownHeartbeats, time } = createLifecycle()
    const joined = lifecycle.register([]).then(() => lifecycle.unfence())
    await time.run(100)
    await joined
    const left = lifecycle.controlledShutdown(60_000)
    await time.run(2500)
    const intervals = shutdownHeartbeats.slice(1).map((atMs, i) => Math.round(atMs - shutdownHeartbeats[i]!))
    t.strictSame(intervals, [50, 100, 200, 400, 500, 500, 500])
    heartbeat.shouldShutDown = true
    await time.run(2000)
    await left
    t.equal(time.nextMs, undefined, 'no timer is left')
  },
)

t.test('reports during a heartbeat go out in one heartbeat, right after its response', async (t) => {
  const { lifecycle, heartbeats, time } = createLifecycle({ answerMs: 100 })
  const joined = lifecycle.register([]).then(() => lifecycle.unfence())
  await time.run(1000)
  await joined
  heartbeats.length = 0
  for (let i = 0; i < 3; i++) lifecycle.reportNow()
  await time.run(3000)
  t.strictSame(
    heartbeats.map((atMs) => Math.round(atMs - heartbeats[0]!)),
    [0, 100, 2100],
  )
  lifecycle.stop()
})
