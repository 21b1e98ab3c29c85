import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { createMemorySystem } from '../../src/testing/memory-system.ts'
import { clusterOf, controllerOver, createRequest, ImmediateLog, ManualLog, newTopic } from './harness.ts'
import { partitionIn, withTopic } from './partitions.ts'

async function active(options: { isOnlyVoter?: boolean } = {}) {
  const system = createMemorySystem(1)
  const log = new ImmediateLog()
  const image = withTopic(clusterOf(1, 2), { replicas: [2, 1], leader: 1 })
  const controller = controllerOver(log, { image, system, ...options })
  await controller.activate([], false)
  return { system, log, controller }
}

t.test('the controller writes no-op records unless it is the only voter', async (t) => {
  const noOps = (log: ManualLog) => log.records.filter(({ type }) => type === 'NoOpRecord').length
  const { system, log } = await active()
  await system.time.run(2000)
  t.equal(noOps(log), 2)
  const single = await active({ isOnlyVoter: true })
  await single.system.time.run(2000)
  t.equal(noOps(single.log), 0)
})

t.test('every broker that sends no heartbeats is fenced soon after its session times out', async (t) => {
  const { system, controller } = await active()
  const fenced = () => [...controller.image.cluster.brokers.values()].filter((broker) => broker.fenced).length
  await system.time.run(8900)
  t.equal(fenced(), 0)
  await system.time.run(1300)
  t.equal(fenced(), 2)
})

t.test(
  'a controller whose process was suspended does not fence brokers whose heartbeats it has not read yet',
  async (t) => {
    const system = createMemorySystem(1)
    let suspendedMs = 0
    const clock = { wallMs: () => 0, monotonicMs: () => system.time.monotonicMs() + suspendedMs }
    const controller = controllerOver(new ImmediateLog(), { image: clusterOf(1, 2), system: { ...system, clock } })
    await controller.activate([], false)
    const fenced = () => [...controller.image.cluster.brokers.values()].filter((broker) => broker.fenced).length
    await system.time.run(2000)
    suspendedMs = 30_000
    await system.time.run(6000)
    t.equal(fenced(), 0)
    await system.time.run(3000)
    t.equal(fenced(), 2, 'no heartbeats since')
  },
)

t.test('a controller that is suspended right after it became active fences no broker', async (t) => {
  const system = createMemorySystem(1)
  let suspendedMs = 0
  const clock = { wallMs: () => 0, monotonicMs: () => system.time.monotonicMs() + suspendedMs }
  const controller = controllerOver(new ImmediateLog(), { image: clusterOf(1, 2), system: { ...system, clock } })
  await controller.activate([], false)
  suspendedMs = 30_000
  await system.time.run(6000)
  t.notOk([...controller.image.cluster.brokers.values()].some((broker) => broker.fenced))
})

t.test('preferred leaders are elected when the leader imbalance check interval has passed', async (t) => {
  const { system, controller } = await active()
  t.equal(partitionIn(controller.image).leader, 1)
  // Heartbeats keep both brokers live.
  for (let seconds = 0; seconds < 300; seconds += 5) {
    for (const id of [1, 2]) {
      await controller.brokerHeartbeat({
        brokerId: id,
        brokerEpoch: BigInt(id),
        currentMetadataOffset: 0,
        wantFence: false,
        wantShutDown: false,
        logEnds: [],
        health: null,
        maxReplicas: -1,
        offlineLogDirs: [],
        cordonedLogDirs: null,
      })
    }
    await system.time.run(5000)
  }
  t.equal(partitionIn(controller.image).leader, 2)
})

t.test(
  'once the controller is no longer active, pending and later operations fail with NOT_CONTROLLER and write nothing',
  async (t) => {
    const system = createMemorySystem(1)
    const log = new ManualLog()
    const controller = controllerOver(log, { image: clusterOf(1), system })
    const activated = t.rejects(controller.activate([], false), { code: ErrorCode.NOT_CONTROLLER })
    const waiting = controller.createTopics(createRequest(newTopic('a')))
    controller.deactivate()
    await activated
    await t.rejects(waiting, { code: ErrorCode.NOT_CONTROLLER })
    await t.rejects(controller.createTopics(createRequest(newTopic('b'))), { code: ErrorCode.NOT_CONTROLLER })
    const { length } = log.records
    await system.time.run(20_000)
    t.equal(log.records.length, length)
  },
)
