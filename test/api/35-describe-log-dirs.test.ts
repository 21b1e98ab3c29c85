import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { temporaryDir } from '../temporary-dir.ts'
import { batchOf, TestBroker, versionsOf } from './harness.ts'

/**
 * This directory must outlive the broker. If it were created inside the subtest, the test runner could remove the
 * directory when the subtest ends, before the broker has stopped.
 */
const home = join(temporaryDir(), 'described')

t.test('DescribeLogDirs', async (t) => {
  const dirs = ['one', 'two'].map((name) => join(home, name))
  for (const dir of dirs) mkdirSync(dir, { recursive: true })
  const broker = await TestBroker.start(t, {
    config: { 'log.dirs': dirs.join(',') },
    topics: { t: { partitions: 4 }, u: {} },
  })
  const records = batchOf(['hello'])
  await broker.produce('t', 2, records)
  const ask = async (version: number, topics: { topic: string; partitions: number[] }[] | null) =>
    broker.send(API_KEY.DESCRIBE_LOG_DIRS, version, { topics })
  const partitionsOf = ({ results }: Awaited<ReturnType<typeof ask>>) =>
    results.flatMap(({ topics }) =>
      topics.flatMap(({ name, partitions }) => partitions.map(({ partitionIndex }) => `${name}-${partitionIndex}`)),
    )

  t.test(
    'every version lists all log directories, and lists each replica under the directory that holds it',
    async (t) => {
      for (const version of versionsOf(API_KEY.DESCRIBE_LOG_DIRS)) {
        const answer = await ask(version, null)
        t.equal(answer.errorCode, 0)
        t.strictSame(
          answer.results.map(({ logDir, errorCode }) => [logDir, errorCode]),
          [
            [dirs[0], 0],
            [dirs[1], 0],
          ],
        )
        t.strictSame(partitionsOf(answer).sort(), ['t-0', 't-1', 't-2', 't-3', 'u-0'])
        for (const { topics, totalBytes, usableBytes, isCordoned } of answer.results) {
          t.ok(topics.length > 0, 'replicas are spread over the directories')
          t.equal(isCordoned, false)
          t.ok(version < 4 ? totalBytes === -1 && usableBytes === -1 : totalBytes >= usableBytes && usableBytes > 0)
        }
      }
    },
  )

  t.test('the response reports the size and the offset lag of each replica', async (t) => {
    const { results } = await ask(5, [{ topic: 't', partitions: [2, 0] }])
    const found = results.flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions))
    t.strictSame(
      found.sort((one, other) => one.partitionIndex - other.partitionIndex),
      [
        { partitionIndex: 0, partitionSize: 0, offsetLag: 0, isFutureKey: false },
        { partitionIndex: 2, partitionSize: records.length, offsetLag: 0, isFutureKey: false },
      ],
    )
  })

  t.test(
    'the response lists only the requested partitions, but includes even the log directories that hold no requested partition',
    async (t) => {
      t.strictSame(partitionsOf(await ask(5, [{ topic: 'nope', partitions: [0] }])), [])
      t.strictSame(partitionsOf(await ask(5, [{ topic: 't', partitions: [9, 1] }])), ['t-1'])
      const none = await ask(5, [])
      t.equal(none.results.length, 2)
      t.strictSame(partitionsOf(none), [])
    },
  )

  t.test('a cordoned directory is immediately reported as cordoned, and gets no new replicas (KIP-1066)', async (t) => {
    const cordon = async (value: string) => {
      const configs = [{ name: 'cordoned.log.dirs', configOperation: 0, value }]
      const resources = [{ resourceType: 4, resourceName: '1', configs }]
      const request = { resources, validateOnly: false }
      return (await broker.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, 1, request)).responses[0]!.errorCode
    }
    const cordoned = async () => (await ask(5, [])).results.map(({ isCordoned }) => isCordoned)
    t.equal(await cordon(dirs[1]!), ErrorCode.NONE)
    t.strictSame(await cordoned(), [false, true])
    await broker.createTopic('v', 6)
    const { results } = await ask(5, null)
    t.notOk(results[1]!.topics.some(({ name }) => name === 'v'))
    const move = { dirs: [{ path: dirs[1]!, topics: [{ name: 'v', partitions: [0] }] }] }
    const moved = await broker.send(API_KEY.ALTER_REPLICA_LOG_DIRS, 2, move)
    t.equal(moved.results[0]!.partitions[0]!.errorCode, ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    t.equal(await cordon(join(home, 'three')), ErrorCode.INVALID_REQUEST)
    t.equal(await cordon('*'), ErrorCode.NONE)
    t.strictSame(await cordoned(), [true, true])
    t.equal(await cordon(''), ErrorCode.NONE)
    t.strictSame(await cordoned(), [false, false])
  })
})
