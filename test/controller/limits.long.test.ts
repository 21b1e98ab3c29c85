import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { MAX_RECORDS } from '../../src/controller/ports.ts'
import { clusterOf, controllerOver, heartbeatOf, ManualLog } from './harness.ts'
import { TOPIC, withTopic } from './partitions.ts'

const many = Array.from({ length: MAX_RECORDS + 1 }, () => ({ replicas: [1, 2] }))
const image = withTopic(clusterOf(1, 2), ...many)

t.test('a client request that would write more metadata records than fit into one batch is refused', async (t) => {
  const log = new ManualLog()
  const controller = controllerOver(log, { image })
  const partitions = many.map((_, partitionIndex) => ({ partitionIndex, replicas: [2, 1] }))
  const request = { timeoutMs: 1, allowReplicationFactorChange: true, topics: [{ name: TOPIC.name, partitions }] }
  await t.rejects(controller.alterPartitionReassignments(request), { code: ErrorCode.POLICY_VIOLATION })
  t.equal(log.records.length, 0)
  t.equal(controller.image, image)
})

t.test(
  'if fencing a broker needs more metadata records than fit into one batch, the records are split into several batches',
  async (t) => {
    const log = new ManualLog()
    const controller = controllerOver(log, { image })
    const beat = controller.brokerHeartbeat(heartbeatOf(1, 1n, 0, { fence: true }))
    log.commit()
    t.equal((await beat).isFenced, true)
    t.strictSame(
      log.batches.map(({ length }) => length),
      [MAX_RECORDS, 2],
    )
  },
)

const registration = (hosts: readonly string[]) => ({
  controllerId: 1,
  incarnationId: TOPIC.topicId,
  zkMigrationReady: false,
  listeners: hosts.map((host, index) => ({ name: `L${index}`, host, port: 9093, securityProtocol: 0 })),
  features: [],
})

t.test(
  'an operation is refused if its metadata records exceed the maximum size in bytes of a metadata log batch',
  async (t) => {
    const log = new ManualLog()
    const controller = controllerOver(log, { image })
    const hosts = Array.from({ length: 300 }, () => 'x'.repeat(30_000))
    await t.rejects(controller.registerController(registration(hosts)), { code: ErrorCode.POLICY_VIOLATION })
    t.equal(log.records.length, 0)
    t.equal(controller.image, image)
  },
)

t.test(
  'the controller refuses a host name that is too long for a metadata record because each invalid UTF-8 byte has become a three-byte U+FFFD',
  async (t) => {
    const log = new ManualLog()
    const controller = controllerOver(log, { image })
    const host = Buffer.alloc(32_767, 0xff).toString('utf8')
    await t.rejects(controller.registerController(registration([host])), { code: ErrorCode.INVALID_REQUEST })
    t.equal(log.records.length, 0)
    t.equal(controller.image, image)
  },
)
