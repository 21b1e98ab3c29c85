import { resolve } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { findProblems } from '../../src/log/dirs/find-problems.ts'
import { segmentFile } from '../../src/log/file-names.ts'
import { resolveConfig } from '../../src/node/config/config.ts'
import { acceptStorageLoss } from '../../src/node/storage/accept-storage-loss.ts'
import { numbered, tiered } from './harness.ts'

const DIR = '/data/t-0'
const RANGE_FILE = `${DIR}/remote-range-checkpoint`

const withoutStore = ({ 'odradek.tiered.storage': _, ...flags }: Record<string, string>) => flags

t.test('a log keeps its records in the store although one of its small files is lost or damaged', async (t) => {
  const topic = await tiered(t)
  const { disk } = topic.cluster.node(1)
  const mishaps = {
    'as Apache Kafka leaves it': () => disk.remove(RANGE_FILE),
    'a wrong digit': () => disk.replaceFile(RANGE_FILE, String(disk.readFile(RANGE_FILE)).replace('\n0 ', '\n4 ')),
    'no log start': () => disk.remove('/data/log-start-offset-checkpoint'),
    'no leader epochs': () => disk.remove(`${DIR}/leader-epoch-checkpoint`),
  }
  let end = 0
  for (const [name, mishap] of Object.entries(mishaps)) {
    await topic.write(numbered(end, end + 4))
    end += 4
    await topic.offloaded()
    await topic.restart('stop', mishap)
    await topic.rounds()
    t.same(await topic.read(), numbered(0, end), name)
    t.equal(topic.log.damage.found, 0, name)
  }
})

t.test('a node that runs without tiered storage for a while gives nothing up', async (t) => {
  const topic = await tiered(t)
  const node = topic.cluster.node(1)
  const { flags } = node
  await topic.fill()
  node.flags = withoutStore(flags)
  await topic.restart('stop')
  await topic.write(numbered(10, 16))
  await topic.rounds()
  t.same(await topic.read(), ['KAFKA_STORAGE_ERROR'])
  t.same(await topic.read(9), numbered(9, 16))
  node.flags = flags
  await topic.restart('stop')
  await topic.offloaded()
  t.same(await topic.read(), numbered(0, 16))
})

t.test('nothing is uploaded to a store that has none of the earlier segments, until those are given up', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  await topic.restart('stop', () => topic.bucket.objects.clear())
  await topic.write(numbered(10, 16))
  await topic.rounds(5)
  t.same([topic.keys(), topic.log.localLogStartOffset], [[], 9])
  t.match(topic.tiering.status(), [{ readFailure: { reason: /none of the uploaded segments.*below offset 9/ } }])
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 9 }] }]
  await topic.cluster.ask(1, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 1000 })
  await topic.offloaded()
  t.same(await topic.read(9), numbered(9, 16))
  t.equal(topic.tiering.status()[0]!.readFailure, undefined)
})

t.test('a log keeps its records in the store although both notes of its start are lost in a crash', async (t) => {
  const topic = await tiered(t)
  const { disk } = topic.cluster.node(1)
  await topic.fill()
  await topic.restart('stop', () => {
    for (const file of [RANGE_FILE, '/data/log-start-offset-checkpoint', '/data/.kafka_cleanshutdown']) disk.lose(file)
  })
  await topic.rounds()
  t.same(await topic.read(), numbered(0, 10))
})

t.test('wrong indexes and snapshots are rebuilt before an upload, and damaged records are not uploaded', async (t) => {
  const topic = await tiered(t)
  const { disk } = topic.cluster.node(1)
  topic.bucket.faults = () => ({ failure: 'unavailable' })
  await topic.write(numbered(0, 13))
  const flip = (baseOffset: number, suffix: string, at: number): Buffer => {
    const file = segmentFile(DIR, baseOffset, suffix)
    const [intact, damaged] = [disk.readFile(file), Buffer.from(disk.readFile(file))]
    damaged[at]! ^= 1
    disk.tamper(file, damaged, damaged.length)
    return intact
  }
  const [index, snapshot] = [flip(0, '.index', 7), flip(6, '.snapshot', 3), flip(6, '.log', 140)]
  topic.bucket.faults = () => undefined
  await topic.rounds(10)
  t.equal(topic.keys().length, 2)
  t.same(topic.bucket.objects.get(topic.keys('.index')[0]!), index)
  t.same(topic.bucket.objects.get(topic.keys('.snapshot')[1]!), snapshot)
  t.equal(await topic.offset(-4), 6)
  t.match(topic.tiering.status(), [{ lastError: /offsets 7 to 7 .* are damaged/ }])
})

t.test('uploaded segments that an operator has removed from the only replica are read from the store', async (t) => {
  const topic = await tiered(t, { topic: { 'local.retention.bytes': '-2' } })
  const { disk } = topic.cluster.node(1)
  await topic.write(numbered(0, 10))
  await topic.rounds(5)
  await topic.restart('stop', () => disk.remove(segmentFile(DIR, 0, '.log')))
  await topic.rounds()
  t.equal(await topic.offset(-4), 3)
  t.same(await topic.read(), numbered(0, 10))
})

t.test('damage in the only replica is repaired from the store', async (t) => {
  const topic = await tiered(t, { topic: { 'local.retention.bytes': '-2' } })
  const { disk } = topic.cluster.node(1)
  const file = segmentFile(DIR, 3, '.log')
  await topic.write(numbered(0, 10))
  await topic.rounds(5)
  const intact = disk.readFile(file)
  await topic.restart('stop', () => disk.tamper(file, Buffer.from(intact).fill(0, 80, 150), intact.length))
  await topic.read()
  await topic.rounds()
  t.same(disk.readFile(file), intact)
  t.same(await topic.read(), numbered(0, 10))
})

t.test('odradek storage accept-loss lets the uploads go on, and keeps the records in the store', async (t) => {
  const topic = await tiered(t)
  const node = topic.cluster.node(1)
  await topic.fill()
  topic.bucket.faults = () => ({ failure: 'unavailable' })
  await topic.write(numbered(10, 16))
  await topic.restart('stop', () => node.disk.remove(segmentFile(DIR, 9, '.log')))
  await topic.cluster.stop(1)
  const config = resolveConfig({ flags: node.flags }).values
  await topic.cluster.outcome(acceptStorageLoss(node.commandSystem(), { config, execute: true, print() {} }))
  topic.bucket.faults = () => undefined
  await topic.restart('stop')
  await topic.offloaded()
  t.same(await topic.read(), [...numbered(0, 9), ...numbered(12, 16)])
})

t.test('the only replica continues behind its uploads when it has lost its log', async (t) => {
  const topic = await tiered(t)
  await topic.write(numbered(0, 10, 'l'))
  await topic.offloaded()
  await topic.truncate(4)
  await topic.restart('power failure', () => topic.cluster.node(1).disk.removeTree(DIR))
  await topic.rounds()
  await topic.fill()
  t.equal(await topic.offset(-2), 4, 'deleted records stay deleted')
  t.same(await topic.read(4), [...numbered(4, 9, 'l'), ...numbered(0, 10)])
})

for (const left of ['clean', 'clean, without its index cache', 'killed']) {
  t.test(
    `a log that Apache Kafka has left (${left}) keeps its start through a run without tiered storage`,
    async (t) => {
      const topic = await tiered(t)
      const node = topic.cluster.node(1)
      const { flags, disk } = node
      await topic.fill()
      const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 3 }] }]
      await topic.cluster.ask(1, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 1000 })
      node.flags = withoutStore(flags)
      await topic.restart('stop', () => {
        disk.remove(RANGE_FILE)
        if (left === 'clean') disk.makeDir('/data/remote-log-index-cache')
        if (left === 'killed') disk.remove('/data/.kafka_cleanshutdown')
      })
      await topic.rounds()
      node.flags = flags
      await topic.restart('stop')
      await topic.rounds()
      t.same(await topic.read(3), numbered(3, 10))
    },
  )
}

t.test('a log keeps its records in the store if older metadata shows its topic without tiering', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  topic.log.config = { ...topic.log.config, 'remote.storage.enable': false }
  await topic.rounds()
  t.same(await topic.read(), numbered(0, 10))
})

t.test('a move to another log directory copies only the local segments', async (t) => {
  const topic = await tiered(t, { config: { 'log.dirs': '/data,/more' } })
  await topic.fill()
  const path = resolve(topic.log.dir.includes('data') ? '/more' : '/data')
  topic.bucket.faults = () => ({ failure: 'unavailable' })
  await topic.cluster.ask(1, API_KEY.ALTER_REPLICA_LOG_DIRS, {
    dirs: [{ path, topics: [{ name: 't', partitions: [0] }] }],
  })
  await topic.cluster.until(() => topic.log.dir.startsWith(path), 'the replica has moved')
  topic.bucket.faults = () => undefined
  await topic.restart('power failure')
  t.same(await topic.read(), numbered(0, 10))
})

t.test('a disk that has filled during an outage of the store is freed by the uploads after it', async (t) => {
  const topic = await tiered(t, {
    config: { 'odradek.disk.reserve.bytes': '200000' },
    topic: { 'internal.segment.bytes': '50000' },
  })
  const { disk } = topic.cluster.node(1)
  const values = numbered(0, 100, 'x'.repeat(20_000))
  topic.bucket.faults = () => ({ failure: 'unavailable' })
  disk.capacityBytes = disk.usedBytes + 1_000_000
  await topic.rounds(10)
  await t.rejects(topic.write(values))
  const end = topic.log.logEndOffset
  topic.bucket.faults = () => undefined
  await topic.offloaded()
  await topic.rounds(10)
  await topic.write([values[end]!])
  t.same(await topic.read(), values.slice(0, end + 1))
})

t.test('a new log keeps its records in the store if it loses its range file in a crash', async (t) => {
  const topic = await tiered(t)
  const { disk } = topic.cluster.node(1)
  await topic.fill()
  t.notOk(
    [...findProblems(topic.cluster.node(1).components!.logs.environment, DIR)].some(({ file }) =>
      RANGE_FILE.endsWith(file),
    ),
    'the file belongs to the log',
  )
  await topic.cluster.outcome(topic.log.flush())
  await topic.restart('power failure', () => disk.remove(RANGE_FILE))
  await topic.rounds(10)
  t.same(await topic.read(), numbered(0, 10))
})

t.test('a tiered log is not copied to another log directory without its first producer snapshot', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  const { log } = topic
  t.match(log.tiering.history(), { offset: log.localLogStartOffset, producerSnapshot: Buffer })
  topic.cluster.node(1).disk.remove(log.producers.snapshots.path(log.localLogStartOffset))
  t.throws(() => log.tiering.history(), /lacks the producer snapshot/)
})
