import { mkdirSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { temporaryDir } from '../temporary-dir.ts'
import { batchOf, TestBroker, valuesOf, versionsOf } from './harness.ts'

/** Created outside the test, so that the directory is not deleted before the test's broker has stopped. */
const home = join(temporaryDir(), 'moved')

t.test('AlterReplicaLogDirs', async (t) => {
  const dirs = ['one', 'two'].map((name) => join(home, name))
  for (const dir of dirs) mkdirSync(dir, { recursive: true })
  const broker = await TestBroker.start(t, {
    config: { 'log.dirs': dirs.join(','), 'replica.alter.log.dirs.io.max.bytes.per.second': '1000000' },
    topics: { t: { partitions: 2 } },
  })
  type Replica = readonly [topic: string, partition: number]
  const alter = async (path: string, replicas: readonly Replica[], version = 2) => {
    const topics = [...new Set(replicas.map(([name]) => name))].map((name) => ({
      name,
      partitions: replicas.filter(([topic]) => topic === name).map(([, partition]) => partition),
    }))
    const { results } = await broker.send(API_KEY.ALTER_REPLICA_LOG_DIRS, version, { dirs: [{ path, topics }] })
    return results.flatMap(({ topicName, partitions }) =>
      partitions.map(({ partitionIndex, errorCode }) => [topicName, partitionIndex, errorCode]),
    )
  }
  /**
   * Returns the log directories that DescribeLogDirs reports for a replica. There are two while the replica is being
   * moved.
   */
  const shown = async (topic: string, partition: number) => {
    const { results } = await broker.send(API_KEY.DESCRIBE_LOG_DIRS, 4, {
      topics: [{ topic, partitions: [partition] }],
    })
    return results.flatMap(({ logDir, topics }) =>
      topics.flatMap(({ partitions }) =>
        partitions.map(({ isFutureKey, offsetLag }) => ({ logDir, isFutureKey, offsetLag })),
      ),
    )
  }
  const moved = async (topic: string, partition: number) => {
    for (;;) {
      const [first, ...others] = await shown(topic, partition)
      if (others.length === 0) return first!.logDir
    }
  }

  t.test('every version returns an error code for each replica', async (t) => {
    for (const version of versionsOf(API_KEY.ALTER_REPLICA_LOG_DIRS)) {
      t.strictSame(await alter(join(home, 'three'), [['t', 0]], version), [['t', 0, ErrorCode.LOG_DIR_NOT_FOUND]])
      t.strictSame(await alter('two', [['t', 0]], version), [['t', 0, ErrorCode.LOG_DIR_NOT_FOUND]], 'relative')
      t.strictSame(
        await alter(await moved('t', 0), [
          ['t', 0],
          ['nope', 3],
        ]),
        [
          ['t', 0, ErrorCode.NONE],
          ['nope', 3, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
        ],
      )
    }
  })

  t.test('if a request names several directories for one replica, the last directory applies', async (t) => {
    const from = await moved('t', 1)
    const other = dirs.find((dir) => dir !== from)!
    const topics = [{ name: 't', partitions: [1] }]
    const { results } = await broker.send(API_KEY.ALTER_REPLICA_LOG_DIRS, 2, {
      dirs: [
        { path: other, topics },
        { path: from, topics },
      ],
    })
    t.strictSame(results, [{ topicName: 't', partitions: [{ partitionIndex: 1, errorCode: ErrorCode.NONE }] }])
    t.strictSame(await shown('t', 1), [{ logDir: from, isFutureKey: false, offsetLag: 0 }])
  })

  t.test(
    'DescribeLogDirs lists a replica in both log directories during a move, and only in the target directory after the move',
    async (t) => {
      const values = Array.from({ length: 40 }, (_, i) => `${i}`.padEnd(100_000))
      for (const value of values) await broker.produce('t', 0, batchOf([value]))
      const from = await moved('t', 0)
      const to = dirs.find((dir) => dir !== from)!
      t.strictSame(await alter(to, [['t', 0]]), [['t', 0, ErrorCode.NONE]])
      const both = await shown('t', 0)
      t.equal(both.length, 2)
      t.match(
        both.find(({ logDir }) => logDir === from),
        { isFutureKey: false, offsetLag: 0 },
      )
      const future = both.find(({ logDir }) => logDir === to)!
      t.equal(future.isFutureKey, true)
      t.ok(future.offsetLag > 0 && future.offsetLag <= 40)
      t.equal(await moved('t', 0), to)
      const { records } = await broker.fetch('t', 0, 0, { maxBytes: 10_000_000 })
      t.strictSame(valuesOf(records!), values)
      t.ok(readdirSync(from).some((name) => /^t-0\.[0-9a-f]{32}-delete$/.test(name)))
      t.ok(readdirSync(to).includes('t-0'))
    },
  )

  t.test(
    'a log directory can be chosen for a replica before its topic exists, and is used when the topic is created',
    async (t) => {
      t.strictSame(
        await alter(dirs[1]!, [
          ['u', 0],
          ['u', 1],
          ['u', 2],
        ]),
        [0, 1, 2].map((i) => ['u', i, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]),
      )
      await broker.createTopic('u', 3)
      for (const index of [0, 1, 2]) t.equal(await moved('u', index), dirs[1])
    },
  )
})
