import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { SimNode } from '../sim/sim-node.ts'
import { CONTROLLER_PORT, type ScenarioCluster, scenario } from './cluster.ts'

const METADATA_TOPIC = '__cluster_metadata'
/** Type of the control record VotersRecord. */
const VOTERS = 6

type Key = readonly [id: number, directoryId: string]

/** Returns the key of a node in the quorum: its id and the id of its metadata directory. */
const keyOf = ({ id, directoryId }: SimNode): Key => [id, directoryId!]

/** Returns the voters of the metadata quorum, as this node sees them. */
const votersOf = ({ components }: SimNode): Key[] =>
  components!.quorum.voters.map(({ id, directoryId }) => [id, directoryId])

async function add(c: ScenarioCluster, [voterId, voterDirectoryId]: Key, via = 1): Promise<number> {
  const listeners = [{ name: 'CONTROLLER', host: `n${voterId}`, port: CONTROLLER_PORT }]
  const body = { clusterId: null, timeoutMs: 30_000, voterId, voterDirectoryId, listeners, ackWhenCommitted: true }
  return (await c.ask(via, API_KEY.ADD_RAFT_VOTER, body)).errorCode
}

async function remove(c: ScenarioCluster, [voterId, voterDirectoryId]: Key, via = 1): Promise<number> {
  return (await c.ask(via, API_KEY.REMOVE_RAFT_VOTER, { clusterId: null, voterId, voterDirectoryId })).errorCode
}

/** Returns the quorum as `kafka-metadata-quorum describe` shows it. */
async function described(c: ScenarioCluster): Promise<{ leaderId: number; voters: Key[]; observers: Key[] }> {
  const topics = [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }]
  const answer = await c.ask(1, API_KEY.DESCRIBE_QUORUM, { topics }, { version: 2 })
  const { leaderId, currentVoters, observers } = answer.topics[0]!.partitions[0]!
  const keys = (replicas: typeof currentVoters): Key[] =>
    replicas.map(({ replicaId, replicaDirectoryId }): Key => [replicaId, replicaDirectoryId]).sort()
  return { leaderId, voters: keys(currentVoters), observers: keys(observers) }
}

/** Returns the offset and the voter ids of the last VotersRecord in the log of a node. */
function lastVoters(c: ScenarioCluster, node: SimNode): { offset: number; ids: number[] } | undefined {
  const found = c.metadataLog(node.id).findLast((batch) => batch.control && batch.records[0]!.type === VOTERS)
  const record = found?.records[0] as { value: { voters: { voterId: number }[] } } | undefined
  return record && { offset: found!.baseOffset, ids: record.value.voters.map(({ voterId }) => voterId) }
}

const others = (c: ScenarioCluster, ...without: number[]): SimNode[] =>
  c.world.nodes.filter(({ id, state }) => id > 100 && state === 'up' && !without.includes(id))

// Scenario F18 in test/scenarios/README.md: a voter's disk comes back empty.
t.test(
  'a voter that restarts with an empty disk is only an observer until it is removed from the voter set and added with its new directory id',
  async (t) => {
    const c = await scenario(t, { controllers: 3, dynamic: true })
    const first = c.active
    const [lost, third] = others(c, first.id) as [SimNode, SimNode]
    const old = keyOf(lost)
    lost.kill('written')
    lost.replaceDisk()
    await c.boot(lost.id)
    await c.allInSync()
    const fresh = keyOf(lost)
    t.not(fresh[1], old[1])
    t.equal(lost.components!.quorum.state, 'observer')
    t.ok(lost.components!.loader.image.topics.byName.has('t'), 'it has the metadata')
    const { voters, observers } = await described(c)
    t.same(voters, [first, lost, third].map((node) => (node === lost ? old : keyOf(node))).sort())
    t.ok(observers.some(([id, directoryId]) => id === fresh[0] && directoryId === fresh[1]))

    third.kill('written')
    const { epoch } = first.components!.quorum.leader
    const pending = c.createTopic('late')
    await c.until(() => !c.hasController, 'the leader resigns: fetches of an observer do not count')
    await c.run(10_000)
    t.notOk(c.hasController, 'no majority')
    t.equal(lost.components!.quorum.state, 'observer')
    t.notOk(lost.components!.loader.image.topics.byName.has('late'))
    await c.boot(third.id)
    await pending
    await c.waitForController()
    t.ok(c.active.components!.quorum.leader.epoch > epoch)
    await c.allInSync()

    t.equal(await add(c, fresh), ErrorCode.DUPLICATE_VOTER)
    t.equal(await remove(c, fresh), ErrorCode.VOTER_NOT_FOUND)
    t.equal(await remove(c, old), ErrorCode.NONE)
    t.equal(votersOf(c.active).length, 2)
    t.equal(await add(c, fresh), ErrorCode.NONE)
    await c.metadataApplied()
    for (const node of c.world.nodes) t.same(votersOf(node).sort(), [first, lost, third].map(keyOf).sort())
    others(c, lost.id)
      .find((node) => node !== c.active)!
      .kill('written')
    t.equal(await c.createTopic('with-its-vote'), ErrorCode.NONE)
  },
)

// Scenario F19 in test/scenarios/README.md: voters are added and removed.
t.test('an observer can become a voter, and the leader can remove itself', async (t) => {
  const c = await scenario(t, { controllers: 3, dynamic: true })
  const first = c.active
  const fourth = c.addNode(104)
  fourth.format({ kind: 'none' })
  await c.boot(104)
  await c.allInSync()
  // The leader learns that the observer has caught up only from the fetch after its sync.
  await c.run(500)
  t.equal(fourth.components!.quorum.state, 'observer')
  t.equal(await add(c, keyOf(fourth)), ErrorCode.NONE)
  t.same(lastVoters(c, first)!.ids, [101, 102, 103, 104])
  t.ok(lastVoters(c, first)!.offset < first.components!.quorum.highWatermark, 'the response follows the commit')

  t.equal(await remove(c, keyOf(first), 2), ErrorCode.NONE)
  t.notOk(first.components!.controller!.role.isActive, 'the removed leader resigned')
  const second = await c.waitForController()
  await c.allInSync()
  t.not(second, first)
  t.equal(first.components!.quorum.state, 'observer')
  t.equal(await c.createTopic('without-it'), ErrorCode.NONE)
  await c.metadataApplied()
  t.ok(first.components!.loader.image.topics.byName.has('without-it'), 'the removed leader follows')
  const { voters, leaderId } = await described(c)
  t.same([leaderId, voters], [second.id, others(c, first.id).map(keyOf).sort()])

  // Kill a voter other than node 104, the newly added voter. The two remaining voters are both needed for a majority,
  // so the next commit shows that node 104 counts as a voter.
  const gone = second === fourth ? others(c, first.id, 104)[0]! : second
  gone.kill('written')
  await c.until(() => c.hasController && c.active !== gone, 'a leader')
  t.equal(await c.createTopic('with-its-vote'), ErrorCode.NONE)
  t.not(c.active, first)
})

// Scenario F19 in test/scenarios/README.md: voters are added and removed.
t.test('adding a voter needs a majority of the enlarged voter set', async (t) => {
  const c = await scenario(t, { controllers: 2, dynamic: true })
  const first = c.active
  const third = c.addNode(103)
  third.format({ kind: 'none' })
  await c.boot(103)
  await c.allInSync()
  const [second] = others(c, first.id, 103) as [SimNode]
  second.kill('written')
  t.equal(await add(c, keyOf(third)), ErrorCode.NONE, 'the first and the third are a majority')
  t.equal(await c.createTopic('by-two'), ErrorCode.NONE)
  t.equal(c.active, first)
  await c.boot(second.id)
  await c.allInSync()
  t.same(lastVoters(c, second)!.ids, [101, 102, 103])
})

// Scenario F19 in test/scenarios/README.md: voters are added and removed.
t.test('removing a voter needs a majority of the remaining voters', async (t) => {
  const c = await scenario(t, { controllers: 3, dynamic: true })
  const first = c.active
  const [second, third] = others(c, first.id) as [SimNode, SimNode]
  third.kill('written')
  // The removal cannot be committed: it needs both of the voters that would remain, and one of them is down.
  t.equal(await remove(c, keyOf(first)), ErrorCode.REQUEST_TIMED_OUT)
  const { offset } = lastVoters(c, first)!
  t.ok(offset >= first.components!.quorum.highWatermark, 'not committed')
  await c.boot(third.id)
  await c.until(() => c.hasController && c.active !== first, 'another voter leads')
  await c.allInSync()
  for (const node of [first, second, third]) {
    t.same(lastVoters(c, node)!.ids.sort(), [second.id, third.id].sort(), 'the record is committed in the end')
  }
})
