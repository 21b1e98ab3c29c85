import t, { type Test } from 'tap'
import { ELECTION_TYPE } from '../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { runAtOnce } from '../../src/log/files/disk-work.ts'
import { FEATURE } from '../../src/metadata/features.ts'
import { storedTopicIds } from '../../src/quorum/damage/stored-topic-ids.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { valuesOf } from '../api/harness.ts'
import { type ClusterSpec, type ScenarioCluster, scenario } from './cluster.ts'
import { BROKERS, bootAndRead, kill, VALUES, write } from './crash-steps.ts'

const SEGMENT = '/data/t-0/00000000000000000000.log'

async function filled(t: Test, spec: ClusterSpec = {}): Promise<ScenarioCluster> {
  const c = await scenario(t, { controllers: 1, isChecked: false, ...spec })
  await write(c, VALUES)
  return c
}

function cutTo(c: ScenarioCluster, id: number, records: number): void {
  const { disk } = c.node(id)
  const bytes = disk.readFile(SEGMENT)
  disk.replaceFile(SEGMENT, bytes.subarray(0, records * (12 + bytes.readInt32BE(8))), { sync: true })
}

const setAside = (c: ScenarioCluster, id: number) => c.components(id).logs.environment.setAside.list()
const waiting = (c: ScenarioCluster) => c.active.components!.controller!.role.waitingPartitions

const LOSSES: Record<string, (c: ScenarioCluster, earlier: MemoryDisk) => void> = {
  'a shorter log': (c) => cutTo(c, 1, 1),
  'no partition directory': (c) => c.node(1).disk.removeTree('/data/t-0'),
  'an empty disk': (c) => {
    c.node(1).disk = new MemoryDisk({ wallMs: () => c.world.time.wallMs() })
  },
  'an earlier copy of its disk': (c, earlier) => {
    c.node(1).disk = earlier
  },
}

for (const hasElr of [true, false]) {
  for (const [loss, cause] of Object.entries(LOSSES)) {
    t.test(
      `a last leader with ${loss} follows the most complete replica, ${hasElr ? 'with' : 'without'} ELR`,
      async (t) => {
        const c = await scenario(t, { controllers: 1, isChecked: false })
        const featureUpdates = [{ feature: FEATURE.ELR_VERSION, maxVersionLevel: 0, upgradeType: 2 }]
        if (!hasElr) t.equal((await c.ask(1, API_KEY.UPDATE_FEATURES, { featureUpdates })).errorCode, ErrorCode.NONE)
        await c.stop(1)
        const earlier = c.node(1).disk.copy()
        await bootAndRead(c, [1])
        await write(c, VALUES)
        await kill(c)
        cause(c, earlier)
        cutTo(c, 2, 2)
        t.strictSame(await bootAndRead(c), VALUES)
        t.strictSame(
          BROKERS.flatMap((id) => setAside(c, id)),
          [],
        )
      },
    )
  }
}

for (const complete of BROKERS) {
  t.test(`after all nodes fail at once, the only complete replica leads, on node ${complete}`, async (t) => {
    const c = await scenario(t, { isChecked: false })
    await write(c, VALUES)
    for (const id of BROKERS) c.node(id).kill('written')
    for (const id of BROKERS) cutTo(c, id, id === complete ? 3 : id - 1)
    for (const id of BROKERS) c.node(id).boot()
    await c.allInSync()
    t.strictSame(await c.read(complete), VALUES)
  })
}

t.test('a crashed broker that has lost its oldest segment does not make the others remove theirs', async (t) => {
  const c = await filled(t, { topics: { t: { replicas: [BROKERS], configs: { 'internal.segment.bytes': '80' } } } })
  await c.run(200)
  const written = c.bytes(1)
  await kill(c, [1])
  for (const suffix of ['.log', '.index', '.timeindex']) c.node(1).disk.lose(SEGMENT.replace('.log', suffix))
  await c.boot(1)
  await c.allInSync()
  for (const id of [2, 3]) await c.stop(id)
  t.equal((await bootAndRead(c, [2, 3]))[0], VALUES[0])
  t.equal(c.bytes(1), written)
  t.same(
    BROKERS.map((id) => c.replica(id).log.logStartOffset),
    [0, 0, 0],
  )
})

t.test('a replica that fetches what its disk has lost reports no loss when it leads', async (t) => {
  const c = await filled(t)
  await c.stop(1)
  c.node(1).disk.removeTree('/data/t-0')
  await c.boot(1)
  await c.allInSync()
  t.equal(c.replica(1).log.damage.losses.former?.end, VALUES.length)
  for (const id of [2, 3]) await c.stop(id)
  await c.until(() => c.replica(1).isLeader, 'broker 1 leads')
  t.same(c.replica(1).log.damage.losses.lost, [])
})

/** Leaves broker 1 dead, with two records that were never committed. The others commit one record instead. */
async function diverge(c: ScenarioCluster): Promise<void> {
  c.cut(1, BROKERS)
  await write(c, ['x', 'y'], 1)
  await kill(c, [1])
  await c.metadataApplied()
  c.heal()
  await write(c, ['d'])
}

for (const isReported of [true, false]) {
  t.test(
    `a newer epoch beats a longer log, if ${isReported ? 'the brokers report' : 'the controller asks'}`,
    async (t) => {
      const c = await filled(t)
      const { controller } = c.active.components!.controller!.role
      const heartbeat = controller.brokerHeartbeat.bind(controller)
      if (!isReported) controller.brokerHeartbeat = (request, from) => heartbeat({ ...request, logEnds: [] }, from)
      await diverge(c)
      await kill(c, [3, 2])
      cutTo(c, 2, 0)
      t.strictSame(await bootAndRead(c), [...VALUES, 'd'])
    },
  )
}

t.test('an ordinary fail-over reports no loss', async (t) => {
  const c = await filled(t)
  await diverge(c)
  await bootAndRead(c, [1])
  t.match(
    BROKERS.flatMap((id) => setAside(c, id)),
    { length: 1, 0: { start: 3, end: 5, isLoss: false } },
  )
})

t.test('the wait outlasts a controller and ends, and a late replica reports what it must cut', async (t) => {
  const c = await filled(t, { controllers: 3 })
  await kill(c)
  cutTo(c, 1, 1)
  cutTo(c, 2, 2)
  c.node(3).disk.remove('/data/replication-offset-checkpoint')
  for (const id of [1, 2]) await c.boot(id)
  c.active.kill('written')
  await c.run(20_000)
  t.match(waiting(c), [{ topic: 't', partition: 0, absent: [3] }])
  await c.until(() => c.partition().isr.length === 2, 'the wait is over', 25_000)
  t.equal(c.partition().leader, 2)
  await c.boot(3)
  await c.until(() => c.partition().isr.length === 3, 'broker 3 is in sync')
  const [entry] = setAside(c, 3)
  t.match(entry, { start: 2, end: 3, isLoss: true })
  t.strictSame(valuesOf(c.node(3).disk.readFile(SEGMENT.replace('/data/t-0', entry!.dir))), ['c'])
  t.strictSame(c.partition().lastKnownElr, [])
})

t.test('a clean replica is awaited until the operator elects, who gets the most complete live one', async (t) => {
  const c = await filled(t)
  await kill(c)
  cutTo(c, 2, 1)
  for (const id of [2, 3]) await c.boot(id)
  await c.run(2000)
  t.match(waiting(c), [{ absent: [1], leftMs: Infinity }])
  await c.ask(2, API_KEY.ELECT_LEADERS, { electionType: ELECTION_TYPE.UNCLEAN, topicPartitions: null })
  t.equal(c.partition().leader, 3)
  t.ok(c.partition().lastKnownElr.includes(1), 'broker 1 will report what it cuts')
})

t.test('a replica that is reassigned away keeps its records for a while, and a deleted one does not', async (t) => {
  const c = await filled(t)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas: [1, 2] }] }]
  await c.ask(1, API_KEY.ALTER_PARTITION_REASSIGNMENTS, { topics })
  await c.metadataApplied()
  t.match(setAside(c, 3), [{ start: 0, end: 3, reason: 'reassigned', isLoss: false }])
  await c.ask(1, API_KEY.DELETE_TOPICS, { topicNames: ['t'], timeoutMs: 10_000 }, { version: 5 })
  await c.metadataApplied()
  t.strictSame(setAside(c, 1), [])
})

for (const restarts of [false, true]) {
  t.test(
    `the original of a log that has moved to another directory is set aside${restarts ? ' after a restart' : ''}`,
    async (t) => {
      const c = await filled(t, { config: { 'log.dirs': '/data,/more', 'log.segment.delete.delay.ms': '5000' } })
      const path = c.replica(1).log.dir.startsWith('/data') ? '/more' : '/data'
      await c.ask(
        1,
        API_KEY.ALTER_REPLICA_LOG_DIRS,
        { dirs: [{ path, topics: [{ name: 't', partitions: [0] }] }] },
        { version: 2 },
      )
      await c.until(() => c.replica(1).log.dir.startsWith(path), 'the log has moved')
      if (restarts) {
        await kill(c, [1])
        await c.boot(1)
      }
      await c.until(
        () =>
          !c
            .node(1)
            .disk.paths()
            .some((file) => file.includes('-delete')),
        'the original is gone',
      )
      t.match(setAside(c, 1), [{ start: 0, end: 3, reason: 'reassigned', bytes: c.replica(1).log.sizeBytes }])
    },
  )
}

t.test('a cleanly stopped last leader with a wrong topic id and log start keeps all records', async (t) => {
  const c = await filled(t)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 1 }] }]
  await c.ask(1, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 10_000 })
  for (const id of [3, 2, 1]) await c.stop(id)
  const { disk } = c.node(1)
  const change = (file: string, from: string, to: string) =>
    disk.replaceFile(file, `${disk.readFile(file)}`.replace(from, to))
  change('/data/log-start-offset-checkpoint', 't 0 1', 't 0 9')
  change('/data/t-0/partition.metadata', c.topic().id, `00${c.topic().id.slice(2)}`)
  await bootAndRead(c)
  for (const id of BROKERS) t.strictSame(valuesOf((await c.fetch(id, 1)).records), ['b', 'c'])
})

t.test('a leader that has lost each note of its log start takes that of a follower', async (t) => {
  const c = await filled(t)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 1 }] }]
  await c.ask(1, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 10_000 })
  for (const id of [3, 2, 1]) await c.stop(id)
  for (const file of ['log-start-offset-checkpoint', 't-0/log-start-1']) c.node(1).disk.remove(`/data/${file}`)
  await bootAndRead(c)
  t.ok(c.replica(1).isLeader)
  for (const id of BROKERS) t.equal(c.replica(id).log.logStartOffset, 1)
})

for (const [how, limited] of [
  ['stop', [2, 3]],
  ['crash', [2]],
] as const)
  t.test(
    `after a ${how}, a leader without its checkpoint keeps what only the limit of a follower's disk has removed`,
    async (t) => {
      const c = await filled(t)
      for (const id of limited) c.replica(id).log.advanceLogStart(2)
      for (const id of [3, 2, 1]) await c.stop(id)
      c.node(1).disk.remove('/data/log-start-offset-checkpoint')
      if (how === 'crash') for (const id of BROKERS) c.node(id).disk.remove('/data/.kafka_cleanshutdown')
      await bootAndRead(c)
      t.same([c.replica(1).isLeader, c.replica(1).log.logStartOffset], [true, 0])
    },
  )

t.test('a leader that knows its log start does not take the later one of a follower', async (t) => {
  const c = await filled(t)
  for (const id of [3, 2, 1]) await c.stop(id)
  c.node(2).disk.replaceFile('/data/log-start-offset-checkpoint', '0\n1\nt 0 2\n')
  t.strictSame(await bootAndRead(c), VALUES)
  t.same([c.replica(1).log.logStartOffset, c.replica(2).log.logStartOffset], [0, 2])
})

t.test('the only complete replica leads although its directory has a new id, and its log has none', async (t) => {
  const c = await filled(t)
  await c.run(200)
  await kill(c)
  for (const id of [2, 3]) cutTo(c, id, 1)
  const { disk } = c.node(1)
  disk.remove('/data/t-0/partition.metadata')
  const meta = `${disk.readFile('/data/meta.properties')}`
  disk.replaceFile('/data/meta.properties', meta.replace(/directory\.id=.../, 'directory.id=new'))
  t.strictSame(await bootAndRead(c), VALUES)
})

function loseTopicIds(c: ScenarioCluster, id: number): void {
  for (const file of ['t-0/partition.metadata', 'topic-id-checkpoint']) c.node(id).disk.lose(`/data/${file}`)
}

async function createAnew(c: ScenarioCluster): Promise<void> {
  await c.ask(2, API_KEY.DELETE_TOPICS, { topicNames: ['t'], timeoutMs: 10_000 }, { version: 5 })
  await c.createTopic('t', { replicas: [[2, 3, 1]] }, 2)
  await c.until(() => c.replica(2)?.topicId === c.topic().id, 'broker 2 has the new topic')
  await write(c, ['new'])
}

for (const hasMetadata of [true, false]) {
  t.test(`the only complete replica leads without its topic id${hasMetadata ? '' : ' and its metadata'}`, async (t) => {
    const c = await filled(t)
    await kill(c)
    for (const id of [2, 3]) cutTo(c, id, 1)
    loseTopicIds(c, 1)
    if (!hasMetadata) c.node(1).disk.lose('/data/__cluster_metadata-0')
    t.strictSame(await bootAndRead(c), VALUES)
  })
}

t.test('the last clean replica leads again although it has lost its meta.properties', async (t) => {
  const c = await filled(t)
  await kill(c, [3, 2])
  await c.stop(1)
  c.node(1).disk.lose('/data/meta.properties')
  t.strictSame(await bootAndRead(c), VALUES)
})

t.test('a replica is repaired although its list gives the damaged records a wrong leader epoch', async (t) => {
  const configs = { 'internal.segment.bytes': '150' }
  const c = await filled(t, { topics: { t: { replicas: [BROKERS], configs } } })
  await write(c, ['d'])
  for (const id of [1, 2]) {
    await c.stop(id)
    await bootAndRead(c, [id])
  }
  await write(c, ['e', 'f'])
  await c.stop(3)
  const { disk } = c.node(3)
  const epochs = '/data/t-0/leader-epoch-checkpoint'
  disk.replaceFile(epochs, `${disk.readFile(epochs)}`.replace('\n0 0\n', '\n1 0\n'))
  disk.lose(SEGMENT)
  await c.boot(3)
  await c.until(() => c.replica(3).log.repair.holeOffset === undefined, 'the repair')
  t.strictSame(valuesOf(disk.readFile(SEGMENT)), ['a', 'b'])
})

t.test('a log without a topic id does not join a topic that was created anew in its absence', async (t) => {
  const c = await filled(t)
  await kill(c, [1])
  loseTopicIds(c, 1)
  await createAnew(c)
  await bootAndRead(c, [1])
  t.strictSame([valuesOf(c.node(1).disk.readFile(SEGMENT)), setAside(c, 1)], [['new'], []])
})

t.test('a log without a topic id does not get one from a snapshot that its broker has never applied', async (t) => {
  const c = await filled(t, { config: { 'metadata.log.max.record.bytes.between.snapshots': '100' } })
  await kill(c, [1])
  await createAnew(c)
  const { disk } = c.node(1)
  let killedEarly: MemoryDisk | undefined
  disk.hook = ({ kind, path }) => {
    if (kind === 'rename' && path.startsWith('/data/t-0') && !path.includes('/t-0/')) killedEarly ??= disk.copy()
    return undefined
  }
  await c.boot(1)
  await kill(c, [1])
  c.node(1).disk = killedEarly!
  loseTopicIds(c, 1)
  await bootAndRead(c, [1])
  t.strictSame(valuesOf(c.node(1).disk.readFile(SEGMENT)), ['new'])
  t.match(setAside(c, 1), [{ reason: 'unidentified' }])
})

t.test('a snapshot from the time of a fenced broker gives topic ids, unless it hides a deletion', async (t) => {
  const c = await filled(t, { config: { 'metadata.log.max.record.bytes.between.snapshots': '1' } })
  const hasId = async (laterTopic: string) => {
    await c.createTopic(laterTopic, { replicas: [[2, 3]] }, 2)
    return storedTopicIds(c.active.disk, '/data', { brokerId: 1, isFetched: false }).has('t')
  }
  await kill(c, [1])
  t.ok(await hasId('u'))
  await createAnew(c)
  t.notOk(await hasId('v'))
})

const UNIDENTIFIABLE: Record<string, (c: ScenarioCluster) => Promise<void>> = {
  'no metadata from before its topic was created anew': async (c) => {
    await kill(c, [1])
    await createAnew(c)
    c.node(1).disk.lose('/data/__cluster_metadata-0')
  },
  'two topics of its name in the metadata': async (c) => {
    const former = c.node(1).disk.copy().unmount('/data/t-0')
    await createAnew(c)
    await kill(c, [1])
    c.node(1).disk.lose('/data/t-0')
    c.node(1).disk.mount('/data/t-0', former)
  },
}

for (const [lack, cause] of Object.entries(UNIDENTIFIABLE)) {
  t.test(`a log with no topic id and ${lack} is set aside as a loss, and outlasts the limits`, async (t) => {
    const c = await filled(t)
    await cause(c)
    loseTopicIds(c, 1)
    await bootAndRead(c, [1])
    t.equal(c.bytes(1), c.bytes(2))
    const kept = c.components(1).logs.environment.setAside
    kept.limits = { 'odradek.set.aside.retention.bytes': 0, 'odradek.set.aside.retention.ms': 0 }
    runAtOnce(kept.expire())
    t.match(kept.list(), [{ start: 0, end: 3, reason: 'unidentified', isLoss: true }])
    t.strictSame(valuesOf(c.node(1).disk.readFile(SEGMENT.replace('/data/t-0', kept.list()[0]!.dir))), VALUES)
  })
}
