import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

const CONTROLLER = 101
/** The time until a killed leader is replaced: broker.session.timeout.ms, plus time for an election. */
const FENCED_AND_ELECTED_MS = 9_000 + 5_000

const offlinePartitions = (c: ScenarioCluster): number =>
  [...c.topic().partitions.values()].filter(({ leader }) => leader < 0).length

async function latest(c: ScenarioCluster, id: number) {
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: -1n }] }]
  const answer = await c.ask(id, API_KEY.LIST_OFFSETS, { replicaId: -1, isolationLevel: 0, topics }, { version: 7 })
  return answer.topics[0]!.partitions[0]!
}

// Scenario F1 in test/scenarios/README.md: a leader is killed under load.
t.test('after a leader is killed, the new leader has all acknowledged records', async (t) => {
  const c = await scenario(t)
  const before = c.partition()
  t.equal(before.leader, 1)
  const acknowledged: string[] = []
  for (let i = 0; i < 10; i++) {
    t.match(await c.outcome(c.produce(1, [`r${i}`])), { errorCode: ErrorCode.NONE, baseOffset: i })
    acknowledged.push(`r${i}`)
  }
  c.node(1).kill('written')
  const ms = await c.until(() => c.hasController && c.partition().leader > 1, 'another leader')
  t.ok(ms < FENCED_AND_ELECTED_MS, `${ms} ms`)
  const { leader, leaderEpoch, isr } = c.partition()
  t.same([leader, leaderEpoch, isr], [2, before.leaderEpoch + 1, [2, 3]])
  await c.metadataApplied()
  t.match(await c.outcome(c.produce(2, ['after'])), { errorCode: ErrorCode.NONE, baseOffset: 10 })
  t.same(await c.read(2), [...acknowledged, 'after'])
  await c.boot(1)
  await c.allInSync()
  t.equal(c.bytes(1), c.bytes(2))
})

// Scenario F2 in test/scenarios/README.md: a former leader truncates records that only it had.
t.test(
  'a former leader removes its unreplicated records by truncating its log to the start offset of the new epoch',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    t.equal((await c.outcome(c.produce(1, ['a', 'b']))).errorCode, ErrorCode.NONE)
    for (const id of [2, 3]) c.node(id).pause()
    for (let i = 0; i < 100; i++)
      t.equal((await c.outcome(c.produce(1, [`lost ${i}`], { acks: 1 }))).errorCode, ErrorCode.NONE)
    t.equal(c.replica(1).log.logEndOffset, 102)
    c.node(1).kill('written')
    for (const id of [2, 3]) c.node(id).resume()
    await c.until(() => c.partition().leader === 2, 'b2 leads')
    await c.metadataApplied()
    const start = c.replica(2).log.epochs.entries.at(-1)!.startOffset
    t.ok(start < 102, `the new epoch starts at ${start}`)
    t.match(await c.outcome(c.produce(2, ['of the new epoch'])), { errorCode: ErrorCode.NONE, baseOffset: start })
    await c.boot(1)
    await c.allInSync()
    t.same(c.replica(1).log.epochs.entries.at(-1), { epoch: c.partition().leaderEpoch, startOffset: start })
    for (const id of [1, 3]) t.equal(c.bytes(id), c.bytes(2), `b${id} has the same bytes`)
  },
)

// Scenario F10 in test/scenarios/README.md: ListOffsets right after an election.
t.test(
  'a new leader answers ListOffsets for the latest offset with OFFSET_NOT_AVAILABLE until the high watermark reaches the start of the new epoch',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    c.cut(3, [1])
    t.equal((await c.outcome(c.produce(1, ['a', 'b', 'c'], { acks: 1 }))).errorCode, ErrorCode.NONE)
    await c.run(1_000)
    t.same([c.replica(2).log.logEndOffset, c.replica(2).highWatermark], [3, 0])
    c.cut(3, [2])
    c.node(1).kill('written')
    await c.until(() => c.partition().leader === 2, 'b2 leads')
    await c.metadataApplied()
    t.same(c.partition().isr, [2, 3])
    t.match(await latest(c, 2), { errorCode: ErrorCode.OFFSET_NOT_AVAILABLE })
    c.heal()
    await c.until(() => c.replica(2).highWatermark === 3, 'b3 has the records')
    t.match(await latest(c, 2), { errorCode: ErrorCode.NONE, offset: 3 })
  },
)

// Scenario F11 in test/scenarios/README.md: the leader changes while nothing is written.
t.test(
  'a former leader that returns after several leader changes truncates the records that no other replica has',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    t.equal((await c.outcome(c.produce(1, ['a']))).errorCode, ErrorCode.NONE)
    // Broker 1 is isolated, so no other replica gets the next record. Afterwards the partition's leader changes three
    // times.
    c.cut(1, [2, 3, CONTROLLER])
    t.equal((await c.outcome(c.produce(1, ['lost'], { acks: 1 }))).errorCode, ErrorCode.NONE)
    await c.until(() => c.partition().leader === 2, 'b2 leads')
    for (const [down, next] of [
      [2, 3],
      [3, 2],
    ] as const) {
      c.node(down).kill('written')
      await c.until(() => c.partition().leader !== down, `b${down} does not lead`)
      await c.boot(down)
      await c.until(() => c.partition().leader === next || c.partition().isr.includes(down), `b${down} is back`)
    }
    c.heal()
    await c.allInSync()
    const { leader } = c.partition()
    t.match(await c.outcome(c.produce(leader, ['b'])), { errorCode: ErrorCode.NONE, baseOffset: 1 })
    t.same(await c.read(leader), ['a', 'b'])
    await c.run(1_000)
    for (const id of [1, 2, 3]) t.equal(c.bytes(id), c.bytes(leader), `b${id}`)
  },
)

// Scenario F25 in test/scenarios/README.md: the last in-sync replica fails.
t.test(
  'a partition that loses its last in-sync replica stays offline unless an unclean leader is elected',
  async (t) => {
    const topics = { t: { replicas: [[1, 2, 3]], configs: { 'min.insync.replicas': '1' } } }
    const c = await scenario(t, { controllers: 1, isChecked: false, topics })
    // This test needs the last in-sync replica to stay in the ISR. The eligible leader replicas feature lets the ISR
    // become empty, so the feature is turned off.
    const feature = { feature: 'eligible.leader.replicas.version', maxVersionLevel: 0, upgradeType: 2 }
    t.equal((await c.ask(1, API_KEY.UPDATE_FEATURES, { featureUpdates: [feature] })).errorCode, ErrorCode.NONE)
    t.equal((await c.outcome(c.produce(1, ['a']))).errorCode, ErrorCode.NONE)
    const leaveOnly1 = async () => {
      for (const id of [2, 3]) c.node(id).kill('written')
      await c.until(() => c.partition().isr.length === 1, 'only b1 is in the ISR')
      await c.metadataApplied()
      t.equal((await c.outcome(c.produce(1, ['of b1 alone']))).errorCode, ErrorCode.NONE)
      c.node(1).kill('written')
      await c.until(() => c.partition().leader < 0, 'offline')
      for (const id of [2, 3]) await c.boot(id)
      await c.run(5_000)
    }
    await leaveOnly1()
    t.match(c.partition(), { leader: -1, isr: [1] }, 'no other leader, and the ISR keeps b1')
    t.equal(offlinePartitions(c), 1)
    t.match(await c.describePartition(2), { leaderId: -1, errorCode: ErrorCode.LEADER_NOT_AVAILABLE })
    await c.boot(1)
    await c.until(() => c.partition().leader === 1, 'b1 leads again')
    t.equal(offlinePartitions(c), 0)
    await c.allInSync()
    t.same(await c.read(1), ['a', 'of b1 alone'])
    await leaveOnly1()
    t.equal(c.partition().leader, -1)
    t.equal(await c.configure(2, 't', { 'unclean.leader.election.enable': 'true' }, 2), ErrorCode.NONE)
    await c.until(() => c.partition().leader > 1, 'an unclean leader', 310_000)
    const elected = c.partitionChanges.filter(
      ({ leader, leaderRecoveryState }) => leader >= 0 && leaderRecoveryState === 1,
    )
    t.match(
      elected,
      [{ isr: [c.partition().leader] }],
      'one unclean election, with the leader as the only in-sync replica',
    )
    t.equal(c.active.components!.measurements.controller.uncleanElections, 1)
    await c.until(() => c.partition().leaderRecoveryState === 0, 'recovered')
    await c.boot(1)
    await c.allInSync()
    const { leader } = c.partition()
    t.same(await c.read(leader), ['a', 'of b1 alone'], 'the second record that only b1 had is lost')
    t.equal(c.bytes(1), c.bytes(leader))
  },
)

// Scenario F26 in test/scenarios/README.md: eligible leader replicas.
t.test(
  'a replica stays eligible to lead if its removal from the ISR leaves fewer than min.insync.replicas in sync',
  async (t) => {
    const c = await scenario(t, { controllers: 3 })
    t.equal((await c.outcome(c.produce(1, ['a']))).errorCode, ErrorCode.NONE)
    await c.stop(3)
    t.match(c.partition(), { isr: [1, 2], elr: [] }, 'the ISR still has min.insync.replicas')
    await c.stop(2)
    t.match(c.partition(), { isr: [1], elr: [2] })
    await c.stop(1)
    t.match(c.partition(), { isr: [], leader: -1 })
    t.same([...c.partition().elr].sort(), [1, 2])
    await c.boot(2)
    await c.until(() => c.partition().leader === 2, 'an eligible replica leads')
    t.equal(c.partition().leaderRecoveryState, 0, 'a clean election')
    await c.metadataApplied()
    const counted = () => c.voters.map((id) => c.components(id).measurements.controller.electionsFromElr)
    t.strictSame(counted(), [1, 1, 1], 'every controller counts it')
    const standby = c.voters.find((id) => id !== c.active.id)!
    c.node(standby).kill('written')
    await c.boot(standby)
    await c.metadataApplied()
    t.equal(
      c.components(standby).measurements.controller.electionsFromElr,
      0,
      'a restarted controller does not count old records',
    )
    t.ok(!c.partition().elr.includes(2) && c.partition().elr.includes(1))
    await c.boot(1)
    await c.until(() => c.partition().isr.length === 2, 'b1 is in sync')
    t.same(c.partition().elr, [])
    await c.metadataApplied()
    t.same(await c.read(2), ['a'])
  },
)

// Scenario F30 in test/scenarios/README.md: the preferred leader is elected after 300 s.
t.test('a restarted preferred leader gets its leadership back automatically within about 300 s', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  await c.stop(1)
  t.equal(c.partition().leader, 2)
  await c.boot(1)
  await c.allInSync()
  let refused = 0
  const answers: number[] = []
  const ms = await c.until(() => c.partition().leader === 1, 'b1 leads', 310_000)
  t.ok(ms > 60_000, `after ${ms} ms`)
  await c.metadataApplied()
  for (let i = 0; i < 3; i++) {
    const { leaderId } = (await c.describePartition(3))!
    const { errorCode } = await c.outcome(c.produce(leaderId, [`r${i}`]))
    if (errorCode !== ErrorCode.NONE) refused++
    answers.push(leaderId)
  }
  t.same([refused, answers], [0, [1, 1, 1]])
})
