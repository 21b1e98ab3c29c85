import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'
import { ALL, killAll, setAside, topicOn, write } from './written-topic.ts'

async function startTwo(c: ScenarioCluster): Promise<void> {
  for (const id of [1, 2]) c.node(id).boot()
  await c.run(15_000)
  const isLed = () => c.hasController && c.partition().leader > 0 && c.partition().isr.length === 2
  await c.until(isLed, 'a leader', 400_000)
  await c.metadataApplied()
}

async function swapLeader(c: ScenarioCluster): Promise<void> {
  const { leader } = c.partition()
  const partitions = [{ partitionIndex: 0, replicas: [3 - leader, leader, 3] }]
  await c.ask(1, API_KEY.ALTER_PARTITION_REASSIGNMENTS, { topics: [{ name: 't', partitions }] })
  await c.metadataApplied()
  await c.ask(1, API_KEY.ELECT_LEADERS, { topicPartitions: [{ topic: 't', partitions: [0] }] })
  await c.until(() => c.partition().leader === 3 - leader, 'the other leader')
  await c.metadataApplied()
}

/** Restores the nodes 1 and 2 to offset 3, and starts them. Node 3 stays down, with the offsets 3 to 8 of the lost time. */
async function restoredWithoutThird(t: Test, inLostTime?: (c: ScenarioCluster) => Promise<void>) {
  const c = await scenario(t, { topics: topicOn(ALL), isChecked: false })
  await write(c, 'old', 3)
  await c.stop(3)
  killAll(c)
  const backups = [1, 2].map((id) => c.node(id).disk.copy())
  await startTwo(c)
  await c.boot(3)
  await c.allInSync()
  await inLostTime?.(c)
  await write(c, 'a', 6)
  await c.run(1000)
  const epoch = c.replica(3).log.latestEpoch
  killAll(c)
  for (const [index, backup] of backups.entries()) {
    c.node(index + 1).disk.lose('/data')
    c.node(index + 1).disk.mount('/data', backup.unmount('/data'))
  }
  await startTwo(c)
  return { c, epoch }
}

async function joinWithoutMetadata(c: ScenarioCluster): Promise<void> {
  c.node(3).disk.lose('/data/__cluster_metadata-0')
  await c.boot(3)
  await c.allInSync()
}

t.test(
  'a replica whose leader epoch a restored quorum has used again sets its records aside before it joins',
  async (t) => {
    const { c, epoch } = await restoredWithoutThird(t)
    await write(c, 'b', 12)
    t.equal(c.replica(1).log.latestEpoch, epoch, 'the epoch is used again')
    await joinWithoutMetadata(c)
    t.equal(c.bytes(3), c.bytes(1))
    t.same(setAside(c, 3), ['3-9 diverged'])
  },
)

t.test('other records are noticed if the leader has begun the reused epoch only behind them', async (t) => {
  const { c, epoch } = await restoredWithoutThird(t, swapLeader)
  await write(c, 'b', 12)
  await swapLeader(c)
  await write(c, 'c', 2)
  t.same(c.replica(1).log.epochs.entries.at(-1), { epoch, startOffset: 15 })
  await joinWithoutMetadata(c)
  t.equal(c.bytes(3), c.bytes(1))
  t.same(setAside(c, 3), ['3-9 diverged'])
})

t.test('other records are noticed if a shorter leader grows during the comparison', async (t) => {
  const { c } = await restoredWithoutThird(t)
  await write(c, 'b', 5)
  const { leader } = c.partition()
  const { replicas } = c.components(leader).broker!
  const digest = replicas.digest.bind(replicas)
  replicas.digest = async (...args) => {
    replicas.digest = digest
    const answer = await digest(...args)
    await c.produce(leader, ['c'], { acks: 1 })
    return answer
  }
  await joinWithoutMetadata(c)
  t.equal(c.bytes(3), c.bytes(1))
  t.same(setAside(c, 3), ['3-9 diverged'])
})

t.test('a shorter leader makes a replica of the lost time set all its other records aside', async (t) => {
  const { c } = await restoredWithoutThird(t)
  await write(c, 'b', 5)
  await joinWithoutMetadata(c)
  t.equal(c.bytes(3), c.bytes(1))
  t.same(setAside(c, 3).sort(), ['3-8 diverged', '8-9 diverged'])
})

for (const isOneDown of [false, true])
  t.test(
    `a node that returns with a later epoch stops, and not the restored majority${isOneDown ? ', also while one of that is down' : ''}`,
    async (t) => {
      const { c } = await restoredWithoutThird(t, async (c) => {
        for (let elections = 0; elections < 8; elections++) {
          const { id } = c.active
          await c.stop(id)
          await c.boot(id)
          await c.allInSync()
        }
      })
      const { active } = c
      if (isOneDown) active.kill('written')
      const warnings: string[] = []
      c.world.logReaders.push((_, message) => void (/its vote does not count/.test(message) && warnings.push(message)))
      c.node(3).boot()
      if (isOneDown) await c.run(20_000)
      if (isOneDown) t.equal(warnings.length, 1)
      if (isOneDown) active.boot()
      await t.rejects(c.run(60_000), /node 3: LostHistoryError/)
      t.ok([1, 2].includes(c.components(1).quorum.leader.id))
    },
  )
