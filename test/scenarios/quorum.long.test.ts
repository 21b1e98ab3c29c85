import t from 'tap'
import { API_KEY, type ApiOf } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { CONTROLLER_PORT, type ScenarioCluster, scenario } from './cluster.ts'

const CONTROLLERS = [101, 102, 103]
const CLUSTER_METADATA = '__cluster_metadata'
/** Default of controller.quorum.election.timeout.ms. */
const ELECTION_TIMEOUT_MS = 1000
/** Type of the control record LeaderChangeMessage. */
const LEADER_CHANGE = 2

const others = (id: number): number[] => CONTROLLERS.filter((other) => other !== id)
const hasTopic = (c: ScenarioCluster, name: string): boolean => c.image.topics.byName.has(name)
const create = (name: string) => ({
  topics: [{ name, numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }],
  timeoutMs: 30_000,
  validateOnly: false,
})

/**
 * Asks a voter to vote for `candidate`, and returns whether the vote was granted. The request claims that the
 * candidate's log is longer than that of any other node.
 */
async function vote(c: ScenarioCluster, voter: number, candidate: number, epoch: number): Promise<boolean> {
  const partition = {
    partitionIndex: 0,
    replicaEpoch: epoch,
    replicaId: candidate,
    lastOffsetEpoch: epoch - 1,
    lastOffset: 1_000_000,
    preVote: false,
  }
  const body: ApiOf<typeof API_KEY.VOTE>['request']['Input'] = {
    voterId: voter,
    topics: [{ topicName: CLUSTER_METADATA, partitions: [partition] }],
  }
  const answer = await c.ask(voter, API_KEY.VOTE, body, { port: CONTROLLER_PORT, version: 2 })
  return answer.topics[0]!.partitions[0]!.voteGranted
}

// Scenario F12 in test/scenarios/README.md: the active controller is killed.
t.test('after the active controller is killed another one takes over, and no broker is fenced', async (t) => {
  const c = await scenario(t, { controllers: 3 })
  const first = c.active
  t.equal(await c.createTopic('committed'), ErrorCode.NONE)
  await c.metadataApplied()
  const { epoch } = first.components!.quorum.leader
  const pending = c.send(2, API_KEY.CREATE_TOPICS, create('pending'))
  first.kill('written')
  const ms = await c.until(() => c.hasController, 'another controller')
  t.ok(ms <= ELECTION_TIMEOUT_MS, `active after ${ms} ms (ADR 10)`)
  const next = c.active
  t.not(next.id, first.id)
  const newEpoch = next.components!.quorum.leader.epoch
  t.ok(newEpoch > epoch)
  const own = c.metadataLog(next.id).find((batch) => batch.epoch === newEpoch)!
  t.ok(own.control, 'its first batch is a control batch')
  t.match(own.records, [{ type: LEADER_CHANGE, value: { leaderId: next.id } }])
  t.ok(hasTopic(c, 'committed'))
  t.equal((await c.outcome(pending)).topics[0]!.errorCode, ErrorCode.NONE, 'the broker sent the request again')
  t.ok(hasTopic(c, 'pending'))
  const seen = own.baseOffset
  await c.run(20_000)
  const fenced = c
    .metadataLog(next.id)
    .filter(({ baseOffset }) => baseOffset > seen)
    .flatMap((batch) => (batch.control ? [] : batch.records))
    .filter(({ type }) => type === 'BrokerRegistrationChangeRecord' || type === 'FenceBrokerRecord')
  t.same(fenced, [], 'the new controller got heartbeats in time')
  for (const { fenced } of c.image.cluster.brokers.values()) t.notOk(fenced)
})

// Scenario F13 in test/scenarios/README.md: the active controller is isolated.
t.test('an isolated active controller resigns, and later truncates its uncommitted records', async (t) => {
  const c = await scenario(t, { controllers: 3 })
  const first = c.active
  const { components } = first
  c.cut(first.id, others(first.id))
  const lost = c.send(first.id, API_KEY.CREATE_TOPICS, create('lost'), { port: CONTROLLER_PORT })
  const cutAtMs = c.world.time.monotonicMs()
  await c.until(() => !components!.controller!.role.isActive, 'the controller resigns')
  const ms = c.world.time.monotonicMs() - cutAtMs
  t.ok(ms > 1_500 && ms < 3_600, `after ${ms} ms: 1.5 x controller.quorum.fetch.timeout.ms`)
  t.equal((await c.outcome(lost)).topics[0]!.errorCode, ErrorCode.NOT_CONTROLLER)
  const heartbeat = { brokerId: 1, brokerEpoch: 0n, currentMetadataOffset: 0, wantFence: false, wantShutDown: false }
  const { errorCode } = await c.ask(first.id, API_KEY.BROKER_HEARTBEAT, heartbeat, { port: CONTROLLER_PORT })
  t.equal(errorCode, ErrorCode.NOT_CONTROLLER)
  const written = components!.quorum.log.logEndOffset
  const next = await c.waitForController()
  t.not(next.id, first.id)
  t.equal(await c.createTopic('kept'), ErrorCode.NONE)
  c.heal()
  await c.allInSync()
  t.ok(written > 0)
  t.notOk(components!.loader.image.topics.byName.has('lost'))
  t.ok(components!.loader.image.topics.byName.has('kept'))
  const names = c.metadataLog(first.id).flatMap((batch) => {
    if (batch.control) return []
    return batch.records.flatMap((one) => (one.type === 'TopicRecord' ? [one.value.name] : []))
  })
  t.same(names, ['t', 'kept'], 'the uncommitted topic is not in its log')
})

// Scenario F14 in test/scenarios/README.md: a crash right after a vote.
t.test('a voter that crashes right after voting remembers its vote', async (t) => {
  const c = await scenario(t, { controllers: 3 })
  const voter = others(c.active.id)[0]!
  const [one, other] = others(voter) as [number, number]
  const epoch = c.active.components!.quorum.leader.epoch + 10
  c.cut(voter, others(voter))
  t.equal(await vote(c, voter, one, epoch), true)
  c.node(voter).kill('synced')
  await c.boot(voter)
  t.equal(await vote(c, voter, other, epoch), false, 'no second vote in the epoch')
  t.equal(await vote(c, voter, one, epoch), true, 'the same vote again')
  t.equal(await vote(c, voter, other, epoch + 1), true)
  c.heal()
  await c.allInSync()
})

// Scenario F15 in test/scenarios/README.md: a candidate whose log is behind.
t.test('a candidate whose log is behind does not win an election', async (t) => {
  const c = await scenario(t, { controllers: 3 })
  const leader = c.active.id
  const [behind, upToDate] = others(leader) as [number, number]
  c.cut(behind, [...others(behind), 1, 2, 3])
  t.equal(await c.createTopic('unknown-to-it'), ErrorCode.NONE)
  // During this wait the election timeout of the isolated voter expires several times, so the voter repeatedly tries to
  // start an election.
  await c.run(5_000)
  t.equal(c.active.id, leader, 'pre-votes do not depose the leader (KIP-996)')
  c.node(upToDate).pause()
  c.heal()
  c.node(leader).kill('written')
  await c.run(3_000)
  t.notOk(c.node(behind).components!.controller!.role.isActive, 'no majority')
  c.node(upToDate).resume()
  const next = await c.waitForController()
  t.ok(next.components!.loader.image.topics.byName.has('unknown-to-it'))
  t.ok(c.components(behind).quorum.leader.id === next.id || next.id === behind)
})

// Scenario F16 in test/scenarios/README.md: a new broker starts from a snapshot.
t.test(
  'a new broker fetches the metadata snapshot and the log records that follow it, and then registers',
  async (t) => {
    const config = {
      'metadata.log.max.record.bytes.between.snapshots': '2000',
      'metadata.max.retention.bytes': '4000',
      'metadata.log.segment.ms': '1000',
    }
    const c = await scenario(t, { controllers: 3, config })
    for (let i = 0; i < 30; i++) t.equal(await c.createTopic(`topic-${i}`), ErrorCode.NONE)
    const { log } = c.active.components!.quorum
    await c.until(() => log.logStartOffset > 0, 'the log begins with a snapshot', 240_000)
    c.addNode(4)
    await c.boot(4)
    const broker = c.image.cluster.brokers.get(4)!
    t.notOk(broker.fenced)
    await c.metadataApplied()
    t.ok(c.components(4).quorum.log.logStartOffset > 0, 'its log begins after a snapshot')
    t.equal(c.components(4).loader.image.topics.byName.size, c.image.topics.byName.size)
  },
)
