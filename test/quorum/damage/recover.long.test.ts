import t from 'tap'
import { runAtOnce } from '../../../src/log/files/disk-work.ts'
import { executeRecovery, planRecovery } from '../../../src/quorum/damage/recover.ts'
import { MetadataLog } from '../../../src/quorum/metadata-log.ts'
import { DIR, LOG_DIR, type QuorumCluster, type QuorumNode } from '../cluster.ts'
import {
  batchAt,
  create,
  diskWith,
  environmentOf,
  filesOf,
  flip,
  isKilledAt,
  killAll,
  recoveryOf,
  running,
  SEGMENT,
  wipe,
} from './harness.ts'

function recover(cluster: QuorumCluster, node: QuorumNode, from?: string[]) {
  const options = recoveryOf(cluster, node, from)
  const plan = planRecovery(options)
  return { ...plan, saved: executeRecovery(options, plan) }
}

for (const dynamic of [false, true]) {
  const kind = dynamic ? 'dynamic' : 'static'

  t.test(`a recovered ${kind} voter leads alone, and the quorum grows back to survive its loss`, async (t) => {
    const { cluster, leader, second, third: survivor } = await running({ dynamic, observers: [4] })
    killAll(cluster)
    const before = survivor.disk.peek(SEGMENT)
    const { saved, missing } = recover(cluster, survivor)
    t.same(missing, [])
    t.ok(survivor.disk.peek(SEGMENT.replace(LOG_DIR, saved)).equals(before))
    for (const name of 'de') {
      survivor.kill('synced')
      t.same(survivor.start().damage, [])
      await create(cluster, name)
    }
    const { topics, producerIds } = survivor.quorum.loader.image
    t.hasStrict(topics.byName.get('a')!.partitions.get(0), {
      leader: -1,
      leaderEpoch: 10_004,
      lastKnownElr: [survivor.id],
    })
    t.equal(producerIds.next, 1_000_000)
    for (const node of [leader, second]) {
      node.replaceDisk()
      node.start({ 'controller.quorum.auto.join.enable': dynamic })
    }
    cluster.startAll()
    await cluster.until(() =>
      cluster.nodes.every(({ quorum, names }) => quorum.voters.length === 3 && names.length === 5),
    )
    survivor.kill()
    await create(cluster, 'f')
    await cluster.settled()
    t.equal(cluster.node(4).names.join(''), 'abcdef')
    killAll(cluster)
    survivor.start()
    await cluster.time.run(5000)
    t.equal(survivor.claimed, undefined, 'it needs a majority again')
  })

  t.test(`former ${kind} voters with newer metadata stop instead of splitting the recovered cluster`, async (t) => {
    const { cluster, leader, second, third: survivor } = await running({ dynamic })
    survivor.kill()
    await create(cluster, 'd')
    killAll(cluster)
    recover(cluster, survivor)
    cluster.startAll()
    await cluster.until(() => leader.failure !== undefined && second.failure !== undefined, 'both stops')
    t.match([leader.failure, second.failure], [{ name: 'LostHistoryError' }, { name: 'LostHistoryError' }])
    t.equal(cluster.leader?.id, survivor.id)
  })
}

t.test('while a recovered voter commits alone, the voters that have copied its log keep abstaining', async (t) => {
  const { cluster, leader, second, third } = await running({ voters: [1, 2, 3, 4, 5] })
  killAll(cluster)
  recover(cluster, leader)
  for (const node of [second, third]) wipe(node)
  for (const node of [leader, second]) node.start()
  await cluster.time.run(5000)
  t.equal(second.quorum.nextOffset, leader.quorum.nextOffset)
  t.ok(second.quorum.mayHaveForgotten)
  third.start()
  await cluster.time.run(3000)
  t.notOk(second.quorum.mayHaveForgotten)
})

t.test('a single node loses only the damaged batch', async (t) => {
  for (const [batch, names] of [
    [0, 'abc'],
    [1, 'abc'],
    [3, 'ac'],
    [4, 'ab'],
  ] as const) {
    const { cluster, leader } = await running({ voters: [1], dynamic: true })
    const offsets = [...leader.contents.map(({ offset }) => offset), leader.quorum.nextOffset]
    leader.kill()
    flip(leader.disk, SEGMENT, batchAt(leader.disk, batch) + 30)
    t.throws(() => leader.start(), /odradek storage recover/)
    t.same(recover(cluster, leader).missing, [{ start: offsets[batch], end: offsets[batch + 1] }])
    t.ok(leader.start().loader.image.features.metadataVersion > 0)
    t.equal(leader.names.join(''), names)
  }
})

t.test('a lone batch with a damaged epoch does not count as the newest metadata', async (t) => {
  const { cluster, leader, second } = await running()
  killAll(cluster)
  leader.disk.tamper(SEGMENT, leader.disk.peek(SEGMENT).subarray(0, batchAt(leader.disk, 1)))
  flip(leader.disk, SEGMENT, 12)
  leader.disk.makeDir('/copy')
  leader.disk.replaceFile(SEGMENT.replace(LOG_DIR, '/copy'), second.disk.peek(SEGMENT))
  t.same(recover(cluster, leader, ['/copy']).missing, [])
  leader.start()
  t.equal((await cluster.elected()).names.join(''), 'abc')
})

t.test('two copies with different damage give the whole metadata, also after a start has cut one', async (t) => {
  const { cluster, leader, second } = await running()
  killAll(cluster)
  flip(leader.disk, SEGMENT, batchAt(leader.disk, 2) + 30)
  flip(second.disk, SEGMENT, batchAt(second.disk, 4) + 30)
  leader.start()
  leader.kill()
  leader.disk.makeDir('/copy')
  t.throws(() => recover(cluster, leader, ['/copy']), /copy has no intact metadata/)
  leader.disk.replaceFile(SEGMENT.replace(LOG_DIR, '/copy'), second.disk.peek(SEGMENT))
  t.same(recover(cluster, leader, ['/copy']).missing, [])
  leader.start()
  t.equal((await cluster.elected()).names.join(''), 'abc')
})

t.test(
  'after a kill at any step, the node is unchanged, recovered or refuses to start, and a second run succeeds',
  async (t) => {
    const { cluster, second: node } = await running()
    killAll(cluster)
    const files = filesOf(node.disk)
    const start = async () => {
      try {
        node.start()
      } catch (error) {
        return (error as Error).message.slice(0, 38)
      }
      await cluster.time.run(10)
      const outcome = node.claimed
        ? node.names.join('')
        : `unchanged: ${node.disk.peek(SEGMENT).equals(files.get(SEGMENT)!)}`
      node.kill()
      return outcome
    }
    for (const kind of ['written', 'synced', 'journaled'] as const) {
      const [first, second] = [new Set<string>(), new Set<string>()]
      for (let step = 0, isKilled = true; isKilled; step++) {
        node.disk = diskWith(files)
        isKilled = isKilledAt(node.disk, step, () => recover(cluster, node))
        node.disk.crash(kind)
        first.add(await start())
        second.add(`${recover(cluster, node).missing.length} ${await start()}`)
      }
      t.same([...first], ['unchanged: true', 'odradek storage recover did not finish', 'abc'], kind)
      t.same([...second], ['0 abc'], kind)
    }
  },
)

t.test('what two voters have set aside outlasts its limits, and gives the whole metadata', async (t) => {
  const { cluster, leader, second } = await running()
  killAll(cluster)
  flip(leader.disk, SEGMENT, batchAt(leader.disk, 4) + 30)
  flip(second.disk, SEGMENT, batchAt(second.disk, 2) + 30)
  for (const { disk } of [leader, second]) {
    const environment = environmentOf(cluster, disk)
    const options = { environment, dir: DIR, config: cluster.config, isController: true, hasOtherControllers: true }
    new MetadataLog(options).log.abandon()
    environment.setAside.limits = { 'odradek.set.aside.retention.bytes': 0, 'odradek.set.aside.retention.ms': 0 }
    runAtOnce(environment.setAside.expire())
  }
  leader.disk.mount('/copy', second.disk.unmount(DIR))
  t.same(recover(cluster, leader, [LOG_DIR.replace(DIR, '/copy')]).missing, [])
  leader.start()
  t.equal((await cluster.elected()).names.join(''), 'abc')
})

t.test('a recovery that would use up the epochs is refused', async (t) => {
  const { cluster, leader } = await running()
  killAll(cluster)
  const file = `${LOG_DIR}/quorum-state`
  const state = { ...JSON.parse(String(leader.disk.peek(file))), leaderEpoch: 2 ** 31 - 5 }
  leader.disk.tamper(file, Buffer.from(JSON.stringify(state)))
  for (const path of filesOf(leader.disk).keys()) if (path.includes('progress')) leader.disk.lose(path)
  t.throws(() => recover(cluster, leader), /too close to the last possible epoch/)
})
