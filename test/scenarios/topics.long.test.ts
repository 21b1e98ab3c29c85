import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { DiskError } from '../../src/base/disk.ts'
import { INJECTED } from '../sim/dir-fault.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

const KAFKA_STORAGE_ERROR = ErrorCode.KAFKA_STORAGE_ERROR

async function deleteTopic(c: ScenarioCluster, name: string, via = 1): Promise<number> {
  const body = { topicNames: [name], timeoutMs: 30_000 }
  return (await c.ask(via, API_KEY.DELETE_TOPICS, body, { version: 5 })).responses[0]!.errorCode
}

const foldersOf = (c: ScenarioCluster, id: number): Set<string> =>
  new Set([...c.node(id).disk.files()].map(([path]) => path.split('/').slice(0, -1).join('/')))

// Scenario F31 in test/scenarios/README.md: a topic is deleted and created again while a replica is down.
t.test(
  'a broker that was down while a topic was deleted and created again does not bring back the records of the deleted topic',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    t.equal((await c.outcome(c.produce(1, ['old']))).errorCode, ErrorCode.NONE)
    const oldId = c.topic().id
    await c.run(1_000)
    c.node(3).kill('written')
    t.equal(await deleteTopic(c, 't'), ErrorCode.NONE)
    t.equal(await c.createTopic('t', { replicas: [[1, 2, 3]] }), ErrorCode.NONE)
    await c.metadataApplied()
    t.equal((await c.outcome(c.produce(1, ['new']))).errorCode, ErrorCode.NONE)
    await c.boot(3)
    await c.allInSync()
    await c.run(1_000)
    t.equal(c.bytes(3), c.bytes(1))
    t.same(await c.read(1), ['new'])
    t.ok(
      [...foldersOf(c, 3)].some((folder) => /\/t-0\.[0-9a-f]{32}-stray$/.test(folder)),
      'the old log is renamed to -stray',
    )
    const wanted = { partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }
    const body = {
      maxWaitMs: 0,
      minBytes: 0,
      topics: [{ topicId: oldId, partitions: [wanted] }],
      forgottenTopicsData: [],
    }
    for (const id of [1, 3]) {
      const { responses } = await c.ask(id, API_KEY.FETCH, body, { version: 17 })
      t.equal(responses[0]!.partitions[0]!.errorCode, ErrorCode.UNKNOWN_TOPIC_ID, `b${id}`)
    }
  },
)

// Scenario F32 in test/scenarios/README.md: DeleteRecords.
t.test(
  'DeleteRecords is answered when all live replicas have the new log start offset, and that offset survives a restart',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    for (const value of ['a', 'b', 'c', 'd']) await c.outcome(c.produce(1, [value]))
    c.cut(3, [1])
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 3 }] }]
    const deletion = c.send(1, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 60_000 })
    let isAnswered = false
    deletion.then(() => {
      isAnswered = true
    })
    await c.until(() => c.replica(2).log.logStartOffset === 3, 'b2 has the new start offset')
    t.notOk(isAnswered)
    c.heal()
    t.match((await c.outcome(deletion)).topics[0]!.partitions[0], { errorCode: ErrorCode.NONE, lowWatermark: 3 })
    for (const id of [1, 2, 3]) {
      t.equal(c.replica(id).log.logStartOffset, 3)
      t.equal((await c.fetch(id, 2)).errorCode, ErrorCode.OFFSET_OUT_OF_RANGE, `b${id}`)
      t.equal((await c.fetch(id, 3)).errorCode, ErrorCode.NONE, `b${id}`)
    }
    for (const id of [1, 2, 3]) {
      await c.stop(id)
      await c.boot(id)
      await c.allInSync()
      t.equal(c.replica(id).log.logStartOffset, 3, 'after a restart')
    }
  },
)

// Scenario F35 in test/scenarios/README.md: one of two log directories fails.
t.test('when one of two log directories fails, only the partitions in that directory get a new leader', async (t) => {
  const topics = { t: { replicas: [[1, 2, 3]] }, u: { replicas: [[1, 2, 3]] } }
  const config = { 'log.dirs': '/data,/more' }
  const c = await scenario(t, { controllers: 1, topics, config })
  for (const topic of ['t', 'u']) t.equal((await c.outcome(c.produce(1, ['a'], { topic }))).errorCode, ErrorCode.NONE)
  const folders = [...foldersOf(c, 1)]
  const failing = ['t', 'u'].find((topic) => folders.includes(`/more/${topic}-0`))!
  const healthy = failing === 't' ? 'u' : 't'
  t.ok(folders.includes(`/data/${healthy}-0`), 'the topics are in different directories')
  c.node(1).disk.hook = ({ kind, path }) =>
    kind === 'write' && path.startsWith('/more') ? new DiskError('EIO', `cannot write ${path}`, INJECTED) : undefined
  const refused = c.produce(1, ['b'], { topic: failing })
  t.equal((await c.outcome(refused)).errorCode, KAFKA_STORAGE_ERROR)
  await c.until(() => c.partition(failing).leader !== 1, 'another broker leads')
  t.notOk(c.partition(failing).isr.includes(1))
  t.match(c.partition(healthy), { leader: 1, isr: [1, 2, 3] })
  t.equal(c.node(1).components!.logs.dirs.filter(({ isOnline }) => !isOnline).length, 1)
  await c.metadataApplied()
  const { leader } = c.partition(failing)
  t.equal((await c.outcome(c.produce(leader, ['b'], { topic: failing }))).errorCode, ErrorCode.NONE)
  t.same(
    (await c.read(leader, failing)).filter((value) => value === 'a'),
    ['a'],
  )
  t.equal((await c.outcome(c.produce(1, ['b'], { topic: healthy }))).errorCode, ErrorCode.NONE)
  t.match(await c.describePartition(2, failing), { offlineReplicas: [1] })
  c.node(1).disk.hook = ({ kind, path }) =>
    kind === 'write' && path.startsWith('/data') ? new DiskError('EIO', `cannot write ${path}`, INJECTED) : undefined
  await c.createTopic('v', { replicas: [[2, 3]] }, 2)
  await c.until(() => c.node(1).state === 'down', 'a node without its metadata directory halts')
})

/** Keeps a broker from creating replicas, and so from applying later changes. Returns a function that ends this. */
function holdReplicas(c: ScenarioCluster, id: number): () => void {
  const { logs } = c.components(id)
  let release: () => void
  const value = new Promise<void>((resolve) => {
    release = resolve
  })
  Object.defineProperty(logs, 'renaming', { value, configurable: true })
  return () => {
    Reflect.deleteProperty(logs, 'renaming')
    release()
  }
}

t.test(
  'a broker whose replicas lag behind its Metadata serves nothing of a deleted topic under its name',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    const name = 'orders'
    const onSecond = { replicas: [[2]] }
    for (const topic of [name, '__consumer_offsets']) await c.createTopic(topic, onSecond)
    await c.run(1000)
    const produce = async (value: string) => {
      const records = buildBatch({ records: [{ timestamp: 1, key: null, value: Buffer.from(value) }] })
      const body = { acks: -1, timeoutMs: 1000, topicData: [{ name, partitionData: [{ index: 0, records }] }] }
      return (await c.ask(2, API_KEY.PRODUCE, body, { version: 9 })).responses[0]!.partitionResponses[0]!.errorCode
    }
    const topics = [
      {
        name,
        partitions: [{ partitionIndex: 0, offset: 1, timestamp: -1n, committedOffset: 1, committedMetadata: '' }],
        partitionIndexes: [0],
      },
    ]
    const committed = async () =>
      (await c.ask(2, API_KEY.OFFSET_FETCH, { groupId: 'g', topics }, { version: 4 })).topics[0]!.partitions[0]!
        .committedOffset
    await c.ask(2, API_KEY.OFFSET_COMMIT, { groupId: 'g', memberId: '', topics }, { version: 5 })
    t.same([await produce('old'), await committed()], [ErrorCode.NONE, 1])

    const release = holdReplicas(c, 2)
    await c.createTopic('other', onSecond)
    await deleteTopic(c, name)
    await c.createTopic(name, onSecond)
    await c.until(() => c.components(2).loader.image.topics.byId.has(c.topic(name).id), 'the new topic id')
    const wanted = [
      { topic: name, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000, leaderEpoch: 0 }] },
    ]
    const fetch = { maxWaitMs: 0, minBytes: 0, topics: wanted, forgottenTopicsData: [] }
    const answers = [
      (await c.ask(2, API_KEY.FETCH, fetch, { version: 11 })).responses,
      (await c.ask(2, API_KEY.OFFSET_FOR_LEADER_EPOCH, { topics: wanted })).topics,
      (await c.ask(2, API_KEY.LIST_OFFSETS, { replicaId: -1, isolationLevel: 0, topics })).topics,
      (await c.ask(2, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 100 })).topics,
      (await c.ask(2, API_KEY.DESCRIBE_PRODUCERS, { topics })).topics,
    ]
    for (const [topic] of answers) t.equal(topic!.partitions[0]!.errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    t.same([await produce('refused'), await committed()], [ErrorCode.NOT_LEADER_OR_FOLLOWER, -1])

    release()
    await c.run(1000)
    t.same([await produce('new'), await c.read(2, name)], [ErrorCode.NONE, ['new']])
  },
)

t.test('a controller answers a forwarded change of topics before its own broker has the replicas', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  holdReplicas(c, 1)
  t.equal(await c.createTopic('new', { replicas: [[1]] }, 2), ErrorCode.NONE)
  const more = { topics: [{ name: 'new', count: 2, assignments: null }], timeoutMs: 1000, validateOnly: false }
  t.equal((await c.ask(2, API_KEY.CREATE_PARTITIONS, more)).results[0]!.errorCode, ErrorCode.NONE)
  t.equal(await deleteTopic(c, 'new', 2), ErrorCode.NONE)
})
