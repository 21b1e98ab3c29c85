import { resolve } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { DiskError } from '../../src/base/disk.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { retryWhileShared } from '../../src/base/system/sharing.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { batchOf, Wire } from '../api/harness.ts'
import { batch, World } from '../replica/world.ts'
import { DIR, LogWorld, batch as logBatch } from './world.ts'

const diskThat = (rule: 'ignoresCase' | 'locksOpenFiles'): MemoryDisk =>
  Object.assign(new MemoryDisk({ wallMs: () => Date.now() }), { [rule]: true })

const FIRST_SEGMENT = '00000000000000000000.log'

async function startNode(t: Test, disk: MemoryDisk) {
  const setup = setUp({ port: 0, host: '127.0.0.1', flags: { 'log.dirs': '/data' } })
  const node = new Node({ ...createSystem(), disk }, setup, silentLogger, (error) => t.error(error))
  await node.start()
  const wire = await Wire.open(node.listeners[0]!.advertised.port)
  return {
    wire,
    async create(name: string) {
      const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
      return (await wire.send(API_KEY.CREATE_TOPICS, 7, { topics, timeoutMs: 10_000, validateOnly: false })).topics[0]!
    },
    async produce(name: string) {
      const topicData = [{ name, partitionData: [{ index: 0, records: batchOf(['x']) }] }]
      const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 10_000, topicData })
      return responses[0]!.partitionResponses[0]!
    },
    async stop() {
      wire.close()
      await node.stop()
    },
  }
}

const deleteTopic = (w: World, name: string) =>
  w.apply({ type: 'RemoveTopicRecord', version: 0, value: { topicId: w.idOf(name) } })

t.test('a topic whose name differs from another only in case is refused on a disk that ignores case', async (t) => {
  const node = await startNode(t, diskThat('ignoresCase'))
  for (const name of ['orders', 'Sales.EU']) t.equal((await node.create(name)).errorCode, ErrorCode.NONE)
  for (const name of ['Orders', 'sales.eu', 'SALES.EU', '__CLUSTER_METADATA']) {
    const refusal = { errorCode: ErrorCode.INVALID_TOPIC_EXCEPTION, errorMessage: /collides .* ignores case/ }
    t.match(await node.create(name), refusal, name)
  }
  t.equal((await node.create('sales_eu')).errorCode, ErrorCode.NONE)
  t.match(await node.produce('orders'), { errorCode: ErrorCode.NONE })
  await node.stop()
  const other = await startNode(t, new MemoryDisk())
  for (const name of ['orders', 'Orders']) t.equal((await other.create(name)).errorCode, ErrorCode.NONE)
  await other.stop()
})

t.test(
  'on a case-insensitive disk, a CreateTopics request for both "Foo" and "foo" creates only the first of the two topics',
  async (t) => {
    const errorsOn = async (disk: MemoryDisk) => {
      const node = await startNode(t, disk)
      const topics = ['FOO', 'Foo', 'foo', 'a.b', 'a_b'].map((name) => {
        return { name, numPartitions: 1, replicationFactor: name === 'FOO' ? 2 : 1, assignments: [], configs: [] }
      })
      const response = await node.wire.send(API_KEY.CREATE_TOPICS, 7, {
        topics,
        timeoutMs: 10_000,
        validateOnly: false,
      })
      await node.stop()
      return response.topics.map(({ errorCode }) => errorCode)
    }
    const { NONE, INVALID_REPLICATION_FACTOR, INVALID_TOPIC_EXCEPTION } = ErrorCode
    // The names a.b and a_b normally collide, but both topics are created here because they are in the same request.
    // Apache Kafka does the same: it checks only for collisions with existing topics.
    t.same(await errorsOn(diskThat('ignoresCase')), [
      INVALID_REPLICATION_FACTOR,
      NONE,
      INVALID_TOPIC_EXCEPTION,
      NONE,
      NONE,
    ])
    t.same(await errorsOn(new MemoryDisk()), [INVALID_REPLICATION_FACTOR, NONE, NONE, NONE, NONE])
  },
)

t.test(
  'if the metadata has the topics "orders" and "Orders" but the disk ignores case, the broker starts and serves the one that has a directory',
  async (t) => {
    const disk = new MemoryDisk({ wallMs: () => Date.now() })
    const first = await startNode(t, disk)
    for (const name of ['orders', 'Orders']) await first.create(name)
    await first.produce('orders')
    await first.stop()
    disk.removeTree('/data/Orders-0')
    disk.ignoresCase = true
    const node = await startNode(t, disk)
    t.match(await node.produce('orders'), { errorCode: ErrorCode.NONE, baseOffset: 1 })
    t.match(await node.produce('Orders'), { errorCode: ErrorCode.KAFKA_STORAGE_ERROR })
    await node.wire.send(API_KEY.DELETE_TOPICS, 5, { topicNames: ['orders'], timeoutMs: 10_000 })
    t.match(await node.produce('Orders'), { errorCode: ErrorCode.NONE, baseOffset: 0 }, 'the name is free now')
    await node.stop()
  },
)

t.test(
  'if the directory name of a partition is already in use or is refused by the file system, only that partition is unavailable',
  async (t) => {
    const w = await World.start()
    w.disk.replaceFile('/data/file-0', '')
    w.disk.hook = ({ path }) => (path.includes('long') ? new DiskError('ENAMETOOLONG', 'too long') : undefined)
    for (const name of ['file', 'long', 't']) w.createTopic(name)
    t.same(
      [...w.replicas.partitions()].map(({ topic }) => topic),
      ['t'],
    )
    t.ok(w.logs.dirs[0]!.isOnline)
  },
)

t.test(
  'on Windows, a request to recreate a deleted topic succeeds even if a segment file of the old topic stays open briefly',
  async (t) => {
    const disk = diskThat('locksOpenFiles')
    const node = await startNode(t, disk)
    await node.create('t')
    for (let round = 0; round < 3; round++) {
      t.match(await node.produce('t'), { errorCode: ErrorCode.NONE, baseOffset: 0 })
      const reader = disk.open(`/data/t-0/${FIRST_SEGMENT}`)
      await node.wire.send(API_KEY.DELETE_TOPICS, 5, { topicNames: ['t'], timeoutMs: 10_000 })
      const created = node.create('t')
      setTimeout(() => reader.close(), 30)
      t.equal((await created).errorCode, ErrorCode.NONE)
    }
    await node.stop()
    t.equal(disk.list('/data').filter(({ name }) => name.endsWith('-delete')).length, 3)
  },
)

t.test(
  'if another program has a file of a deleted log open, the broker logs an error, and removes the directory of that log once the file is closed',
  async (t) => {
    const w = await World.start({ disk: diskThat('locksOpenFiles') })
    const error = t.capture(w.logs.environment.logger, 'error')
    w.createTopic('t')
    await w.produce(batch(['old']))
    const scanner = w.disk.open(`/data/t-0/${FIRST_SEGMENT}`)
    deleteTopic(w, 't')
    w.createTopic('t')
    await w.time.run(15_000)
    t.ok(error.calls.some(({ args }) => /cannot rename the directory of a deleted log/.test(String(args[0]))))
    t.equal(w.replicas.partition('t', 0), undefined)
    scanner.close()
    await w.time.run(10_000)
    // Any metadata change, such as this new topic, makes the broker try again to rename the deleted log's directory.
    w.createTopic('other')
    t.match(await w.produce(batch(['new'])), { errorCode: ErrorCode.NONE, baseOffset: 0 })
    const deleted = `/data/${w.disk.list('/data').find(({ name }) => name.endsWith('-delete'))!.name}`
    const again = w.disk.open(`${deleted}/${FIRST_SEGMENT}`)
    await w.time.run(80_000)
    t.ok(error.calls.some(({ args }) => /cannot remove the directory of a deleted log/.test(String(args[0]))))
    again.close()
    await w.time.run(10_000)
    t.notOk(w.disk.exists(deleted))
    t.ok(w.logs.dirs[0]!.isOnline)
  },
)

t.test(
  'on Windows the move of a replica to another log directory completes only after the files of the replica are closed',
  async (t) => {
    const w = await World.start({ disk: diskThat('locksOpenFiles'), dirs: ['/a', '/b'] })
    w.createTopic('t')
    await w.produce(batch(['x']))
    const reader = w.disk.open(`/a/t-0/${FIRST_SEGMENT}`)
    w.replicas.alterLogDirs([{ topic: 't', partition: 0, dir: resolve('/b') }])
    await w.time.run(100)
    t.match(w.partition('t').log.dir, /a.t-0$/)
    reader.close()
    await w.time.run(100)
    t.match(w.partition('t').log.dir, /b.t-0$/)
    t.equal(w.partition('t').log.logEndOffset, 1)
  },
)

t.test(
  'on Windows, the file leader-epoch-checkpoint can be replaced synchronously while an asynchronous write of that file is in progress',
  async (t) => {
    const w = new LogWorld({}, { disk: diskThat('locksOpenFiles') })
    for (const leaderEpoch of [1, 2, 3]) w.append(logBatch(), { leaderEpoch })
    const saving = w.log.epochs.save(3)
    w.log.epochs.saveNow(2)
    w.log.epochs.saveNow(1)
    await saving
    t.equal(w.disk.readFile(`${DIR}/leader-epoch-checkpoint`).toString(), '0\n1\n1 0\n')
  },
)

t.test(
  'on Windows a rename is retried if it fails because another program has the source or target file open',
  async (t) => {
    const failing = (code: string, times: number) => () => {
      if (times-- > 0) throw Object.assign(new Error(code), { code })
    }
    t.doesNotThrow(() => retryWhileShared(failing('EPERM', 3), undefined, 'win32'))
    t.throws(() => retryWhileShared(failing('ENOENT', 1), undefined, 'win32'), { code: 'ENOENT' })
    t.throws(() => retryWhileShared(failing('EPERM', 1), undefined, 'linux'), { code: 'EPERM' })
  },
)
