// Records that are gone on purpose are neither damage, nor kept in secret.
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { segmentFile } from '../../src/log/file-names.ts'
import { AcceptedLoss } from '../../src/log/state/damage/accepted-loss.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { forbidAlarms } from '../sim/false-alarms.ts'
import { passForOtherProgram } from '../sim/other-program.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

const ALL = [1, 2, 3]
/** A segment has five records. */
const topicOn = (replicas: number[]) => ({ t: { replicas: [replicas], configs: { 'internal.segment.bytes': '400' } } })

async function write(c: ScenarioCluster, count: number): Promise<void> {
  for (let index = 0; index < count; index++) await c.outcome(c.produce(c.partition().leader, [`secret${index}`]))
  await c.run(1000)
}

/** Stops all nodes cleanly, removes these segments with their indexes, and starts the nodes again. */
async function restartWithout(c: ScenarioCluster, bases: number[], change = (_: MemoryDisk) => {}): Promise<void> {
  for (const node of c.world.nodes) node.stop(300_000)
  await c.until(() => c.world.nodes.every(({ state }) => state === 'down'), 'all have stopped', 300_000)
  for (const { disk } of c.world.nodes) {
    for (const path of disk.paths())
      if (bases.some((base) => path.startsWith(segmentFile('/data/t-0', base, '.')))) disk.lose(path)
    change(disk)
  }
  for (const node of c.world.nodes) node.boot()
  await c.allInSync()
  await c.run(3000)
}

const nodesWithSecrets = ({ world }: ScenarioCluster): number[] =>
  world.nodes.filter(({ disk }) => disk.paths().some((path) => disk.peek(path).includes('secret'))).map(({ id }) => id)

for (const replicas of [[1], ALL]) {
  t.test(`a gap that another program has left on ${replicas.length} replicas is no damage`, async (t) => {
    const c = await scenario(t, { topics: topicOn(replicas), isChecked: false })
    forbidAlarms(c.world)
    await write(c, 17)
    await restartWithout(c, [5], (disk) => passForOtherProgram(disk, new MemoryDisk()))
    const { errorCode, records } = await c.fetch(c.partition().leader, 5)
    t.same([errorCode, records?.readBigInt64BE(0)], [ErrorCode.NONE, 10n])
    for (const id of replicas) t.same(c.replica(id).log.damage.ranges, [])
  })

  t.test(
    `readers stop at the oldest segments that are gone on all ${replicas.length} replicas, until that is accepted`,
    async (t) => {
      const c = await scenario(t, { topics: topicOn(replicas), isChecked: false })
      await write(c, 17)
      await restartWithout(c, [0, 5])
      const { leader } = c.partition()
      t.match(await c.fetch(leader, 0), { errorCode: ErrorCode.CORRUPT_MESSAGE })
      t.match(await c.fetch(leader, 10), { errorCode: ErrorCode.NONE })
      const { dir, damage } = c.replica(leader).log
      new AcceptedLoss(c.node(leader).disk, dir).write(damage.ranges)
      await c.until(() => replicas.every((id) => c.replica(id).log.damage.ranges.length === 0), 'no damage is left')
      t.match(await c.fetch(leader, 0), { errorCode: ErrorCode.NONE })
    },
  )
}

t.test('oldest segments that are gone after a crash were damage only if retention would keep them', async (t) => {
  for (const [retentionMs, expected] of [
    ['500', 0],
    ['-1', 1],
  ] as const) {
    const configs = { ...topicOn(ALL).t.configs, 'retention.ms': retentionMs }
    const c = await scenario(t, {
      topics: { t: { replicas: [ALL], configs } },
      config: { 'log.initial.task.delay.ms': '600000' },
      isChecked: false,
    })
    const lines: string[] = []
    c.world.logReaders.push((_, message) => void lines.push(message))
    await write(c, 17)
    const node = c.world.nodes.find(({ id }) => id !== c.partition().leader)!
    node.kill('written')
    for (const path of node.disk.paths()) if (path.startsWith(segmentFile('/data/t-0', 0, '.'))) node.disk.lose(path)
    node.boot()
    await c.run(5000)
    const { log } = c.replica(node.id)
    const reports = lines.filter((line) => line.includes('damaged')).length
    t.same([reports, log.damage.ranges, log.segments[0]!.sizeBytes > 0], [expected, [], true], retentionMs)
  }
})

t.test('a follower that has missed DeleteRecords does not set the deleted records aside', async (t) => {
  const c = await scenario(t, { topics: topicOn(ALL) })
  await write(c, 3)
  await c.stop(3)
  await write(c, 12)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 15 }] }]
  await c.ask(1, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 10_000 })
  await c.boot(3)
  await c.allInSync()
  t.same([c.replica(3).log.logStartOffset, c.components(3).logs.environment.setAside.list()], [15, []])
})

for (const isAway of [false, true]) {
  t.test(`a deleted topic leaves no record on a former replica${isAway ? ' that was away' : ''}`, async (t) => {
    const c = await scenario(t, { topics: topicOn(ALL), config: { 'log.segment.delete.delay.ms': '1000' } })
    await write(c, 3)
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas: [1, 2] }] }]
    await c.ask(1, API_KEY.ALTER_PARTITION_REASSIGNMENTS, { topics })
    await c.run(5000)
    t.same(nodesWithSecrets(c), ALL)
    if (isAway) await c.stop(3)
    await c.ask(1, API_KEY.DELETE_TOPICS, { topicNames: ['t'], timeoutMs: 10_000 }, { version: 5 })
    if (isAway) await c.boot(3)
    await c.run(5000)
    t.same(nodesWithSecrets(c), [])
  })
}
