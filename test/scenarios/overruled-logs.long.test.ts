// Elections without a clean replica, in which the last leader's log and a log of a newer epoch disagree (ADR 25).
import t from 'tap'
import { ELECTION_TYPE } from '../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { resolveConfig } from '../../src/node/config/config.ts'
import { recoverStorage } from '../../src/node/storage/recover-storage.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'
import { BROKERS, bootAndRead, kill, VALUES, write } from './crash-steps.ts'

const FOUR = [1, 2, 3, 4]

const leads = (c: ScenarioCluster, id: number) => c.until(() => c.replica(id).isLeader, `broker ${id} leads`)
const reassign = (c: ScenarioCluster, replicas: number[]) =>
  c.ask(1, API_KEY.ALTER_PARTITION_REASSIGNMENTS, {
    topics: [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }],
  })

/** Leaves the brokers dead. Broker 3 has committed `d` without writing, and broker 2 has `x` of a newer epoch in its place. */
async function commitWithoutWriting(c: ScenarioCluster): Promise<void> {
  const offset = c.replica(1).log.logEndOffset
  c.cut(2, BROKERS)
  await write(c, ['d'], 1)
  await c.until(() => c.replica(3).log.logEndOffset > offset, 'broker 3 has the record')
  await kill(c, [1])
  await leads(c, 2)
  await write(c, ['x'], 1)
  await kill(c, [2])
  c.heal()
  await leads(c, 3)
  await c.boot(1)
  await c.until(() => c.replica(3).highWatermark > offset && c.partition().isr.length === 2, 'it is committed')
  await kill(c, [1, 3])
}

for (const first of [[], VALUES])
  t.test(`records that were committed without a write beat a newer epoch, at offset ${first.length}`, async (t) => {
    const c = await scenario(t, { controllers: 1, isChecked: false })
    await write(c, first)
    await commitWithoutWriting(c)
    t.strictSame(await bootAndRead(c), [...first, 'd'])
  })

for (const isAdded of [false, true])
  t.test(
    `an empty log does not inherit an overruled epoch, ${isAdded ? 'in a reassignment' : 'without its partition directory'}`,
    async (t) => {
      const topics = { t: { replicas: [isAdded ? BROKERS : FOUR] } }
      const c = await scenario(t, { brokers: 4, controllers: 1, isChecked: false, topics })
      await write(c, VALUES)
      await kill(c, [4])
      if (isAdded) await reassign(c, FOUR)
      else c.node(4).disk.removeTree('/data/t-0')
      await commitWithoutWriting(c)
      t.strictSame(await bootAndRead(c, [4, 1, 2, 3]), [...VALUES, 'd'])
    },
  )

t.test('a replica that disagrees with the last leader is no second witness', async (t) => {
  const c = await scenario(t, { controllers: 1, isChecked: false })
  await write(c, VALUES)
  c.cut(2, BROKERS)
  await write(c, ['d'], 1)
  await c.until(() => c.replica(3).log.logEndOffset > 3, 'broker 3 has the record')
  c.cut(3, BROKERS)
  await write(c, ['e'], 1)
  await reassign(c, [2, 1, 3])
  await c.ask(1, API_KEY.ELECT_LEADERS, { electionType: ELECTION_TYPE.PREFERRED, topicPartitions: null })
  await leads(c, 2)
  await write(c, ['x'], 1)
  await kill(c, [2])
  await leads(c, 1)
  c.heal()
  for (let i = 0; i < 200_000 && c.replica(1).highWatermark < 4; i++) await c.run(0.1)
  c.cut(3, BROKERS)
  t.strictSame(await c.read(1), [...VALUES, 'd'], 'a consumer has read d')
  t.equal(c.replica(3).log.logEndOffset, 4)
  await c.stop(1)
  await leads(c, 3)
  await write(c, ['y'], 1)
  await kill(c, [3])
  await c.boot(1)
  await leads(c, 1)
  await kill(c, [1])
  c.heal()
  t.strictSame((await bootAndRead(c)).slice(0, 4), [...VALUES, 'd'])
})

t.test('an earlier copy and an absent replica with the same abandoned tail do not win', async (t) => {
  const c = await scenario(t, { controllers: 1, isChecked: false })
  await write(c, VALUES)
  c.cut(3, BROKERS)
  await write(c, ['x'], 1)
  await c.until(() => c.replica(2).log.logEndOffset > 3, 'broker 2 has the record')
  await kill(c, [2, 1])
  const earlier = c.node(1).disk.copy()
  c.heal()
  await leads(c, 3)
  await c.boot(1)
  await c.until(() => c.partition().isr.length === 2, 'broker 1 is in sync')
  await write(c, ['d'])
  await c.run(6000)
  await kill(c, [3, 1])
  c.node(1).disk = earlier
  t.strictSame(await bootAndRead(c), [...VALUES, 'd'])
})

t.test('a survivor with old metadata does not overrule a later leader', async (t) => {
  const topics = { t: { replicas: [[1, 4, 5]], configs: { 'min.insync.replicas': '1' } } }
  const c = await scenario(t, { brokers: 5, isChecked: false, topics })
  await write(c, VALUES)
  c.cut(5, [1])
  await write(c, ['x'], 1)
  await c.until(() => c.replica(4).log.logEndOffset > 3, 'broker 4 has the record')
  for (const id of [1, 4]) c.node(id).kill('written')
  await c.until(() => c.replica(5).isLeader && c.hasController && c.partition().isr.length === 1, 'broker 5 leads')
  await write(c, ['d'])
  c.heal()
  for (const id of [2, 3, 5]) c.node(id).kill('written')
  for (const id of [2, 3]) c.node(id).disk = new MemoryDisk({ wallMs: () => c.world.time.wallMs() })
  const config = resolveConfig({ flags: c.node(1).flags }).values
  recoverStorage(c.node(1).commandSystem(), { config, from: [], execute: true, print: () => {} })
  c.node(5).disk.lose('/data/__cluster_metadata-0')
  t.strictSame(await bootAndRead(c, [1, 2, 3, 4, 5]), [...VALUES, 'd'])
})

t.test('an epoch that compaction has removed is no divergence', async (t) => {
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '500', 'min.cleanable.dirty.ratio': '0.01' }
  const c = await scenario(t, { controllers: 1, isChecked: false, topics: { t: { replicas: [BROKERS], configs } } })
  const put = async (key: string, value: string) => {
    const records = buildBatch({
      records: [{ timestamp: Math.floor(c.world.time.wallMs()), key: Buffer.from(key), value: Buffer.from(value) }],
    })
    const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
    await c.ask(c.partition().leader, API_KEY.PRODUCE, { acks: -1, timeoutMs: 30_000, topicData }, { version: 12 })
  }
  await put('k1', 'a')
  await c.stop(1)
  await bootAndRead(c, [1])
  await put('k2', 'old')
  await c.stop(1)
  const earlier = c.node(1).disk.copy()
  await bootAndRead(c, [1])
  await c.stop(2)
  await put('k2', 'new')
  await c.run(1000)
  await put('k3', 'b')
  await c.run(40_000)
  await c.stop(3)
  c.node(3).disk.removeTree('/data/t-0')
  await c.boot(3)
  await c.until(() => c.partition().isr.length === 2, 'broker 3 has copied the compacted log')
  await c.stop(1)
  await c.boot(1)
  await c.until(() => c.partition().isr.length === 2, 'broker 1 is in sync')
  await c.run(6000)
  await kill(c, [3, 1])
  c.node(1).disk = earlier
  await bootAndRead(c)
  t.equal(c.replica(c.partition().leader).log.logEndOffset, 4)
})
