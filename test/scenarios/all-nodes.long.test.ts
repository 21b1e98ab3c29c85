import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

const IDS = [1, 2, 3]
const WAIT_MS = 10_000

async function write(c: ScenarioCluster, value: string): Promise<void> {
  const { errorCode } = await c.outcome(c.produce(c.partition().leader, [value]))
  if (errorCode !== ErrorCode.NONE) throw new Error(`cannot write ${value}: error ${errorCode}`)
}

for (const order of [IDS, [2, 3, 1], [3, 1, 2]]) {
  for (const lateMs of [0, WAIT_MS - 1000]) {
    t.test(`copies taken in the order ${order} give all records if the newest starts ${lateMs} ms late`, async (t) => {
      const c = await scenario(t, { isChecked: false })
      const copies = []
      for (const id of order) {
        await write(c, `before copy ${id}`)
        await c.run(2000)
        copies.push(c.node(id).disk.copy())
      }
      for (const id of IDS) c.node(id).kill('written')
      for (const [at, id] of order.entries()) {
        c.node(id).disk = copies[at]!
        if (at === 2) await c.run(lateMs)
        c.node(id).boot()
      }
      await c.allInSync()
      t.equal((await c.read(c.partition().leader)).length, 3)
    })
  }
}

t.test(
  'two of three voters wait for the third after a crash, but not after a clean stop or in a failover',
  async (t) => {
    const c = await scenario(t)
    const electionMs = async (ids: number[]) => {
      for (const id of ids) c.node(id).boot()
      return c.until(() => c.hasController, 'a controller')
    }
    for (const id of IDS) c.node(id).kill('written')
    t.ok((await electionMs(IDS)) < WAIT_MS / 2, 'all are there')
    await c.run(500)
    c.active.kill('written')
    t.ok((await electionMs([])) < WAIT_MS / 4, 'a failover')
    for (const id of IDS) c.node(id).kill('written')
    t.ok((await electionMs([1, 2])) >= WAIT_MS * 0.9, 'a crash')
    await c.until(() => [1, 2].every((id) => c.node(id).state === 'up'), 'both are up')
    for (const id of [1, 2]) await c.stop(id)
    t.ok((await electionMs([1, 2])) < WAIT_MS / 2, 'a clean stop')
  },
)

t.test('odradek.unclean.recovery.max.wait.ms ends the wait for an absent replica that counts as clean', async (t) => {
  const c = await scenario(t, { config: { 'odradek.unclean.recovery.max.wait.ms': '40000' } })
  await write(c, 'a')
  for (const id of IDS) c.node(id).kill('written')
  for (const id of [1, 2]) c.node(id).boot()
  await c.run(45_000)
  t.equal(c.partition().leader, -1)
  await c.until(() => c.partition().isr.length === 2, 'both replicas are in sync')
  await write(c, 'b')
  await c.boot(3)
  await c.allInSync()
  t.same(await c.read(c.partition().leader), ['a', 'b'])
})

t.test("after a crash of all nodes, a partition that the active controller's node leads recovers too", async (t) => {
  const c = await scenario(t)
  // Each broker is the only one that has the last record of one partition, and so is elected for that partition.
  await c.createTopic('many', { replicas: IDS.map((id) => [id, ...IDS.filter((other) => other !== id)]) })
  await c.allInSync()
  for (const id of IDS) c.cut(id, IDS)
  for (const id of IDS) await c.outcome(c.produce(id, ['last'], { topic: 'many', index: id - 1, acks: 1 }))
  for (const id of IDS) c.node(id).kill('written')
  c.heal()
  for (const id of IDS) c.node(id).boot()
  await c.waitForController()
  await c.allInSync()
  t.ok(
    c.partitionChanges.some(({ leader, leaderRecoveryState }) => leader === c.active.id && leaderRecoveryState === 1),
  )
  t.strictSame(
    [...c.topic('many').partitions.values()].map(({ leaderRecoveryState }) => leaderRecoveryState),
    [0, 0, 0],
  )
})
