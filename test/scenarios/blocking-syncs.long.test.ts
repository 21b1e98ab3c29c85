// No sync blocks a serving node in its usual work (ADR 2).
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

const BROKERS = [1, 2, 3]

/** Returns a list that gets the path of each blocking sync from now on. */
function watchSyncs(c: ScenarioCluster): string[] {
  const paths: string[] = []
  for (const { id } of c.world.nodes) {
    const { disk, files } = c.components(id).logs.environment
    const { open, syncDir, replaceFile } = disk
    files.dropAll()
    disk.open = (path, options) => {
      const file = open(path, options)
      const sync = file.sync.bind(file)
      return Object.assign(file, { sync: () => paths.push(path) && sync() })
    }
    disk.syncDir = (path) => paths.push(path) && syncDir(path)
    disk.replaceFile = (path, data, options) => {
      if (options?.sync) paths.push(path)
      replaceFile(path, data, options)
    }
  }
  return paths
}

async function write(c: ScenarioCluster, id: number, keys: readonly string[], acks = -1): Promise<void> {
  const timestamp = Math.floor(c.world.time.wallMs())
  const records = buildBatch({
    records: keys.map((key) => ({ timestamp, key: Buffer.from(key), value: Buffer.from('v') })),
  })
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
  await c.ask(id, API_KEY.PRODUCE, { acks, timeoutMs: 30_000, topicData }, { version: 12 })
}

async function addReplica(c: ScenarioCluster): Promise<void> {
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas: BROKERS }] }]
  await c.ask(1, API_KEY.ALTER_PARTITION_REASSIGNMENTS, { timeoutMs: 30_000, topics })
  await c.until(() => c.partition().isr.length === 3, 'the new replica is in sync')
}

for (const [kind, configs] of Object.entries({ unsynced: {}, synced: { 'flush.messages': '1' } })) {
  t.test(`elections, rolls and the truncation of ${kind} records make no blocking sync`, async (t) => {
    const c = await scenario(t, { topics: {} })
    const { id } = c.active
    const syncs = watchSyncs(c)
    await c.createTopic('t', { replicas: [[id, ...BROKERS.filter((other) => other !== id)]], configs })
    await c.allInSync()
    await write(c, id, ['committed'])
    c.cut(id, BROKERS)
    for (const key of ['lost', 'also lost']) {
      await write(c, id, [key], 1)
      c.replica(id).log.roll()
    }
    await c.until(() => c.hasController && c.partition().leader !== id, 'other leaders')
    await c.run(1000)
    await write(c, c.partition().leader, ['new'])
    c.heal()
    await c.allInSync()
    const cut = [...c.node(id).disk.files()].map(([path]) => path).filter((path) => path.includes('set-aside'))
    t.ok(
      ['/t-0.', '/__cluster_metadata-0.'].every((name) => cut.some((path) => path.includes(name))),
      'both logs were cut',
    )
    t.same(syncs, [])
  })
}

for (const [place, offset] of Object.entries({ 'between batches': 4, 'inside a batch': 5 })) {
  t.test(`DeleteRecords ${place} makes no blocking sync, also on replicas that lack the new start`, async (t) => {
    const config = { 'log.retention.check.interval.ms': '1000', 'log.initial.task.delay.ms': '0' }
    const topics = { t: { replicas: [[1, 2]], configs: { 'flush.messages': '1', 'min.insync.replicas': '1' } } }
    const c = await scenario(t, { controllers: 1, isChecked: false, config, topics })
    const syncs = watchSyncs(c)
    await write(c, 1, ['a', 'b'])
    c.cut(2, [1, 101])
    for (let count = 0; count < 3; count++) {
      c.replica(1).log.roll()
      await write(c, 1, ['a', 'b'])
    }
    await c.ask(1, API_KEY.DELETE_RECORDS, {
      topics: [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }],
      timeoutMs: 1000,
    })
    await c.until(() => c.replica(1).log.segments[0]!.baseOffset === 4, 'the segments are removed')
    c.heal()
    await addReplica(c)
    t.same(
      BROKERS.map((id) => c.replica(id).log.logStartOffset),
      [offset, offset, offset],
    )
    t.same(syncs, [])
  })
}

t.test('a follower of a compacted topic makes no blocking sync for gaps in and between its segments', async (t) => {
  const config = { 'log.cleaner.backoff.ms': '500', 'replica.fetch.max.bytes': '1' }
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '500', 'min.cleanable.dirty.ratio': '0.01' }
  const c = await scenario(t, { config, isChecked: false, topics: { t: { replicas: [[1, 2]], configs } } })
  const syncs = watchSyncs(c)
  for (let round = 0; round < 5; round++) {
    for (const key of [`a${round}`, 'same', `b${round}`, 'same']) await write(c, 1, [key])
    await c.run(1000)
  }
  t.equal(c.replica(1).log.compactedTo, 16)
  await addReplica(c)
  t.same(syncs, [])
  c.node(3).kill('written')
  await c.boot(3)
  t.notOk(c.replica(3).log.wasIncomplete, 'a start knows the gaps')
})

t.test('a voter answers clients while its vote is synced, and sends the vote only afterwards', async (t) => {
  const c = await scenario(t)
  const [slow, other] = BROKERS.filter((id) => id !== c.active.id) as [number, number]
  const { disk } = c.components(slow).logs.environment
  const { syncDirAsync } = disk
  let resume: (() => void) | undefined
  disk.syncDirAsync = async (path) => {
    const hasVoted = path.includes('__cluster_metadata') && c.components(slow).quorum.votedId >= 0
    if (hasVoted && resume === undefined)
      await new Promise<void>((resolve) => {
        resume = resolve
      })
    return syncDirAsync(path)
  }
  c.active.kill('written')
  await c.until(() => resume !== undefined, 'a vote')
  await c.ask(slow, API_KEY.API_VERSIONS, {}, { version: 0 })
  const leads = () => [slow, other].some((id) => c.components(id).quorum.state === 'leader')
  await t.rejects(c.until(leads, 'a leader', 3000), /still not/)
  resume!()
  await c.waitForController()
})

t.test('a former leader of the quorum cuts its log while the syncs of partitions hang', async (t) => {
  const c = await scenario(t, { topics: {} })
  const { id } = c.active
  function* hangingSync() {
    yield { isSync: true, now() {}, later: () => new Promise(() => {}) }
  }
  for (let i = 0; i < 8; i++) void c.components(id).logs.environment.worker.run(hangingSync())
  c.cut(id, BROKERS)
  await c.until(() => c.hasController && c.active.id !== id, 'another controller')
  c.heal()
  const isCut = () => [...c.node(id).disk.files()].some(([path]) => path.includes('set-aside'))
  await t.resolves(c.until(isCut, 'the cut of its log'))
  await c.allInSync()
})
