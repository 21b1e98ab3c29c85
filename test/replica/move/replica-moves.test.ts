import { resolve } from 'node:path'
import t from 'tap'
import { batch, World } from '../world.ts'

const dirs = ['/a', '/b']

/** Returns a leader that has begun to move its log of two records from /a to /b. */
async function moving(options: { keepsDirectories: boolean }): Promise<World> {
  const w = await World.start({ dirs, ...options })
  w.logs.requestDir('t', 0, resolve('/a'))
  w.createTopic('t', { replicas: [1, 2], isr: [1] })
  for (const value of 'xy') await w.produce(batch([value]))
  w.replicas.alterLogDirs([{ topic: 't', partition: 0, dir: resolve('/b') }])
  await w.time.settle()
  return w
}

t.test('a moved log still keeps its tombstones for a follower that lags', async (t) => {
  const w = await moving({ keepsDirectories: false })
  await w.fetchOne({ fetchOffset: 1 }, { replicaId: 2 })
  const { dir, compaction } = w.partition('t').log
  t.equal(dir, resolve('/b/t-0'))
  t.same([compaction.mayPurge(1), compaction.mayPurge(2)], [true, false])
})

t.test('the unfinished move of an earlier topic of the same name is not resumed', async (t) => {
  const { logs, disk } = await moving({ keepsDirectories: true })
  await logs.shutdown(1n)
  disk.removeTree('/a/t-0')
  const w = await World.start({ dirs, disk, keepsDirectories: true })
  w.createTopic('other')
  w.logs.requestDir('t', 0, resolve('/a'))
  w.createTopic('t')
  t.same([w.partition('t').log.logEndOffset, w.partition('t').future !== undefined], [0, false])
})
