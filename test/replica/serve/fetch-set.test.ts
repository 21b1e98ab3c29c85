import { deepStrictEqual } from 'node:assert'
import * as fc from 'fast-check'
import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { ACL_CODES } from '../../../src/metadata/acls.ts'
import { REPLICA_SELECTOR } from '../../../src/replica/serve/preferred-replica.ts'
import { batch, batchOf, isWatched, World } from '../world.ts'
import { type Asked, SessionClient } from './session-client.ts'

const LAG_MS = 30_000
const EPOCH_OF_2 = 5
const FOLLOWER = { replicaState: { replicaId: 2, replicaEpoch: BigInt(EPOCH_OF_2) } }
const AT_END = { fetchOffset: 1, currentLeaderEpoch: 0, logStartOffset: 0 }

function register(w: World, brokerEpoch: number): void {
  const value = { brokerId: 2, incarnationId: 'BBBBBBBBBBBBBBBBBBBBBA', brokerEpoch: BigInt(brokerEpoch), rack: 'r2' }
  w.apply({
    type: 'RegisterBrokerRecord',
    version: 3,
    value: { ...value, endPoints: [], features: [], fenced: false, logDirs: [] },
  })
}

/** Closes topic t or the cluster to all but one user on 127.0.0.1. */
function allowOnly(w: World, user: string, type: 'TOPIC' | 'CLUSTER' = 'TOPIC'): void {
  const value = {
    id: `${user.padEnd(21, '0')}A`,
    resourceType: ACL_CODES.RESOURCE_TYPE[type],
    resourceName: type === 'TOPIC' ? 't' : ACL_CODES.CLUSTER_NAME,
    patternType: ACL_CODES.PATTERN_TYPE.LITERAL,
    principal: `User:${user}`,
    host: '127.0.0.1',
    operation: ACL_CODES.OPERATION.ALL,
    permissionType: ACL_CODES.PERMISSION.ALLOW,
  }
  w.apply({ type: 'AccessControlEntryRecord', version: 0, value })
}

/** Returns the partitions that the broker looks up during `action`. */
async function lookedUp({ replicas }: World, action: () => Promise<unknown>): Promise<number[]> {
  const { find } = replicas
  const seen = new Set<number>()
  replicas.find = (name) => {
    seen.add(name.partition)
    return find.call(replicas, name)
  }
  await action()
  replicas.find = find
  return [...seen]
}

const replicate = (w: World, fetchOffset: number) =>
  w.fetch([{ fetchOffset, logStartOffset: 0 }], { replicaId: 2, replicaEpoch: EPOCH_OF_2 })

type Step = (w: World, client: SessionClient) => unknown

interface Start {
  fields?: SessionClient['fields']
  asked?: Asked
  before?: Step
}

/** Returns a leader with one committed record, and a session whose next Fetch would pass over the partition. */
async function quietSession({ fields = {}, asked, before }: Start = {}) {
  const w = await World.start({ dirs: ['/a', '/b'], config: { 'replica.selector.class': REPLICA_SELECTOR.RACK_AWARE } })
  register(w, EPOCH_OF_2)
  w.logs.moves.requestDir('t', 0, '/a')
  w.createTopic('t', { replicas: [1, 2] })
  await w.produce(batch(['a']))
  await replicate(w, 1)
  const client = new SessionClient(w)
  client.fields = fields
  await before?.(w, client)
  await client.fetch([{ ...AT_END, ...asked }])
  await client.fetch()
  const isRead = async () => (await lookedUp(w, () => client.fetch())).length > 0
  return { w, client, isRead, leaderState: w.partition('t').leaderState! }
}

const write = (w: World) => w.produce(batch(['b']))
const sends =
  (fields: SessionClient['fields']): Step =>
  (_, client) =>
    Object.assign(client, { fields })

async function moveLog(w: World): Promise<void> {
  w.replicas.alterLogDirs([{ topic: 't', partition: 0, dir: '/b' }])
  await w.time.run(1000)
}

const RECORDS = { errorCode: ErrorCode.NONE, records: { length: 1 } }
const NOT_LEADER = { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }
const FORBIDDEN = { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }

/** `endsWait` marks the changes for which a waiting Fetch is answered at once. */
const CHANGES: Record<string, Start & { change: Step; answer: object; endsWait?: true }> = {
  'a record for a follower': { fields: FOLLOWER, change: write, answer: RECORDS, endsWait: true },
  'a record in another log directory': { fields: FOLLOWER, before: moveLog, change: write, answer: RECORDS },
  'a high watermark': { before: write, change: (w) => replicate(w, 2), answer: RECORDS, endsWait: true },
  'a log start': {
    // If the first epoch begins at the new start, the epochs give no notice of their own.
    before: (w) => {
      w.partition('t').log.assignEpoch(1, 0)
      w.partition('t').log.assignEpoch(0, 1)
    },
    change: (w) => w.partition('t').log.advanceLogStart(1),
    answer: { logStartOffset: 1 },
  },
  'corrected leader epochs': {
    asked: { lastFetchedEpoch: 0 },
    change: (w) => w.partition('t').log.assignEpoch(1, 0),
    answer: { divergingEpoch: { endOffset: 0 } },
  },
  'a new leader': {
    change: (w) => w.change('t', 0, { leader: 2 }),
    answer: { errorCode: ErrorCode.FENCED_LEADER_EPOCH },
    endsWait: true,
  },
  'a deletion': {
    change: (w) => w.apply(w.deleteRecord('t')),
    answer: { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
    endsWait: true,
  },
  'a deletion that waits to be applied': {
    change: (w) => w.show(w.deleteRecord('t')),
    answer: { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
  },
  'a failed directory': {
    change: (w) => w.replicas.logFailed(w.partition('t'), new DiskError('EIO', 'write: EIO')),
    answer: { errorCode: ErrorCode.KAFKA_STORAGE_ERROR },
    endsWait: true,
  },
  'a restart of the follower': { fields: FOLLOWER, change: (w) => register(w, EPOCH_OF_2 + 1), answer: NOT_LEADER },
  'another broker epoch': {
    fields: FOLLOWER,
    change: sends({ replicaState: { replicaId: 2, replicaEpoch: 1n } }),
    answer: NOT_LEADER,
  },
  'another replica id': {
    fields: FOLLOWER,
    change: sends({ replicaState: { ...FOLLOWER.replicaState, replicaId: 3 } }),
    answer: { errorCode: ErrorCode.UNKNOWN_LEADER_EPOCH },
  },
  'another rack': { change: sends({ rackId: 'r2' }), answer: { preferredReadReplica: 2 } },
  'a version that cannot read from followers': {
    asked: { currentLeaderEpoch: -1 },
    before: (w, client) => {
      client.apiVersion = 11
      w.change('t', 0, { leader: 2 })
    },
    change: (_, client) => Object.assign(client, { apiVersion: 10 }),
    answer: NOT_LEADER,
  },
  'an ACL of the topic': { change: (w) => allowOnly(w, 'alice'), answer: FORBIDDEN },
  'an ACL of the cluster': { fields: FOLLOWER, change: (w) => allowOnly(w, 'alice', 'CLUSTER'), answer: FORBIDDEN },
  'another principal': {
    before: (w) => allowOnly(w, 'ANONYMOUS'),
    change: (_, { connection }) => Object.assign(connection, { principal: { ...connection.principal, name: 'bob' } }),
    answer: FORBIDDEN,
  },
  'another address': {
    before: (w) => allowOnly(w, 'ANONYMOUS'),
    change: (_, { connection }) => Object.assign(connection.remote, { host: '127.0.0.2' }),
    answer: FORBIDDEN,
  },
}

for (const [name, { change, answer, endsWait, ...start }] of Object.entries(CHANGES)) {
  t.test(`a quiet partition is read again after ${name}`, async (t) => {
    const { w, client, isRead } = await quietSession(start)
    t.notOk(await isRead())
    await change(w, client)
    t.match(await client.fetch(), [answer])
  })
  if (!endsWait) continue
  t.test(`a Fetch that waits on a quiet partition is answered at once after ${name}`, async (t) => {
    const { w, client } = await quietSession(start)
    const waiting = client.fetch([], { maxWaitMs: 500 })
    t.equal(w.replicas.fetches.size, 1)
    await change(w, client)
    t.match(await Promise.race([waiting, w.time.settle()]), [answer])
  })
}

t.test('a quiet partition is read again if the client seeks in it', async (t) => {
  const { client } = await quietSession()
  t.match(await client.fetch([{ fetchOffset: 0 }]), [RECORDS])
})

t.test('a quiet partition is read again after its log has moved', async (t) => {
  const { w, isRead } = await quietSession()
  await moveLog(w)
  t.strictSame([await isRead(), await isRead()], [true, false])
})

t.test('a refused partition is not read, until an ACL allows it', async (t) => {
  const { w, client, isRead } = await quietSession({ asked: { fetchOffset: 0 }, before: (w) => allowOnly(w, 'alice') })
  t.notOk(await isRead())
  allowOnly(w, 'ANONYMOUS')
  t.match(await client.fetch(), [RECORDS])
})

t.test('a consumer is sent to a follower in its rack as soon as that has its offset', async (t) => {
  const { w, client } = await quietSession({ fields: { rackId: 'r2' }, before: (w) => replicate(w, 0) })
  t.strictSame(await client.fetch(), [])
  await replicate(w, 1)
  t.match(await client.fetch(), [{ preferredReadReplica: 2 }])
})

t.test("a follower's lag in a quiet partition counts from the last Fetch before the next record", async (t) => {
  const { w, client, isRead, leaderState } = await quietSession({ fields: FOLLOWER })
  await w.time.run(3 * LAG_MS)
  t.notOk(await isRead())
  await w.time.run(1000)
  await write(w)
  await w.time.run(LAG_MS - 1000)
  await client.fetch()
  t.equal(leaderState.proposeShrink(), undefined)
  await w.time.run(1)
  t.strictSame(leaderState.proposeShrink()?.isr, [1])
})

t.test('the fetches of a session do not count for a partition that it has forgotten', async (t) => {
  const { w, client, leaderState } = await quietSession({ fields: FOLLOWER })
  await client.fetch([{ partition: 1 }], { forgottenTopicsData: [{ topicId: w.idOf('t'), partitions: [0] }] })
  await w.time.run(LAG_MS + 1)
  await client.fetch()
  await write(w)
  t.strictSame(leaderState.proposeShrink()?.isr, [1])
})

t.test('lag that the test clock adds to a quiet follower stays', async (t) => {
  const { w, leaderState } = await quietSession({ fields: FOLLOWER })
  leaderState.remote(2)!.lastCaughtUpMs -= LAG_MS + 1
  await write(w)
  t.strictSame(leaderState.proposeShrink()?.isr, [1])
})

t.test('a session corrects the offset that a late Fetch of its follower has reported', async (t) => {
  const { w, client, leaderState } = await quietSession({ fields: FOLLOWER })
  await replicate(w, 0)
  await client.fetch()
  t.equal(leaderState.remote(2)!.logEndOffset, 1)
})

t.test('a follower that catches up while it is removed from the ISR is considered at each Fetch', async (t) => {
  const before = async (w: World) => {
    await replicate(w, 0)
    w.partition('t').leaderState!.proposeShrink(-1)
  }
  const { w, isRead, leaderState } = await quietSession({ fields: FOLLOWER, before })
  t.notOk(await isRead())
  w.partition('t').commitIsr(leaderState.proposal!, { isr: [1], leaderEpoch: 0, partitionEpoch: 1 })
  t.strictSame([await isRead(), await isRead()], [true, true])
})

t.test(
  'a follower that has stepped back costs nothing while the ISR can spare it, and is considered again afterwards',
  async (t) => {
    const w = await World.start()
    register(w, EPOCH_OF_2)
    w.createTopic('t', { replicas: [1, 2, 3], isr: [1, 3] })
    const client = new SessionClient(w)
    client.fields = FOLLOWER
    const isRead = async () => (await lookedUp(w, () => client.fetch())).length > 0
    w.replicas.setSteppedBack(2)
    await client.fetch([{ ...AT_END, fetchOffset: 0 }])
    await client.fetch()
    t.notOk(await isRead())
    w.replicas.setSteppedBack(undefined)
    t.strictSame([await isRead(), await isRead()], [true, true])
    w.replicas.setSteppedBack(2)
    t.strictSame([await isRead(), await isRead()], [true, false])
    w.change('t', 0, { isr: [1] })
    t.strictSame([await isRead(), await isRead()], [true, true], 'the ISR needs it')
  },
)

t.test('of two waiting fetches of a session, the later one gets the records', async (t) => {
  const { w, client } = await quietSession({ fields: FOLLOWER })
  const [earlier, later] = [client.fetch([], { maxWaitMs: 500 }), client.fetch([], { maxWaitMs: 500 })]
  await write(w)
  t.strictSame(await earlier, [])
  t.match(await later, [RECORDS])
})

async function sessionOf(partitions: number) {
  const w = await World.start()
  w.createTopic('t', { partitions })
  const client = new SessionClient(w)
  const all = Array.from({ length: partitions }, (_, partition) => ({ partition, fetchOffset: 0 }))
  await client.fetch(all)
  await client.fetch()
  return { w, client, all }
}

t.test('after its wait, a Fetch with or without a session reads only the partitions that have changed', async (t) => {
  const { w, client, all } = await sessionOf(20)
  const wait = { maxWaitMs: 500, minBytes: 300 }
  const [incremental, full] = [client.fetch([], wait), w.fetch(all, wait)]
  await w.produce(batchOf(200), { partition: 7 })
  t.equal(w.replicas.fetches.size, 2)
  t.strictSame(await lookedUp(w, () => w.produce(batchOf(200), { partition: 3 })), [3, 7])
  t.strictSame(
    (await incremental).map(({ partitionIndex }) => partitionIndex),
    [3, 7],
  )
  t.strictSame(await full, await w.fetch(all))
})

t.test('a busy partition lets the others go first', async (t) => {
  const { w, client } = await sessionOf(3)
  for (const partition of [2, 0, 1]) await w.produce(batchOf(200), { partition })
  const served: unknown[] = []
  for (let round = 0; round < 4; round++)
    served.push((await client.fetch([], { maxBytes: 200 })).find(({ records }) => records?.length)?.partitionIndex)
  t.strictSame(served, [0, 1, 2, 0])
})

t.test('answered fetches, closed sessions and abandoned ones leave no watcher on a busy partition', async (t) => {
  const { w } = await sessionOf(1)
  t.ok(isWatched(w.partition('t')))
  await write(w)
  t.notOk(isWatched(w.partition('t')), 'abandoned while quiet')
  const client = new SessionClient(w)
  await client.fetch([{}])
  await client.fetch()
  t.notOk(isWatched(w.partition('t')), 'abandoned while due')
  await client.fetch([AT_END])
  await client.fetch([AT_END], { sessionEpoch: -1 })
  t.notOk(isWatched(w.partition('t')), 'closed')
})

t.test('after any writes, deletions and seeks, a session knows what a full Fetch returns', async (t) => {
  const step = fc.record({ kind: fc.constantFrom('write', 'delete', 'seek', 'none'), partition: fc.nat(2) })
  const property = fc.property(fc.array(step, { minLength: 15, maxLength: 30 }), async (steps) => {
    const { w, client, all } = await sessionOf(3)
    const known = await new SessionClient(w).fetch(all)
    for (const { kind, partition } of steps) {
      const { log } = w.partition('t', partition)
      if (kind === 'seek') all[partition]!.fetchOffset = log.logEndOffset
      if (kind === 'write') await w.produce(batch(['x']), { partition })
      if (kind === 'delete') log.advanceLogStart(log.highWatermark)
      for (const one of known) Object.assign(one, { records: [] })
      for (const one of await client.fetch(kind === 'seek' ? [all[partition]!] : [])) known[one.partitionIndex] = one
      deepStrictEqual(known, await new SessionClient(w).fetch(all))
    }
  })
  await t.resolves(fc.assert(property, { numRuns: 15 }))
})
